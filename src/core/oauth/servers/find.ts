/** Finds a known server by its address or by its metadata. */

import type { ProviderSettings } from "../types.ts"
import { CONSUMER_SERVERS } from "./accounts.ts"
import { CODE_HOSTS } from "./code-hosts.ts"
import { IDENTITY_PROVIDERS } from "./identity.ts"
import type { Endpoints, KnownServer, ClientRegistrationGuide } from "./known-server.ts"
import { SERVICES } from "./services.ts"

export const KNOWN_SERVERS: readonly KnownServer[] = [
  ...CODE_HOSTS,
  ...IDENTITY_PROVIDERS,
  ...SERVICES,
  ...CONSUMER_SERVERS,
]

export interface OfferedService extends ClientRegistrationGuide {
  readonly name: string
  /** Whether the kind of client that the offer describes gets a secret. */
  readonly hasSecret: boolean
}

/** The services that `quorate up` offers, by name. */
export const OFFERED_SERVICES: readonly OfferedService[] = KNOWN_SERVERS.flatMap(
  ({ clientAuthentication, name, offer }) =>
    offer === undefined
      ? []
      : [{ name, hasSecret: /secret/.test(clientAuthentication?.[0] ?? ""), ...offer }],
).toSorted((a, b) => (a.name < b.name ? -1 : 1))

const ADDRESS = /^https?:\/\/([^/:?#@]+)(?::\d+)?([^?#]*)/i

/**
 * Returns null if quorate doesn't know the server.
 *
 * @param metadata the server's metadata, if it is available.
 */
export function findServer(address: string, metadata?: object): KnownServer | null {
  const [, host, path = ""] = ADDRESS.exec(address) ?? []
  if (host === undefined) return null
  const name = host.toLowerCase()
  const isThere = (one: KnownServer): boolean =>
    one.host?.test(name) === true && (one.path?.test(path) ?? true)
  const fields = Object.entries(metadata ?? {})
  const isLike = ({ looks = {} }: KnownServer): boolean => {
    const seen = fields.filter(([field, value]) => looks[field]?.test(String(value)))
    return seen.length > 0 && seen.length === Object.keys(looks).length
  }
  const known = KNOWN_SERVERS.find(isThere)
  return known ?? (fields.length === 0 ? null : (KNOWN_SERVERS.find(isLike) ?? null))
}

/** Keeps the last result, because a login asks for its own server at every change of its state. */
let last: { readonly address: string; readonly server: KnownServer | null } | null = null

export function serverOfSettings({
  issuer,
  tokenEndpoint,
}: Pick<ProviderSettings, "issuer" | "tokenEndpoint">): KnownServer | null {
  const address = issuer ?? tokenEndpoint ?? ""
  if (last?.address !== address) last = { address, server: findServer(address) }
  return last.server
}

/** Returns the server's known endpoints for this issuer. */
export function endpointsOf(server: KnownServer | null, issuer: string): Endpoints {
  const base = issuer.replace(/\/$/, "")
  const endpoints = Object.entries(server?.endpoints ?? {})
  return Object.fromEntries(endpoints.map(([name, url]) => [name, url.replace("$issuer", base)]))
}
