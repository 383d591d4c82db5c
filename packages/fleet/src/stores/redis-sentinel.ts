/**
 * Finds the primary of Redis through Redis Sentinel. The Sentinels are named by a URL, or by the
 * application's own client.
 */

import { quote, storeError } from "#base/errors"
import { invalidOption, refusalError, messageOf } from "./errors.ts"
import {
  storeDisplayName,
  readStoreUrl,
  SCHEMES,
  SENTINEL_EXAMPLE,
  type StoreUrl,
} from "./store-url.ts"

interface SentinelAddress {
  readonly host: string
  readonly port: number
}

export interface SentinelUrl {
  /** The addresses of the Sentinels for messages. */
  readonly label: string
  /** What the URL says about Redis itself. Its host is the first Sentinel. */
  readonly redis: StoreUrl
  readonly sentinels: readonly SentinelAddress[]
  /** What the Sentinels call the primary and its replicas. */
  readonly name: string
  readonly database: string
}

const SENTINEL_PORT = 26_379

/**
 * Reads `redis+sentinel://USER:PASSWORD@HOST:PORT,HOST:PORT/NAME/DATABASE`. Returns null if the URL
 * has another scheme.
 *
 * @throws QuorateError `INVALID_OPTIONS`
 */
export function readSentinelUrl(text: string): SentinelUrl | null {
  const [, scheme, login = "", hosts = "", rest = ""] =
    /^(rediss?\+sentinel:\/\/)([^/?#]*@)?([^/?#]*)([^]*)$/i.exec(text) ?? []
  if (scheme === undefined) return null
  const urls = hosts
    .split(",")
    .map((host) => readStoreUrl(scheme + login + host.trim() + rest, "redis", SCHEMES.redis))
  const [redis] = urls as [StoreUrl]
  const [, name = "", database = ""] = redis.path.split("/")
  if (name === "")
    throw invalidOption("redis doesn't name the primary of its Sentinels", SENTINEL_EXAMPLE)
  return {
    label: `Redis ${quote(name)} of ${urls.map((url) => storeDisplayName("Sentinel", url)).join(", ")}`,
    redis,
    sentinels: urls.map(({ host, port }) => ({ host, port: port ?? SENTINEL_PORT })),
    name,
    database,
  }
}

/**
 * Returns a function that connects through another Sentinel each time, until one of them has led to
 * the primary.
 *
 * Why the order matters: the machine with the first Sentinel loses its power. `ioredis` waits five
 * seconds for that Sentinel before it asks the next one, but an attempt of ours ends sooner. If
 * each attempt began with the first Sentinel, none would ever reach the others.
 */
export function roundRobinConnector<A, L>(
  sentinels: readonly A[],
  connect: (sentinels: readonly A[]) => Promise<L>,
): () => Promise<L> {
  let first = 0
  return async () => {
    const begun = first
    first = (begun + 1) % sentinels.length
    try {
      const link = await connect([...sentinels.slice(begun), ...sentinels.slice(0, begun)])
      first = begun
      return link
    } catch (error) {
      throw sentinelError(error)
    }
  }
}

/**
 * `ioredis` says that the Sentinels are unreachable, even if they answer but reject the password or
 * don't know the primary's name.
 */
function sentinelError(error: unknown): unknown {
  const found = /^All sentinels are unreachable[^.]*\.(?: Last error: ([^]*))?$/.exec(
    messageOf(error),
  )
  if (found === null) return error
  const [, reason] = found
  if (reason === undefined || reason.includes("No such master")) {
    return storeError(
      "STORE_UNUSABLE",
      "no Sentinel knows the primary's name",
      "list the names: redis-cli -h HOST -p 26379 SENTINEL MASTERS",
    )
  }
  if (/^(?:NOAUTH|WRONGPASS)\b/.test(reason)) {
    return refusalError("Redis Sentinel", reason, "add ?sentinelPassword=... to the URL")
  }
  return new Error(`no Sentinel responds: ${reason}`)
}
