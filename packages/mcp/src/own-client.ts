/**
 * Decides which OAuth client the user logs in with. It is the earlier client as long as the server
 * accepts it, so that machines that share its login also share the next one. If the server no
 * longer accepts that client, another one is registered.
 */

import { isRegistered, registerClient } from "./registration.ts"
import { wasAdmitted } from "#plugin/inspect"
import { openProfileDirectory } from "#profile"
import { canShowBrowser } from "#system/browser"
import { hostName } from "#system/names"
import type { FoundLogin } from "./find-login.ts"
import type { RemoteLoginOptions } from "./login-options.ts"
import type { LoginFolder } from "./login-folder.ts"
import { LOGIN_TIMEOUT_MS } from "#internal/session/features/login/time-limit"
import { redirectUris } from "./redirect-ports.ts"
import type { OwnClient } from "./remote-name.ts"
import { resourceFor } from "./resource.ts"

/** The client for a login, and the profile that has it. */
export interface ChosenClient extends OwnClient {
  readonly profile: string
  readonly endsAtMs: number | null
}

/** The login that the user wants, and what is known of its server. */
export interface LoginNeeds {
  readonly found: FoundLogin
  readonly options: RemoteLoginOptions
  readonly folder: LoginFolder
  readonly scopes: readonly string[]
  readonly signal: AbortSignal
}

/** Returns the client of the previous login, or null if there is none that can be used. */
export function earlierClient({ found, options, folder, scopes }: LoginNeeds): ChosenClient | null {
  const { client: own, isClientRefused = false } = options
  const known = folder.record()
  if (known === null || known.issuer !== found.issuer || isClientRefused) return null
  const { clientEndsAt: endsAtMs, clientId, profile } = known
  const client = { ...own, clientId, profile, endsAtMs }
  if (own !== undefined) return client
  // A server may grant a client only the scopes that it was registered with.
  // A machine that has joined doesn't know those, and would stop sharing with another client.
  const isEnough =
    scopes.every((scope) => known.scopes.includes(scope)) ||
    (options.isRequested === true && wasAdmitted(openProfileDirectory(folder.profile(profile))))
  return isEnough && (endsAtMs === null || endsAtMs > Date.now() + LOGIN_TIMEOUT_MS) ? client : null
}

/**
 * Returns the earlier client, or a new one if the server has forgotten the earlier one. Some login
 * pages reject every request that doesn't come from a browser, and a firewall may reject a single
 * one. So the new client is used only if the page accepts it, and then still rejects the earlier
 * one.
 */
export async function reuseOrReplaceClient(
  before: ChosenClient,
  needs: LoginNeeds,
): Promise<ChosenClient> {
  const { found, options, scopes, signal } = needs
  const { client: own, metadataUrl, parameters } = options
  const resource = resourceFor(found, options)
  if (own !== undefined || before.clientId === metadataUrl) return before
  const [redirectUri = ""] = redirectUris(options)
  const isAccepted = ({ clientId }: ChosenClient): Promise<boolean> => {
    const asked = {
      ...parameters,
      client_id: clientId,
      redirect_uri: redirectUri,
      ...(scopes.length > 0 && { scope: scopes.join(" ") }),
      ...(resource !== null && { resource }),
    }
    return isRegistered(found.server, asked, signal)
  }
  if (await isAccepted(before)) return before
  const next = await newClient(needs).catch(() => before)
  const isForgotten = next !== before && (await isAccepted(next)) && !(await isAccepted(before))
  return isForgotten ? next : before
}

export async function newClient(needs: LoginNeeds): Promise<ChosenClient> {
  const { found, options, folder, scopes, signal } = needs
  const { client: own, metadata, metadataUrl } = options
  const profile = folder.nextProfile()
  if (own !== undefined) return { ...own, profile, endsAtMs: null }
  if (metadataUrl !== undefined && found.server["client_id_metadata_document_supported"] === true) {
    return { clientId: metadataUrl, profile, endsAtMs: null }
  }
  const hasDeviceFlow = found.server.device_authorization_endpoint !== undefined
  const [ownRedirectUri = ""] = redirectUris({ ...options, client: { clientId: "" } })
  const registration = {
    name: `quorate (${hostName()})`,
    redirectUris: redirectUris(options),
    scope: scopes.length === 0 ? null : scopes.join(" "),
    isDevice: hasDeviceFlow && (options.way === "device" || !canShowBrowser()),
    ownRedirectUri,
    metadata,
  }
  return { ...(await registerClient(found.server, registration, signal)), profile }
}
