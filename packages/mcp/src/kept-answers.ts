/**
 * Answers a client from a cache while the server itself can't answer, because the user has to log
 * in or because the server is just starting. Clients wait 10 to 60 s for a server, and then do
 * without it until they are restarted. This file decides which answers are cached, and which
 * requests wait.
 */

import { isJsonObject, type JsonObject } from "#oauth/json"
import { setTimeout as pause } from "node:timers/promises"

import type { HttpClient } from "./http-client.ts"
import { isRequest, type Message, createBridgeMessage, declaredProtocolVersion } from "./message.ts"
import type { LoginFolder } from "./login-folder.ts"
import { RemoteServer } from "./remote-server.ts"

/** Methods that clients call before the user does anything. */
const CACHED_METHODS =
  /^(?:initialize|server\/discover|(tools|prompts|resources|resources\/templates)\/list)$/
const FILE = "answers.json"
/** The longest cache file for one server, in characters. */
const LENGTH_MAX = 8_388_608
/**
 * How long to wait before a cached response is used, in ms. The most impatient client gives up
 * after 10 s, which have to be enough for a greeting and a list.
 */
const USE_CACHE_AFTER_MS = 4_000

/** A request whose response is cached. */
interface CachedRequest {
  readonly key: string
  readonly message: Message
  /** The cached response that the client got, or null if the client still waits. */
  usedAnswer: string | null
}

export class ServerWithCache {
  readonly #server: RemoteServer
  readonly #deliver: (message: Message) => Promise<void>
  readonly #folder: LoginFolder | null
  readonly #requests = new Map<Message["id"], CachedRequest>()
  /**
   * True if the client was greeted with a cached response, and the server hasn't answered anything
   * since.
   */
  #wasGreetedFromCache = false
  /** The protocol's version in the client's greeting. */
  #version = ""

  /** @param folder where answers are cached, or null for no cache. */
  constructor(
    http: HttpClient,
    deliver: (message: Message) => Promise<void>,
    folder: LoginFolder | null,
  ) {
    this.#server = new RemoteServer(http, (message) => this.#receive(message))
    this.#deliver = deliver
    this.#folder = folder
  }

  /**
   * Like `send` of {@link RemoteServer}, but also resolves when the client got a cached response.
   */
  async send(message: Message, signal: AbortSignal): Promise<void> {
    const isEarly = this.#wasGreetedFromCache
    const asked = this.#trackRequest(message)
    const kept = asked && this.#folder?.read(FILE)?.[asked.key]
    const work = this.#server
      .send(message, signal)
      .then(() => void (this.#wasGreetedFromCache = false))
    // Don't wait for a message that needs no response, because the messages after it must not wait
    // for the login.
    if (isEarly && !isRequest(message)) return void work.catch(() => {})
    if (asked === null || !isJsonObject(kept))
      return work.finally(() => this.#requests.delete(message.id))
    const late = pause(isEarly ? 0 : USE_CACHE_AFTER_MS, true, { ref: false })
    const isLate = await Promise.race([work.then(() => false).catch(() => true), late])
    signal.throwIfAborted()
    if (!isLate) return void this.#requests.delete(message.id)
    asked.usedAnswer = JSON.stringify(kept)
    work.catch(() => {}).finally(() => this.#requests.delete(message.id))
    this.#wasGreetedFromCache ||= message.method === "initialize"
    await this.#deliver(createBridgeMessage({ id: message.id, result: kept }))
  }

  close(): Promise<void> {
    return this.#server.close()
  }

  #trackRequest(message: Message): CachedRequest | null {
    const { id, method, params } = message
    if (id === null || !CACHED_METHODS.test(method ?? "") || params["cursor"] !== undefined)
      return null
    if (method === "initialize") this.#version = String(params["protocolVersion"])
    const asked = {
      usedAnswer: null,
      key: `${method} ${declaredProtocolVersion(message) ?? this.#version}`,
      message,
    }
    this.#requests.set(id, asked)
    return asked
  }

  async #receive(message: Message): Promise<void> {
    const { id, method, result } = message
    const asked = method === null ? this.#requests.get(id) : undefined
    if (asked !== undefined && result !== null) this.#cache(asked.key, result)
    if (asked === undefined || asked.usedAnswer === null) return this.#deliver(message)
    const list = CACHED_METHODS.exec(asked.message.method ?? "")?.[1]?.split("/")[0]
    const isOld = result !== null && JSON.stringify(withoutNextPage(result)) !== asked.usedAnswer
    if (list !== undefined && isOld)
      await this.#deliver(createBridgeMessage({ method: `notifications/${list}/list_changed` }))
  }

  #cache(key: string, result: JsonObject): void {
    const all = this.#folder?.read(FILE) ?? {}
    const next = { ...all, [key]: withoutNextPage(result) }
    const text = JSON.stringify(next)
    if (text === JSON.stringify(all) || text.length > LENGTH_MAX) return
    try {
      this.#folder?.create()
      this.#folder?.write(FILE, next)
    } catch {
      // The disk may be full. The next start then has to wait for the server.
    }
  }
}

/** Removes the link to further pages. Clients ask for those once the server can answer. */
function withoutNextPage(result: JsonObject): JsonObject {
  const { nextCursor: _, ...rest } = result
  return rest
}
