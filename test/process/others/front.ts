/**
 * A loopback address in front of another project's authorization server. It counts refreshes, and
 * can hold back their responses.
 */

import { once } from "node:events"
import type { Server } from "node:http"
import type { AddressInfo } from "node:net"

import { createAdaptorServer } from "@hono/node-server"

import type { Fields } from "../cli/person.ts"

/** Answers a request in place of the server. */
export type Handler = (request: Request) => Response | Promise<Response>

/** An authorization server as its users run it, with what a test needs to know. */
export interface OtherServer {
  readonly front: Front
  readonly issuer: string
  /** A public client that may log in through any port of 127.0.0.1. */
  readonly clientId: string
  /** Returns how many logins in the server's own store can still be refreshed. */
  readonly logins: () => Promise<number>
  /** Options of `quorate init` and `quorate login` that this server needs. */
  readonly init?: readonly string[]
  readonly login?: readonly string[]
  /** The name and password of the user who logs in on the server's pages. */
  readonly person?: Fields
  /** The cookies of that user's browser. @defaultValue a new browser for each login */
  readonly cookies?: Map<string, string>
  readonly close?: () => Promise<void>
}

export class Front {
  readonly origin: string
  /** How many refreshes the server has answered. */
  refreshes = 0
  /**
   * If true, answers to refreshes wait for {@link answer}. The server has already used the token by
   * then.
   */
  isSilent = false
  readonly #server: Server
  #waiting: (() => void)[] = []
  #handler: Handler = () => new Response(null, { status: 503 })

  private constructor(server: Server, origin: string) {
    this.#server = server
    this.origin = origin
  }

  /** Listens at once, because most servers need their own address before they can be created. */
  static async open(): Promise<Front> {
    let front: Front | null = null
    const fetch = async (request: Request): Promise<Response> => front!.#answered(request)
    const server = createAdaptorServer({ fetch }) as Server
    server.listen(0, "127.0.0.1")
    await once(server, "listening")
    front = new Front(server, `http://127.0.0.1:${(server.address() as AddressInfo).port}`)
    return front
  }

  serve(handler: Handler): void {
    this.#handler = handler
  }

  answer(): void {
    this.isSilent = false
    for (const go of this.#waiting.splice(0)) go()
  }

  async close(): Promise<void> {
    this.answer()
    this.#server.close()
    if ("closeAllConnections" in this.#server) this.#server.closeAllConnections()
    await once(this.#server, "close")
  }

  async #answered(request: Request): Promise<Response> {
    const isRefresh =
      request.method === "POST" &&
      (await request.clone().text()).includes("grant_type=refresh_token")
    const response = await this.#handler(request)
    // A request whose proof has no nonce only asks for one. The server doesn't look at its token.
    const isQuestion =
      response.status === 400 && (await response.clone().text()).includes("use_dpop_nonce")
    if (isRefresh && !isQuestion) {
      this.refreshes += 1
      if (this.isSilent) await new Promise<void>((resolve) => this.#waiting.push(resolve))
    }
    return response
  }
}

/** Passes a request on to a server at another address of this machine. */
export async function passed(request: Request, backend: string): Promise<Response> {
  const { pathname, search } = new URL(request.url)
  const body = request.method === "POST" ? await request.text() : null
  const headers = new Headers(request.headers)
  for (const name of ["host", "connection", "content-length"]) headers.delete(name)
  const to = `${backend}${pathname}${search}`
  const response = await fetch(to, { method: request.method, headers, body, redirect: "manual" })
  const answered = new Headers(response.headers)
  // Remove these, because `fetch` has already unpacked the body.
  for (const name of ["content-encoding", "content-length"]) answered.delete(name)
  return new Response(response.body, { status: response.status, headers: answered })
}
