/**
 * `quorate/fetch` makes the refresh of any OAuth library safe between the processes of a machine.
 * Until a refresh is needed, this small module is all that is loaded.
 */

import type { AnyFetch, RefreshOnceOptions } from "./types.ts"

export type * from "./types.ts"

/** Longer bodies are no refresh, in characters. */
const LENGTH_MAX = 65_536
/** An address for logouts (RFC 7009). One that only asks about a token isn't meant. */
const LOGOUT = /revo[ck]|log-?out/i

/**
 * Returns a `fetch` for an OAuth library. All requests pass through it untouched, except those that
 * refresh a token. Of the processes that refresh the same login, one sends the request, and all get
 * its answer.
 *
 * @param fetch sends the requests. @defaultValue the global `fetch`
 */
export function refreshOnce(
  fetch?: AnyFetch,
  options: RefreshOnceOptions = {},
): typeof globalThis.fetch {
  const before = globalThis.fetch
  const shared: typeof globalThis.fetch = async (input, init) => {
    // A program may have replaced the global `fetch` by this one.
    const usual = globalThis.fetch === shared ? before : globalThis.fetch
    const base = (fetch ?? usual) as typeof globalThis.fetch
    const request = typeof input === "object" && "method" in input ? input : null
    const url = request?.url ?? (input as string | URL).toString()
    const text = await smallPost(request, init)
    if (text === null || !(text.includes("refresh_token") || LOGOUT.test(url)))
      return base(input, init)
    const { answerOnce } = await import("./answer-once.ts")
    return answerOnce({ base, input, init, options, request, text, url })
  }
  return shared
}

/** Returns the body of a POST without using it up. Returns null if it can't be a refresh. */
async function smallPost(
  request: Request | null,
  init: RequestInit | undefined,
): Promise<string | null> {
  if ((init?.method ?? request?.method)?.toUpperCase() !== "POST") return null
  const body: unknown = init?.body
  let text: string | null = null
  if (typeof body === "string" || body instanceof URLSearchParams) text = String(body)
  else if (body instanceof Uint8Array && body.length <= LENGTH_MAX)
    text = new TextDecoder().decode(body)
  else if (body == null && request?.body) {
    const type = request.headers.get("content-type") ?? ""
    if (/^application\/(?:json|x-www-form-urlencoded)/i.test(type))
      text = await request.clone().text()
  }
  return text !== null && text.length <= LENGTH_MAX ? text : null
}
