/**
 * Applies the client options of `up` to a profile that is set up. Each is used, or a note says why
 * not.
 */

import { omitUndefined } from "#base/defined"
import { errorCodeOrNull } from "#base/errors"
import { formatReplayPolicy } from "#oauth/policy"
import { isSameClient } from "#oauth/provider"
import { openProfileDirectory } from "#profile"
import { readFacts } from "#admin/inspect"
import { type ProfileRecord, readSettings } from "#admin/settings"
import { isUntouched } from "#admin/unused-profile"
import type { Context } from "../../context.ts"
import { cliUsageError } from "../../failure.ts"
import { readSecret } from "../../input.ts"
import { withSession } from "../../with-session.ts"
import { type InitOptions, SETTINGS_SHARED, setUpClient } from "../login/init.ts"

export type SavedProvider = NonNullable<ProfileRecord["provider"]>

const SECRET_OPTION = "--client-secret-file"

export function namesClient({ clientId, clientSecretFile, issuer, scope }: InitOptions): boolean {
  return (issuer ?? clientId ?? clientSecretFile ?? scope) !== undefined
}

/**
 * Returns the provider that `up` may correct. Null once there is something to lose, and for an
 * application's profile, whose client comes from the application's options.
 */
export async function correctableProvider(profile: string): Promise<SavedProvider | null> {
  if (!isUntouched(openProfileDirectory(profile))) return null
  const { applications = [], provider = null } = (await readSettings(profile)) ?? {}
  return applications.length === 0 ? provider : null
}

/** @returns true if the profile was set up again. */
export async function applyClientOptions(context: Context, options: InitOptions): Promise<boolean> {
  const { output, profile } = context
  const { clientId, clientSecretFile, issuer, scope } = options
  if (!namesClient(options)) return false
  if (issuer !== undefined && clientId !== undefined) {
    const { created, note } = await setUpClient(context, options)
    if (created) output.note(note)
    return created
  }
  const saved = await correctableProvider(profile)
  if (saved !== null) return correctClient(context, saved, options)
  if ((issuer ?? clientId) !== undefined) {
    throw cliUsageError(
      `${issuer === undefined ? "--client-id" : "--issuer"} alone corrects only a profile that the CLI has set up, before its first login`,
      "give both --issuer and --client-id. For a second login, add --account NAME",
    )
  }
  if (scope !== undefined)
    output.note(
      "--scope isn't used for this profile any more. To change it: quorate set scope SCOPES",
    )
  if (clientSecretFile !== undefined) await replaceSecret(context, clientSecretFile)
  return false
}

/**
 * Changes some settings of a profile that never had a login, and keeps the others.
 *
 * An empty `clientSecret` removes the secret.
 *
 * @returns true if the profile was set up again.
 */
export async function correctClient(
  context: Context,
  saved: SavedProvider,
  { clientSecretFile: file, ...given }: InitOptions,
): Promise<boolean> {
  const { clientId, issuer, scope } = saved.changed ?? saved.settings
  // The file may be a pipe, which can be read only once.
  const clientSecret =
    file === undefined
      ? given.clientSecret
      : readSecret(SECRET_OPTION, file, given.clientId ?? clientId)
  const change = { ...given, clientSecret }
  const ofServer = optionsOfServer(saved)
  const isOther = change.issuer !== undefined && isOtherIssuer(saved, change.issuer)
  const kept = { issuer: issuer ?? undefined, clientId, scope: scope ?? undefined }
  const options = { ...kept, ...(!isOther && ofServer), ...omitUndefined(change) }
  const withoutSecret = { ...options, clientSecret: undefined, clientAuthentication: undefined }
  const again = await setUpClient(context, clientSecret === "" ? withoutSecret : options).catch(
    (error: unknown) => {
      const isSame = !isOther && options.clientId === clientId && clientSecret !== ""
      if (isSame && errorCodeOrNull(error) === "HOST_BUSY") return null
      throw error
    },
  )
  if (again?.created !== true) {
    // A program has the profile open, or `set scope` has replaced the scope that `init` has saved.
    const rest = omitUndefined({
      scope: change.scope === scope ? undefined : change.scope,
      clientSecret: again === null ? clientSecret : undefined,
    })
    if (Object.keys(rest).length > 0)
      await withSession(context, (session) => session.setProvider(rest))
    return false
  }
  context.output.note(again.note)
  if (isOther && Object.keys(ofServer).length > 0)
    context.output.note(
      "the saved secret, endpoints and replay policy stay with the old issuer, and aren't used",
    )
  return true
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
  const { provider } = await readFacts(profile)
  if (provider === null || provider.clientAuthentication === "none") {
    return output.note(
      "--client-secret-file isn't used, because this device knows of no secret that it could replace. To start again with another client: quorate reset",
    )
  }
  const clientSecret = readSecret(SECRET_OPTION, file, provider.clientId)
  if (clientSecret === (await readSettings(profile))?.provider?.clientSecret) return
  await withSession(context, (session) => session.setProvider({ clientSecret }))
  output.note(SETTINGS_SHARED)
}
