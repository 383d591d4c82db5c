/**
 * Receives the browser's response to one login on the loopback address (RFC 8252 §7.3). This file
 * decides which request is the response. It answers the browser only when the login has ended, so
 * that the page can say whether it worked.
 */

import { once } from "node:events"
import type { IncomingMessage, ServerResponse } from "node:http"

import { isSameRedirectUri, type LoginEnd, type Redirect } from "../../../core/ports/redirect.ts"
import { loginPage } from "./last-page.ts"
import { loopbackServer, respond, type AnswerHandler } from "./loopback-server.ts"

interface LoopbackOptions {
  /**
   * An `http:` URL with a loopback address or `localhost`. If it has no port, a free one is used.
   */
  readonly uri: string
  /** Returns the HTML of the last page. */
  readonly page?: ((end: LoginEnd) => string) | undefined
}

/**
 * Wait this long for the browser to receive the last page, in ms. After that, the browser counts as
 * gone.
 */
const PAGE_MS = 2_000

/** @throws QuorateError `CANNOT_LISTEN` if another program uses the port. */
export async function loopbackRedirect(options: LoopbackOptions): Promise<Redirect> {
  const { page = loginPage } = options
  const server = await loopbackServer(new URL(options.uri))
  // Change only the port, because servers compare the URI letter by letter.
  const uri = options.uri.replace(
    /^(http:\/\/(?:\[[^\]]*\]|[^/:?]+))(?::\d+)?/,
    `$1:${server.port}`,
  )
  let browser: ServerResponse | null = null
  let ended: LoginEnd | null = null
  const show = async (to: ServerResponse, how: LoginEnd): Promise<void> => {
    const shown = once(to, "close", { signal: AbortSignal.timeout(PAGE_MS) })
    respond(to, 200, page(how), "text/html")
    await shown.catch(() => {})
  }
  let handler: AnswerHandler = () => false
  return {
    uri,
    answer: (state) =>
      new Promise((resolve) => {
        handler = (request, response) => {
          const url = browser === null ? answerIn(request, uri, state) : null
          if (url === null) return false
          browser = response
          if (ended === null) resolve(url)
          else void show(response, ended)
          return true
        }
        server.handlers.add(handler)
      }),
    async end(how) {
      ended = how
      if (browser !== null && !browser.writableEnded) await show(browser, how)
    },
    close() {
      server.handlers.delete(handler)
      server.release()
    },
  }
}

/**
 * Returns the URL if the request is the response to this login, otherwise null. The check of `Host`
 * rejects requests from other websites (DNS rebinding).
 */
function answerIn(
  { headers, method, url }: IncomingMessage,
  uri: string,
  state: string,
): URL | null {
  const expected = new URL(uri)
  const target = URL.parse(url ?? "", uri)
  if (method !== "GET" || target === null || headers.host !== expected.host) return null
  return isSameRedirectUri(target, expected) && target.searchParams.get("state") === state
    ? target
    : null
}
