/**
 * Receives authorization responses that arrive as URLs with the application's own scheme. The
 * system opens the application with such a URL, and the application passes it on.
 */

import { isSameRedirectUri, type Redirect } from "../../../core/ports/redirect.ts"
import { type QuorateError, usageError } from "../../../core/base/errors.ts"
import { isLoopback } from "../../../core/oauth/loopback.ts"

/** The logins of one session that wait for a URL with the application's own scheme. */
export class RedirectInbox {
  readonly #waiting = new Set<(url: URL) => boolean>()

  /** Returns true if the text is the response to a login that waits here. Any text may be given. */
  take(text: string): boolean {
    const url = URL.parse(text)
    return url !== null && [...this.#waiting].some((takes) => takes(url))
  }

  /**
   * @param uri as it is registered with the server. The response must have the same scheme, host
   *   and path.
   */
  redirect(uri: string): Redirect {
    const expected = new URL(uri)
    let takes: ((url: URL) => boolean) | undefined
    const close = (): void => {
      if (takes !== undefined) this.#waiting.delete(takes)
    }
    return {
      uri,
      answer: (state) =>
        new Promise((resolve) => {
          takes = (url) => {
            const isOurs =
              isSameRedirectUri(url, expected) && url.searchParams.get("state") === state
            if (!isOurs) return false
            close()
            resolve(url)
            return true
          }
          this.#waiting.add(takes)
        }),
      // There is no page to show at the end, because the application has its own window.
      end: () => Promise.resolve(),
      close,
    }
  }
}

// Decides which redirect URIs are allowed, and which of them lead to a server of this library.

export const DEFAULT_REDIRECT_URI = "http://127.0.0.1/callback"

/**
 * Returns true if a server on the loopback address waits for the response, and false if the
 * application passes the response on with `takeRedirect`.
 *
 * @throws QuorateError `INVALID_OPTIONS`.
 */
export function usesLoopbackRedirect(uri: string): boolean {
  const url = URL.parse(uri)
  if (url === null) throw wrongRedirect("must be a URL, such as http://127.0.0.1/callback")
  if (url.hash !== "") throw wrongRedirect("must have no #fragment (RFC 6749 section 3.1.2)")
  if (url.protocol !== "http:") return false
  if (isLoopback(url.hostname)) return true
  throw wrongRedirect(
    "http: is only for 127.0.0.1, [::1] and localhost; elsewhere use https: or a custom scheme",
  )
}

function wrongRedirect(what: string): QuorateError {
  return usageError("INVALID_OPTIONS", `redirectUri: ${what}`)
}

// Uses the responses of a session's logins one after the other. After a double click there are two
// login pages, and if the server already knows the user, both respond at the same moment. Without
// the queue there would be two logins, and the server would keep one that no device has.

export class AnswerQueue {
  #last: Promise<unknown> = Promise.resolve()

  /**
   * Resolves when all logins that got their response earlier have finished.
   *
   * @param ended resolves when this login has finished.
   */
  async turn(ended: Promise<void>): Promise<void> {
    const before = this.#last
    this.#last = Promise.all([before, ended])
    await before
  }
}
