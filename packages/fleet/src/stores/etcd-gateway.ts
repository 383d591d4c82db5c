/**
 * Calls etcd through the JSON gateway that every member has, so no package is needed. Decides which
 * member to ask, logs in if there is a user, and limits the size of every response.
 */

import type * as Http from "node:http"
import type { Agent, ClientRequest, IncomingMessage } from "node:http"
import type * as Https from "node:https"

import { waitForResponse, readBodyWithLimit } from "#http/answer"
import { defaultUserAgent } from "#http/user-agent"
import { NoAnswerError } from "./retry.ts"
import { readStoreTlsOptions } from "./store-tls.ts"
import type { StoreUrl } from "./store-url.ts"

const BYTES_MAX = 4_194_304
/**
 * The first TCP keep-alive is sent after a day. Routers forget a silent connection sooner, so in
 * effect no connection is kept awake.
 */
const NEVER_MS = 86_400_000

export type Json = Readonly<Record<string, unknown>>

/** etcd answered, and rejected the request. */
export class EtcdRefusal extends Error {
  override readonly name: string = "EtcdRefusal"
  /** The gRPC status code. */
  readonly grpc: number

  constructor(grpc: number, message: string) {
    super(message)
    this.grpc = grpc
  }
}

export const UNAUTHENTICATED = 16
/**
 * Stands for a rejection that has no gRPC code. The gateway itself rejects a client certificate
 * with a common name, in plain text.
 */
export const COMMON_NAME_REJECTED_CODE = 100

interface SentRequest {
  readonly request: ClientRequest
  readonly answer: Promise<IncomingMessage>
}

export class EtcdGateway {
  readonly #urls: readonly StoreUrl[]
  readonly #agents: readonly Agent[]
  /** The index of the member that answered last. */
  #memberIndex = 0
  #token: Promise<string> | null = null

  /** @param urls the members of one cluster. The first URL has the user and password. */
  constructor(urls: readonly StoreUrl[]) {
    // Reports an unreadable file at once.
    urls.filter(({ secure }) => secure).forEach(readStoreTlsOptions)
    this.#urls = urls
    this.#agents = urls.map((url) => {
      const { Agent } = httpFor(url)
      return new Agent({ keepAlive: true, keepAliveMsecs: NEVER_MS })
    })
  }

  async call(path: string, body: Json, forMs: number): Promise<Json> {
    try {
      return await answerWithin(forMs, await this.#sendAsUser(path, body, forMs))
    } catch (error) {
      this.#prepareNextCall(error)
      throw error
    }
  }

  /**
   * Resolves when the first response has arrived. `onResult` receives each response.
   *
   * @returns a function that ends the stream, and a promise that resolves when it has ended.
   */
  async stream(
    path: string,
    body: Json,
    forMs: number,
    onResult: (result: Json) => void,
  ): Promise<{ readonly ended: Promise<void>; readonly close: () => void }> {
    const { answer, request } = await this.#sendAsUser(path, body, forMs)
    const close = (): void => void request.destroy()
    try {
      const incoming = await answer
      const { promise: begun, resolve: start } = Promise.withResolvers<void>()
      const ended = eachLine(incoming, (line) => {
        const { result } = parseAnswer(incoming, line)
        start()
        onResult((result ?? {}) as Json)
      })
      const over = ended.then(close, close)
      await Promise.race([begun, ended.then(() => Promise.reject(new Error("the stream ended")))])
      return { ended: over, close }
    } catch (error) {
      close()
      this.#prepareNextCall(error)
      throw error
    }
  }

  close(): void {
    for (const agent of this.#agents) agent.destroy()
  }

  async #sendAsUser(path: string, body: Json, forMs: number): Promise<SentRequest> {
    const [{ password, username } = {}] = this.#urls
    if (username === undefined) return this.#send(path, body, {})
    this.#token ??= this.#logIn(username, password ?? "", forMs).catch((error: unknown) => {
      // The operator may be replacing the password, so the next call has to try again.
      this.#token = null
      throw error
    })
    return this.#send(path, body, { authorization: await this.#token })
  }

  async #logIn(name: string, password: string, forMs: number): Promise<string> {
    const sent = this.#send("auth/authenticate", { name, password }, {})
    return String((await answerWithin(forMs, sent))["token"])
  }

  #send(path: string, body: Json, headers: Readonly<Record<string, string>>): SentRequest {
    const url = this.#urls[this.#memberIndex] as StoreUrl
    const request = httpFor(url).request({
      // Read for each request, because certificates are renewed. The agent opens another connection
      // if they have changed.
      ...(url.secure && readStoreTlsOptions(url)),
      agent: this.#agents[this.#memberIndex],
      host: url.host,
      port: url.port ?? 2379,
      path: `${url.path.replace(/\/$/, "")}/v3/${path}`,
      method: "POST",
      headers: { ...defaultUserAgent(), "content-type": "application/json", ...headers },
    })
    const answer = waitForResponse(request)
    // A caller that waits for a token keeps the process alive. A connection doesn't.
    request.once("socket", (socket) => socket.unref())
    request.end(JSON.stringify(body))
    return { request, answer }
  }

  /**
   * Prepares the next call. It logs in again, because a token may have expired, or ended together
   * with its member, and it asks another member if this one is away.
   */
  #prepareNextCall(error: unknown): void {
    if (error instanceof EtcdRefusal && error.grpc !== UNAUTHENTICATED) return
    this.#token = null
    if (!(error instanceof EtcdRefusal))
      this.#memberIndex = (this.#memberIndex + 1) % this.#urls.length
  }
}

function httpFor({ secure }: StoreUrl): typeof Http | typeof Https {
  return process.getBuiltinModule(secure ? "node:https" : "node:http")
}

/** @throws EtcdRefusal */
function parseAnswer({ statusCode = 0 }: IncomingMessage, text: string): Json {
  if (statusCode === 400 && !text.startsWith("{"))
    throw new EtcdRefusal(COMMON_NAME_REJECTED_CODE, text)
  const answer = JSON.parse(text) as Json
  const inner = (answer["error"] ?? null) as Json | string | null
  if (statusCode === 200 && inner === null) return answer
  const problem = typeof inner === "object" && inner !== null ? inner : answer
  const code = Number(problem["code"] ?? problem["grpc_code"] ?? 2)
  const words = [problem["message"], problem["error"]].find((value) => typeof value === "string")
  // With these words etcd rejects a token (JWT) that is older than the last change to a user or
  // role.
  const isOld = words?.includes("revision of auth store is old") === true
  throw new EtcdRefusal(isOld ? UNAUTHENTICATED : code, words ?? `status ${statusCode}`)
}

async function answerWithin(forMs: number, { answer, request }: SentRequest): Promise<Json> {
  request.setTimeout(forMs, () => request.destroy(new NoAnswerError(forMs)))
  const incoming = await answer
  return parseAnswer(incoming, String(await readBodyWithLimit(incoming, BYTES_MAX)))
}

async function eachLine(incoming: IncomingMessage, take: (line: string) => void): Promise<void> {
  let rest = ""
  incoming.setEncoding("utf8")
  for await (const text of incoming as AsyncIterable<string>) {
    const lines = (rest + text).split("\n")
    rest = lines.pop() ?? ""
    if (rest.length > BYTES_MAX) throw new Error("the store's response is too long")
    for (const line of lines) if (line !== "") take(line)
  }
}
