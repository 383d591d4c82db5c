/**
 * One connection to Redis, through `ioredis` or through the application's client from the package
 * `redis`. A broken connection is replaced, never reopened, because a write and its `WAIT` must use
 * the same connection.
 */

import type { Redis as RedisOfIoredis } from "ioredis"

import { errorCodeOrNull, oldPackageError } from "#base/errors"
import { invalidOption, missingPackageError } from "./errors.ts"
import { roundRobinConnector, readSentinelUrl, type SentinelUrl } from "./redis-sentinel.ts"
import { readStoreTlsOptions } from "./store-tls.ts"
import { storeDisplayName, readStoreUrl, SCHEMES, SENTINEL_EXAMPLE } from "./store-url.ts"

export interface RedisLink {
  call(command: string, ...args: readonly string[]): Promise<unknown>
  /** A connection that subscribes can't do anything else. */
  subscribe(channel: string, tell: (text: string) => void): Promise<unknown>
  /** Resolves when the connection has broken. */
  readonly ended: Promise<void>
  close(): void
}

/** The node that has the keys. A cluster names it when another node is asked. */
export interface RedisNode {
  /** Absent if it is the same host. */
  readonly host?: string | undefined
  readonly port: number
}

export interface RedisDialer {
  /** The store's address for messages. */
  readonly label: string
  /** Resolves when the connection is ready. @throws the error of the server or the connection. */
  readonly dial: (node: RedisNode | null) => Promise<RedisLink>
}

/**
 * The application's client, from `ioredis`, or from `redis` 4 and newer. Its settings are used, and
 * the client itself is left alone.
 */
export type RedisClient = IoredisClient | NodeRedisClient

interface Emitter {
  on(event: string, listener: (error?: unknown) => void): unknown
}

interface IoredisClient extends Emitter {
  duplicate(override?: object): unknown
  call(command: string, ...args: string[]): Promise<unknown>
}

interface NodeRedisClient extends Emitter {
  duplicate(override?: object): unknown
  sendCommand(args: string[]): Promise<unknown>
}

interface Ioredis extends IoredisClient {
  connect(): Promise<unknown>
  disconnect(): void
  subscribe(channel: string): Promise<unknown>
  readonly stream?: { unref?: () => unknown }
}

interface NodeRedis extends NodeRedisClient {
  connect(): Promise<unknown>
  destroy?: () => void
  disconnect?: () => Promise<void>
  subscribe(channel: string, listener: (text: string) => void): Promise<unknown>
  unref(): void
}

/**
 * Settings for `ioredis`. A broken connection stays closed, nothing is queued or sent again, and no
 * keep-alive packets are sent.
 */
const NO_RECONNECT = {
  autoResendUnfulfilledCommands: false,
  autoResubscribe: false,
  connectTimeout: 5_000,
  connectionName: "quorate",
  enableOfflineQueue: false,
  // Turn off the check that asks whether the server is still loading its data. The server says so
  // anyway, and some servers reject the question.
  enableReadyCheck: false,
  enableAutoPipelining: false,
  keepAlive: undefined,
  keyPrefix: "",
  lazyConnect: true,
  maintNotifications: "disabled",
  maxRetriesPerRequest: null,
  monitor: false,
  readOnly: false,
  retryStrategy: null,
  sentinelCommandTimeout: 5_000,
  sentinelRetryStrategy: null,
}

/**
 * Connects with `ioredis`, which is only loaded when needed.
 *
 * @throws QuorateError `INVALID_OPTIONS`
 */
