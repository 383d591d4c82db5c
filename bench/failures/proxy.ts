/** A reverse proxy in front of the token endpoint, for the requests of one login. */

import { once } from "node:events"
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http"
import type { AddressInfo } from "node:net"
import { text } from "node:stream/consumers"
import { setTimeout as sleep } from "node:timers/promises"

import type { AuthorizationServer } from "../../cluster/authorization-server/start.ts"
import type { Failure } from "./failures.ts"

/** Without a delay, two refreshes on loopback would hardly overlap. */
const RESPONSE_MS = 100

export class FailingProxy {
  /** Runs after the server has processed the first request, before its response is passed on. */
  beforeFirstResponse: () => Promise<void> = async () => {}
  readonly #upstream: AuthorizationServer
  readonly #fate: Failure["fates"][number]
  readonly #hasWorkingHead: boolean
  readonly #server: Server = createServer((request, response) => {
    this.#handle(request, response).catch(() => response.destroy())
  })
  /** The refresh token that was issued with each access token. */
  readonly #issued = new Map<string | undefined, string | undefined>()
  #count = 0
  #firstAt: number | undefined

  constructor(upstream: AuthorizationServer, fate: Failure["fates"][number], failure: Failure) {
    this.#upstream = upstream
    this.#fate = fate
    this.#hasWorkingHead = failure.hasWorkingHead === true
  }

  /** @returns the URL of the token endpoint. */
  async listen(): Promise<string> {
    await once(this.#server.listen(0, "127.0.0.1"), "listening")
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}/token`
  }

  /** True if the server accepts the refresh token of this access token. That uses it up. */
  async canRefresh(accessToken: string): Promise<boolean> {
    const refresh_token = this.#issued.get(accessToken)
    if (refresh_token === undefined) throw new Error("a caller got a token from before the failure")
    const form = { grant_type: "refresh_token", client_id: this.#upstream.clientId, refresh_token }
    return (await this.#forward(new URLSearchParams(form))).ok
  }

  close(): void {
    this.#server.close().closeAllConnections()
  }

  async #handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    if (request.method === "HEAD") return void response.writeHead(this.#statusOfHead()).end()
    const form = new URLSearchParams(await text(request))
    const count = this.#count++
    this.#firstAt ??= performance.now()
    const fate = this.#fate(count, performance.now() - this.#firstAt)
    const answer = fate === "dropped" ? null : await this.#forward(form)
    await sleep(RESPONSE_MS)
    if (answer === null || fate === "processed")
      return void response
        .writeHead(502, { "content-type": "text/html" })
        .end("<h1>Bad Gateway</h1>")
    const body = (await answer.json()) as Record<string, string>
    this.#issued.set(body["access_token"], body["refresh_token"])
    if (count === 0) await this.beforeFirstResponse()
    response.writeHead(answer.status, { "content-type": "application/json" })
    response.end(JSON.stringify(body))
  }

  /** A `HEAD` request doesn't count, and never reaches the server. */
  #statusOfHead(): number {
    if (this.#hasWorkingHead || this.#firstAt === undefined) return 405
    return this.#fate(this.#count, performance.now() - this.#firstAt) === "served" ? 405 : 502
  }

  #forward(body: URLSearchParams): Promise<Response> {
    const headers = { connection: "close" }
    return fetch(this.#upstream.tokenEndpoint, { method: "POST", headers, body })
  }
}
