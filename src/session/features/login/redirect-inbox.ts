/**
 * Receives authorization responses that the application passes on: URLs with its own scheme, with
 * which the system has opened it, and addresses that a user has pasted.
 */

import { isSameRedirectUri, type Redirect } from "../../../core/ports/redirect.ts"
import { type QuorateError, usageError } from "../../../core/base/errors.ts"
import { isLoopback } from "../../../core/oauth/loopback.ts"

type AddressParser = (text: string, expected: URL) => URL | null

/** The logins of one session that wait for a redirect. */
export class RedirectInbox {
  readonly #waiting = new Set<(text: string) => boolean>()

  /** Returns true if the text is the response to a login that waits here. Any text may be given. */
  take(text: string): boolean {
    return [...this.#waiting].some((takes) => takes(String(text)))
  }

  /**
   * @param uri as it is registered with the server. The response must have the same scheme, host
   *   and path.
   */
  redirect(uri: string, parse: AddressParser = (text) => URL.parse(text)): Redirect {
    const expected = new URL(uri)
    let takes: ((text: string) => boolean) | undefined
    const close = (): void => {
      if (takes !== undefined) this.#waiting.delete(takes)
    }
    return {
      uri,
      answer: (state) =>
        new Promise((resolve) => {
          takes = (text) => {
            const url = parse(text, expected)
            if (url?.searchParams.get("state") !== state || !isSameRedirectUri(url, expected))
              return false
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

  /** Lets the application pass on a listener's response too. Whichever comes first counts. */
  beside(listener: Redirect, parse: AddressParser): Redirect {
    const passed = this.redirect(listener.uri, parse)
    return {
      uri: listener.uri,
      answer: (state) =>
        Promise.race([listener.answer(state), passed.answer(state)]).finally(() => passed.close()),
      end(how) {
        passed.close()
        return listener.end(how)
      },
      close() {
        passed.close()
        listener.close()
      },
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