export function dialerOfUrl(text: string): RedisDialer {
  const sentinel = readSentinelUrl(text)
  if (sentinel !== null) return dialerOfSentinels(sentinel)
  const url = readStoreUrl(text, "redis", SCHEMES.redis)
  const { host, params, password, port, secure, username } = url
  const path = url.protocol === "unix:" ? { path: url.path } : { host, port: port ?? 6379 }
  const db = databaseIn(params.get("db") ?? (url.protocol === "unix:" ? "" : url.path.slice(1)))
  // Reports an unreadable file at once. Each connection reads the files again, because certificates
  // are renewed.
  readStoreTlsOptions(url)
  const settings = { ...path, db, username, password }
  return {
    label: storeDisplayName("Redis", url),
    async dial(node) {
      // Each node of a cluster has a certificate for its own name.
      const tls = secure && { tls: readStoreTlsOptions({ ...url, host: node?.host ?? host }) }
      return openIoredis({ ...settings, ...tls, ...NO_RECONNECT, ...node })
    },
  }
}

function dialerOfSentinels({ database, name, label, redis, sentinels }: SentinelUrl): RedisDialer {
  const { params, password, secure, username } = redis
  const settings = {
    name,
    username,
    password,
    db: databaseIn(params.get("db") ?? database),
    sentinelUsername: params.get("sentinelUsername"),
    sentinelPassword: params.get("sentinelPassword"),
    enableTLSForSentinelMode: secure,
  }
  const readTls = (): object => {
    // The certificate is for the node that the Sentinels name, not for a host in the URL.
    const { servername: _, ...tls } = readStoreTlsOptions(redis)
    return secure ? { tls, sentinelTLS: tls } : {}
  }
  readTls()
  const dial = roundRobinConnector(sentinels, async (inOrder) =>
    openIoredis({ ...settings, ...readTls(), ...NO_RECONNECT, sentinels: inOrder }),
  )
  return { label, dial }
}

/** @throws QuorateError `INVALID_OPTIONS` */
function databaseIn(text: string): number {
  const db = Number(text)
  if (Number.isInteger(db) && db >= 0) return db
  throw invalidOption("the database in the URL of Redis must be a number", "redis://HOST:6379/0")
}

async function openIoredis(options: object): Promise<RedisLink> {
  const Redis = await loadIoredis()
  return ioredisLink(new Redis(options) as unknown as Ioredis)
}

/** Bundlers only build an application without this package if it is loaded inside a `try`. */
async function loadIoredis(): Promise<typeof RedisOfIoredis> {
  try {
    const ioredis = await import("ioredis")
    if ("Redis" in ioredis) return ioredis.Redis
    throw oldPackageError("ioredis", "5")
  } catch (error) {
    throw missingPackageError("ioredis", "Redis", error)
  }
}

/** @throws QuorateError if it isn't such a client. */
export function dialerOfClient(client: RedisClient): RedisDialer {
  if ("nodes" in client && typeof client.nodes === "function") {
    const nodes = client.nodes.bind(client) as () => readonly IoredisClient[]
    const reached = (node: RedisNode | null): RedisNode | null =>
      node && translatedNode(client, node)
    return {
      label: "Redis Cluster",
      dial: async (node) => ioredisCopy(firstOf(nodes()), reached(node) ?? {}),
    }
  }
  if ("call" in client && typeof client.duplicate === "function") {
    const { sentinels } = (client as { readonly options?: SentinelOptions }).options ?? {}
    if (sentinels?.length) {
      const dial = roundRobinConnector(sentinels, (inOrder) =>
        ioredisCopy(client, { sentinels: inOrder }),
      )
      return { label: "Redis", dial }
    }
    return { label: "Redis", dial: (node) => ioredisCopy(client, node ?? {}) }
  }
  if ("slots" in client) {
    const hint = "give the URL of one of its nodes, or a Cluster from ioredis"
    throw invalidOption("redis can't be a cluster client from the package redis", hint)
  }
  if ("getMasterNode" in client) {
    const hint = `give the URL ${SENTINEL_EXAMPLE}, or a client from ioredis`
    throw invalidOption("redis can't be a Sentinel client from the package redis", hint)
  }
  if ("sendCommand" in client && typeof client.duplicate === "function") {
    return { label: "Redis", dial: async (node) => nodeRedisCopy(client, node) }
  }
  throw invalidOption("redis must be a URL, or a client from the package ioredis or redis")
}

