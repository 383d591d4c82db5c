/**
 * Two kinds of clients for a remote server: one that starts a program and exchanges lines with it,
 * and one that takes a URL.
 */

import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { PassThrough } from "node:stream"

import { onTestFinished } from "vitest"

import { bridge, type BridgeOptions } from "../src/bridge.ts"
import { HttpBridge } from "../src/http-bridge.ts"
import { type TokenSource, HttpClient } from "../src/http-client.ts"
import type { Token } from "../../../src/session/contracts/types.ts"

interface Answer {
  readonly id?: string | number | null
  readonly method?: string
  readonly result?: Readonly<Record<string, unknown>>
  readonly error?: { readonly code: number; readonly message: string }
}

export interface BridgeClient {
  /** Sends a request, and resolves with its response. */
  ask(method: string, params?: object): Promise<Answer>
  send(message: object | string): void
  /** Everything that came, in order. */
  readonly received: readonly Answer[]
  readonly notes: readonly string[]
  /** Ends like a real client, by closing the program's stdin. */
  close(): Promise<void>
}

export const INITIALIZE = {
  protocolVersion: "2025-11-25",
  capabilities: {},
  clientInfo: { name: "test", version: "1" },
}

const NO_TOKEN: TokenSource = { token: async () => null, tokenAfterRefusal: async () => null }

/** The local address of a remote server, for clients that take a URL. */
export async function localUrl(url: string): Promise<string> {
  const bridged = new HttpBridge(new HttpClient(new URL(url), NO_TOKEN, []))
  const server = createServer((request, response) => void bridged.answer(request, response, ""))
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve))
  onTestFinished(() => {
    bridged.close()
    server.close()
    server.closeAllConnections()
  })
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

export async function urlClient(url: string): Promise<Pick<BridgeClient, "ask">> {
  const local = await localUrl(url)
  let session: string | null = null
  let id = 0
  return {
    async ask(method, params = {}) {
      const answer = await fetch(local, {
        method: "POST",
        headers: session === null ? {} : { "mcp-session-id": session },
        body: JSON.stringify({ jsonrpc: "2.0", id: (id += 1), method, params }),
      })
      session = answer.headers.get("mcp-session-id") ?? session
      return (await answer.json()) as Answer
    },
  }
}

/** Without `access` no request has a token. */
export function bridgeClient(
  url: string,
  access: TokenSource = NO_TOKEN,
  options: Pick<BridgeOptions, "isIgnored" | "folder"> = {},
): BridgeClient {
  const [input, output] = [new PassThrough(), new PassThrough()]
  const http = new HttpClient(new URL(url), access, [])
  const notes: string[] = []
  const received: Answer[] = []
  const waiting = new Map<unknown, (answer: Answer) => void>()
  const done = bridge({
    ...options,
    input,
    output,
    http,
    tellUser: (text) => void notes.push(text),
  })
  let rest = ""
  output.setEncoding("utf8").on("data", (text: string) => {
    const lines = `${rest}${text}`.split("\n")
    rest = lines.pop() ?? ""
    for (const line of lines) {
      const answer = JSON.parse(line) as Answer
      received.push(answer)
      if (answer.method === undefined) waiting.get(answer.id)?.(answer)
    }
  })
  const close = async (): Promise<void> => {
    input.end()
    await done
  }
  onTestFinished(close)
  let id = 0
  const send = (message: object | string): void => {
    input.write(`${typeof message === "string" ? message : JSON.stringify(message)}\n`)
  }
  return {
    notes,
    received,
    close,
    send,
    ask(method, params = {}) {
      id += 1
      const own = id
      return new Promise((resolve) => {
        waiting.set(own, resolve)
        send({ jsonrpc: "2.0", id: own, method, params })
      })
    },
  }
}

export function token(accessToken: string): Token {
  const expiresAt = Date.now() + 3_600_000
  const rest = { epoch: 1, generation: 1, scope: null, source: "cache" } as const
  return { accessToken, tokenType: "Bearer", expiresAt, ...rest }
}
