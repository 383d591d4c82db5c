/**
 * Reads the URL of a store. The URL may contain a password, so errors never repeat it. Messages
 * only show the host and port.
 */

import { tryOrNull } from "#base/errors"
import { invalidOption } from "./errors.ts"

/** The schemes of each store's URL. The value is true if the scheme uses TLS. */
export const SCHEMES = {
  redis: {
    "redis:": false,
    "rediss:": true,
    "valkey:": false,
    "valkeys:": true,
    "unix:": false,
    "redis+sentinel:": false,
    "rediss+sentinel:": true,
  },
  postgres: { "postgres:": false, "postgresql:": false },
  etcd: { "http:": false, "https:": true },
} as const

/** Returns the kind of store that a URL leads to, or undefined if it leads to none. */
export function storeKindOf(url: string): keyof typeof SCHEMES | undefined {
  const scheme = /^[\w+]+:(?=\/\/)/.exec(url)?.[0].toLowerCase() ?? ""
  return (["redis", "postgres", "etcd"] as const).find((store) => scheme in SCHEMES[store])
}

const ONE_HOST = "specify one host, such as an address that always resolves to the primary"
/**
 * A URL whose password has an unescaped `#`, `/` or `?`. The password then ends there, and what
 * comes before it may pass for a host and its port.
 */
const CUT_PASSWORD = /^[^/]*\/\/[^/?#]+(?:#.*@|\/[^?]*@[^?]*\/|\?[^=]*@)/
/** An example of a URL for Redis Sentinel. */
export const SENTINEL_EXAMPLE = "redis+sentinel://HOST:26379,HOST:26379/NAME"

export interface StoreUrl {
  readonly protocol: string
  /** True if the connection uses TLS. */
  readonly secure: boolean
  readonly host: string
  readonly port: number | undefined
  readonly username: string | undefined
  readonly password: string | undefined
  readonly path: string
  readonly params: URLSearchParams
}

/**
 * @param protocols the allowed ones of {@link SCHEMES}.
 * @throws QuorateError `INVALID_OPTIONS`
 */
export function readStoreUrl(
  text: string,
  option: string,
  protocols: Readonly<Record<string, boolean>>,
): StoreUrl {
  const url = URL.parse(text)
  const schemes = Object.keys(protocols).map((protocol) => `${protocol}//`)
  if (CUT_PASSWORD.test(text) || (url === null && /\/\/[^/?#]*[/?#].*@/.test(text)))
    throw invalidOption(
      `the password in ${option} contains a character that is reserved in URLs`,
      "write # as %23, / as %2F and ? as %3F",
    )
  if (url === null || protocols[url.protocol] === undefined) {
    if (/^[^/]*\/\/[^/?#]*,/.test(text)) {
      const hint =
        option === "redis" ? `${ONE_HOST}. For Redis Sentinel, use ${SENTINEL_EXAMPLE}` : ONE_HOST
      throw invalidOption(`the URL in ${option} names several hosts`, hint)
    }
    throw invalidOption(`${option} must be a URL that starts with ${schemes.join(" or ")}`)
  }
  return {
    protocol: url.protocol,
    secure: protocols[url.protocol] === true,
    host: decoded(url.hostname, option).replace(/^\[(.*)\]$/, "$1") || "localhost",
    port: portIn(text),
    username: decoded(url.username, option) || undefined,
    password: decoded(url.password, option) || undefined,
    path: decoded(url.pathname, option),
    params: url.searchParams,
  }
}

/**
 * Reads the port from the text, because `URL` leaves out port 443 for `https:`. No store uses that
 * port by default.
 */
function portIn(text: string): number | undefined {
  const [, port] = /^[^/]*\/\/[^/?#]*:(\d+)(?:[/?#]|$)/.exec(text) ?? []
  return port === undefined ? undefined : Number(port)
}

function decoded(text: string, option: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    throw invalidOption(
      `the URL in ${option} has a % that isn't part of an escape`,
      "write % as %25",
    )
  }
}

/**
 * Returns the users, passwords and query values of a URL with any number of hosts, as a store
 * receives them. An application's own client has none that are known here.
 */
export function secretsOfUrl(url: unknown): readonly string[] {
  if (typeof url !== "string") return []
  const users = [...url.matchAll(/\/\/([^:/?#]*):?([^/?#]*)@/g)].flatMap((all) => all.slice(1))
  const values = new URLSearchParams(/\?(.*)/s.exec(url)?.[1]).values()
  return [...users.map((part) => tryOrNull(() => decodeURIComponent(part)) ?? part), ...values]
}

/** Returns for example `Redis at db.example:6379`. */
export function storeDisplayName(store: string, { host, path, port, protocol }: StoreUrl): string {
  if (protocol === "unix:") return `${store} at ${path}`
  const name = host.includes(":") ? `[${host}]` : host
  return `${store} at ${port === undefined ? name : `${name}:${port}`}`
}
