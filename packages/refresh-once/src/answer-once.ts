/** Answers a request that `refreshOnce` has recognised: a refresh, or perhaps a logout. */

import { chooseSend, IS_SENT } from "./choose-send.ts"
import { endLogin } from "./folder.ts"
import { responseFor } from "./kept-answer.ts"
import { recordFolders } from "./record.ts"
import { refreshIn } from "./refresh-request.ts"
import { refreshShared } from "./shared-refresh.ts"
import type { RefreshOnceOptions } from "./types.ts"
import { untilAborted } from "./wait-limit.ts"

/** The path of a revocation (RFC 7009) or a logout. An introspection (RFC 7662) has the same body. */
const LOGOUT = /(?:revo[ck]|log-?out)[^/]*\/?$/i

export interface FoundRequest {
  readonly base: typeof globalThis.fetch
  readonly input: Parameters<typeof globalThis.fetch>[0]
  readonly init: RequestInit | undefined
  readonly options: RefreshOnceOptions
  readonly request: Request | null
  readonly text: string
  readonly url: string
}

export async function answerOnce(found: FoundRequest): Promise<Response> {
  const { base, init, input, options, request, text, url } = found
  const all = new Headers(init?.headers ?? request?.headers)
  // `fetch` says by itself that the body is a form.
  if (init?.body instanceof URLSearchParams && !all.has("content-type"))
    all.set("content-type", "application/x-www-form-urlencoded;charset=UTF-8")
  const signal = init?.signal ?? request?.signal ?? null
  const refresh = refreshIn({ url, headers: [...all], signal, text })
  // The `fetch` of one `refreshOnce` may contain another one, which would wait for the first.
  if (refresh !== null && Reflect.get(init ?? {}, IS_SENT) !== true) {
    const work = refreshShared(refresh, {
      ...options,
      // This takes a moment, so it is left out if there is a kept answer.
      get send() {
        return chooseSend(base, options, init)
      },
    })
    return responseFor(await (signal === null ? work : untilAborted(work, signal)))
  }
  const response = await base(input, init)
  const form = new URLSearchParams(text)
  const token = form.get("refresh_token") ?? form.get("token")
  const isLogout = LOGOUT.test(new URL(url).pathname) && !text.includes("grant_type")
  if (response.ok && token !== null && isLogout)
    await endLogin(recordFolders(options.folder), token)
  return response
}
