/**
 * Applies the client options of `up` to a profile that is set up. Each is used, or a note says why
 * not.
 */

import { omitUndefined } from "#base/defined"
import { formatReplayPolicy } from "#oauth/policy"
import { isSameClient } from "#oauth/provider"
import { openProfileDirectory } from "#internal/io/machine/profile"
import { inspectProfile } from "#internal/session/profile/inspect"
import { openKey, type ProfileRecord } from "#admin/settings"
import { isUntouched } from "#admin/unused-profile"
import type { Context } from "../../context.ts"
import { readSecret } from "../../input.ts"
import { readProfileSettings } from "../../terminal/reach.ts"
import { withSession } from "../../with-session.ts"
import { type InitOptions, SETTINGS_SHARED, setUpClient } from "../login/init.ts"

export type SavedProvider = NonNullable<ProfileRecord["provider"]>

export function namesClient({ clientId, clientSecretFile, issuer, scope }: InitOptions): boolean {
  return (issuer ?? clientId ?? clientSecretFile ?? scope) !== undefined
}

/** @returns true if the profile was set up again. */
export async function applyClientOptions(context: Context, options: InitOptions): Promise<boolean> {
  const { output, profile } = context
  const { clientId, clientSecretFile, issuer, scope } = options
  if (!namesClient(options)) return false
  const isWhole = issuer !== undefined && clientId !== undefined
  const isFirst = isUntouched(openProfileDirectory(profile))
  const saved = isWhole || !isFirst ? null : (await readProfileSettings(profile))?.provider
  if (saved != null) return correctClient(context, saved, options)
  if ((issuer ?? clientId) !== undefined) {
    const { created, note } = await setUpClient(context, options)
    if (created) output.note(note)
    return created
  }
  if (scope !== undefined)
    output.note("--scope is only for the first login. To change it: quorate set scope SCOPES")
  if (clientSecretFile !== undefined) await replaceSecret(context, clientSecretFile)
  return false
}

/**
 * Changes some settings of a profile that never had a login, and keeps the others.
 *
 * @param change an empty `clientSecret` removes the secret.
 * @returns true if the profile was set up again.
 */
export async function correctClient(
  context: Context,
  saved: SavedProvider,
  change: InitOptions,
): Promise<boolean> {
  const { clientId, issuer, scope } = saved.changed ?? saved.settings
  const ofServer = optionsOfServer(saved)
  const isOther = change.issuer !== undefined && isOtherIssuer(saved, change.issuer)
  const kept = { issuer: issuer ?? undefined, clientId, scope: scope ?? undefined }
  const options = { ...kept, ...(!isOther && ofServer), ...omitUndefined(change) }
  const withoutSecret = { ...options, clientSecret: undefined, clientAuthentication: undefined }
  const { created, note } = await setUpClient(
    context,
    change.clientSecret === "" ? withoutSecret : options,
  )
  if (created) context.output.note(note)
  if (isOther && Object.keys(ofServer).length > 0)
    context.output.note(
      "the saved secret, endpoints and replay policy stay with the old issuer, and aren't used",
    )
  // `setUpClient` compares with the first scope, which `quorate set scope` may have replaced.
  if (!created && change.scope !== undefined && change.scope !== scope)
    await withSession(context, (session) => session.setProvider({ scope: change.scope }))
  return created
}

export function isOtherIssuer({ settings }: SavedProvider, issuer: string): boolean {
  return settings.issuer === null || !isSameClient(settings, { ...settings, issuer })
}

/** The saved settings that must never reach another server. */
function optionsOfServer(saved: SavedProvider): InitOptions {
  const { changed, clientSecret, endpoints = {}, isPolicyOpen, settings } = saved
  const { clientAuthentication, replayPolicy, tokenEndpoint } = changed ?? settings
  return omitUndefined({
    tokenEndpoint: tokenEndpoint ?? undefined,
    authorizationEndpoint: endpoints.authorization,
    deviceEndpoint: endpoints.device,
    revocationEndpoint: endpoints.revocation,
    clientSecret: clientSecret ?? undefined,
    clientAuthentication: clientAuthentication === "none" ? undefined : clientAuthentication,
    replayPolicy: isPolicyOpen === true ? undefined : formatReplayPolicy(replayPolicy),
  })
}

/** As with `init`, all devices get the new secret, and a public client stays one. */
async function replaceSecret(context: Context, file: string): Promise<void> {
  const { output, profile } = context
  const directory = openProfileDirectory(profile)
  const { provider } = inspectProfile(directory, await openKey(directory))
  if (provider === null || provider.clientAuthentication === "none") {
    return output.note(
      "--client-secret-file isn't used, because this device knows of no secret that it could replace. To start again with another client: quorate reset",
    )
  }
  const clientSecret = readSecret("--client-secret-file", file, provider.clientId)
  if (clientSecret === (await readProfileSettings(profile))?.provider?.clientSecret) return
  await withSession(context, (session) => session.setProvider({ clientSecret }))
  output.note(SETTINGS_SHARED)
}
