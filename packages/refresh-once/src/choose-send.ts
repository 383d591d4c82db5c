/**
 * Decides which process sends a refresh, and sends it with the program's own `fetch` if it must.
 */

import { codeOf } from "../../../src/core/base/errors.ts"
import type { Send, SendError } from "./sender.ts"
import type { RefreshOnceOptions } from "./types.ts"

/**
 * Marks a request that a `refreshOnce` is sending. A copy of this library may be another version.
 */
export const IS_SENT: unique symbol = Symbol.for("refresh-once.sent")

/**
 * Returns how this process must send the request. Returns undefined if a separate process may do it
 * instead, because it would do the same.
 */
export function chooseSend(
  base: typeof globalThis.fetch,
  { sender }: RefreshOnceOptions,
  init?: RequestInit,
): Send | undefined {
  const isLeftToOthers = sender === undefined ? isNodesOwn(base, init) : sender !== false
  return isLeftToOthers ? undefined : sendBy(base, init)
}

const NODES_FETCH =
  /^(?:async )?function fetch\((?:input, init = undefined\) \{|\) \{\s*\[native code\])/

/** A test may have replaced `fetch`, and a program may have set a proxy for its connections. */
function isNodesOwn(base: typeof globalThis.fetch, init: object = {}): boolean {
  const hasOwnWay = ["agent", "dispatcher", "proxy", "tls"].some((name) => Reflect.get(init, name))
  if (hasOwnWay || !NODES_FETCH.test(Function.prototype.toString.call(base))) return false
  return Object.getOwnPropertySymbols(globalThis)
    .filter(({ description }) => description?.startsWith("undici.globalDispatcher"))
    .every((name) => isInternal(Reflect.get(globalThis, name) as { dispatch: () => void }))
}

/** Node's own dispatcher and one of the package `undici` differ only in where their code is. */
function isInternal(dispatcher: { dispatch: () => void }): boolean {
  try {
    dispatcher.dispatch()
  } catch (error) {
    const [, first = ""] = String((error as Error).stack).split(/\n\s+at /)
    return first.includes("node:internal")
  }
  return false
}

/** These errors come before anything is sent: no address, no connection, a wrong certificate. */
const UNSENT =
  /^(?:ENOTFOUND|EAI_AGAIN|ECONNREFUSED|ENETUNREACH|EHOSTUNREACH|ConnectionRefused|UND_ERR_CONNECT_TIMEOUT)$|CERT|^ERR_TLS/

/** Sends with the program's own `fetch`, whatever that does. */
function sendBy(base: typeof globalThis.fetch, init: RequestInit | undefined): Send {
  return async ({ body, headers, method = "POST", timeoutMs, url }, leaves) => {
    let hasLeft = false
    const failed = (thrown: unknown): SendError => {
      const { cause, message } = thrown as Error & { readonly cause?: unknown }
      const code = codeOf(cause) ?? codeOf(thrown) ?? (thrown as Error).name
      return { message, code, isUnsent: !hasLeft || UNSENT.test(code) }
    }
    try {
      leaves()
      hasLeft = true
      const signal = AbortSignal.timeout(timeoutMs)
      const own = {
        ...init,
        method,
        headers: headers as [string, string][],
        ...(method === "POST" && { body }),
        signal,
        [IS_SENT]: true,
      }
      const response = await base(url, own)
      return {
        status: response.status,
        headers: [...response.headers],
        body: await response.text(),
      }
    } catch (thrown) {
      return { status: 0, headers: [], body: "", error: failed(thrown) }
    }
  }
}