interface SentinelOptions {
  readonly sentinels?: readonly object[] | null
}

interface ClusterOptions {
  readonly natMap?: Readonly<Record<string, RedisNode>> | ((name: string) => RedisNode | null)
}

/**
 * Nodes in a container network name addresses that other machines can't reach. The application's
 * client has an option that translates them.
 */
function translatedNode(cluster: object, node: RedisNode): RedisNode {
  const { natMap } = (cluster as { readonly options?: ClusterOptions }).options ?? {}
  const name = `${node.host}:${node.port}`
  return (typeof natMap === "function" ? natMap(name) : natMap?.[name]) ?? node
}

function firstOf(nodes: readonly IoredisClient[]): IoredisClient {
  const [first] = nodes
  if (first === undefined) throw new Error("the client knows no node of the cluster yet")
  return first
}

/** @param address replaces the client's own address. */
async function ioredisCopy(client: IoredisClient, address: object): Promise<RedisLink> {
  return ioredisLink(client.duplicate({ ...NO_RECONNECT, ...address }) as Ioredis)
}

async function ioredisLink(client: Ioredis): Promise<RedisLink> {
  let trouble: unknown
  // Without a listener, the package prints errors.
  client.on("error", (error) => (trouble = error))
  const ended = new Promise<void>((resolve) => client.on("end", () => resolve()))
  try {
    await client.connect()
  } catch (error) {
    client.disconnect()
    throw trouble ?? error
  }
  client.stream?.unref?.()
  // Calls that fail together all close the connection, and each call would add a listener in the
  // package.
  let isClosed = false
  return {
    ended,
    call: (command, ...args) => client.call(command, ...args),
    subscribe(channel, tell) {
      const listener = (...[, text]: readonly unknown[]): void => tell(String(text))
      client.on("message", listener)
      return client.subscribe(channel)
    },
    close() {
      if (!isClosed) client.disconnect()
      isClosed = true
    },
  }
}

async function nodeRedisCopy(client: NodeRedisClient, node: RedisNode | null): Promise<RedisLink> {
  const options = (client as { readonly options?: { readonly socket?: object } }).options
  const socket = {
    ...options?.socket,
    ...node,
    connectTimeout: 5_000,
    keepAlive: false,
    reconnectStrategy: false,
  }
  const copy = client.duplicate({ disableOfflineQueue: true, pingInterval: 0, socket }) as NodeRedis
  let trouble: unknown
  const { promise: ended, resolve: end } = Promise.withResolvers<void>()
  copy.on("error", (error) => {
    trouble = error
    end()
  })
  copy.on("end", () => end())
  const close = (): void => {
    end()
    if (copy.destroy !== undefined) copy.destroy()
    else void copy.disconnect?.().catch(() => undefined)
  }
  try {
    await copy.connect()
  } catch (error) {
    throw trouble ?? error
  }
  copy.unref()
  return {
    ended,
    call: (command, ...args) => copy.sendCommand([command, ...args]),
    subscribe: (channel, tell) => copy.subscribe(channel, tell),
    close,
  }
}

/**
 * Returns the error code if the server refused the command, or null if the connection failed. In
 * Redis 6.2 the code of a script's error is in the middle of the text.
 */
export function replyCode(error: unknown): string | null {
  if (!(error instanceof Error) || errorCodeOrNull(error) !== null) return null
  return /^(?:.*@user_script.* -)?([A-Z]{2,}) /.exec(error.message)?.[1] ?? null
}

/** Returns the node that a cluster names in its rejection, or null if there is none. */
export function redirectNodeFromError(error: unknown): RedisNode | null {
  const text = error instanceof Error ? error.message : ""
  const [, host, port] = /^(?:MOVED|ASK) \d+ \??(.*):(\d+)$/.exec(text) ?? []
  return port === undefined ? null : { ...(host && { host }), port: Number(port) }
}
