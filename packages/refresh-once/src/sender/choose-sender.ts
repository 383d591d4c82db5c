/** Decides whether the sender may send a refresh: only if it would do the same as this process. */

import { hasFlag } from "../../../../src/io/http/proxy.ts"
import type { RefreshOnceOptions } from "../types.ts"
import { type Command, ownCommand } from "./start-sender.ts"

export type SenderChoice =
  | { readonly command: Command }
  /** Why this process sends. There is no warning if the application has asked for that. */
  | { readonly reason: string; readonly isWanted?: true }

const NATIVE_FETCH =
  /^(?:async )?function fetch\((?:input, init = undefined\) \{|\) \{\s*\[native code\])/
/** What to do about a `fetch` that may differ from the sender's. */
const HINT = "set `sender: true` if Node's own `fetch` may send refreshes, or `sender: false`"
const COMMAND_HINT = 'set `sender: ["node", "-"]`'

export function chooseSender(
  fetch: unknown,
  sender: RefreshOnceOptions["sender"],
  init?: RequestInit,
): SenderChoice {
  if (sender === false) return { reason: "`sender` is false", isWanted: true }
  const difference = sender === undefined ? describeCustomFetch(fetch, init) : null
  const hint = "Deno" in globalThis ? COMMAND_HINT : HINT
  if (difference !== null) return { reason: `${difference}; ${hint}` }
  const command = typeof sender === "object" ? sender : ownCommand()
  return command === null
    ? { reason: `this executable cannot run the sender; ${COMMAND_HINT}` }
    : { command }
}

/** Returns how this `fetch` may differ from that of a new process, or null if it doesn't. */
export function describeCustomFetch(fetch: unknown, init: object = {}): string | null {
  if ("Deno" in globalThis) return "the application runs on Deno"
  if (!NATIVE_FETCH.test(Function.prototype.toString.call(fetch)))
    return "the application uses a custom `fetch`"
  const option = ["agent", "dispatcher", "proxy", "tls", "unix"].find((name) =>
    Reflect.get(init, name),
  )
  if (option !== undefined) return `the request has the option \`${option}\``
  const isPlain = Object.getOwnPropertySymbols(globalThis)
    .filter(({ description }) => description?.startsWith("undici.globalDispatcher"))
    .every((name) => isDefaultDispatcher(Reflect.get(globalThis, name) as object))
  return isPlain ? null : "the application has set a global dispatcher or proxy"
}

/** True for the dispatcher that Node, or an import of `undici`, creates by itself. */
function isDefaultDispatcher(dispatcher: object): boolean {
  const field = (name: string): unknown => {
    const key = Object.getOwnPropertySymbols(dispatcher).find((one) => one.description === name)
    return key && Reflect.get(dispatcher, key)
  }
  const type = dispatcher.constructor.name
  // `compose` returns a proxy with another `dispatch`.
  const prototype = Object.getPrototypeOf(dispatcher) as object
  if (Reflect.get(dispatcher, "dispatch") !== Reflect.get(prototype, "dispatch")) return false
  // undici 8 wraps its dispatcher for older versions, and sets both at once.
  if (type === "Dispatcher1Wrapper") return true
  if (type === "EnvHttpProxyAgent")
    return process.env["NODE_USE_ENV_PROXY"] === "1" || hasFlag("--use-env-proxy")
  const options = Object.values(field("options") ?? { unknown: true })
  return (
    type === "Agent" &&
    (field("factory") as (() => void) | undefined)?.name === "defaultFactory" &&
    options.every((value) => value === undefined || value === Infinity)
  )
}
