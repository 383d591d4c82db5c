/** What the user reads and does at each step of a login, wherever their browser is. */

import { canShowBrowser } from "#system/browser"
import { forwardingAdvice, isBrowserRemote } from "#internal/session/features/login/remote-browser"
import { LOGIN_TIMEOUT_MS } from "#internal/session/features/login/time-limit"
import type { LoginOptions, LoginStep } from "#api/types"
import type { Output } from "../../terminal/output.ts"
import { durationText } from "../../terminal/text.ts"
import { canReadPaste, type PageStep, readPaste, type RedirectTaker } from "./paste.ts"

/**
 * After this time, in ms, the terminal says what to check, because only the user sees an error on
 * the server's page. Most users have logged in by then.
 */
const PAGE_MS = 30_000

/** The terminal's side of one login. */
export class LoginTerminal {
  readonly #output: Output
  #late: NodeJS.Timeout | undefined
  #asking: AbortController | null = null

  constructor(output: Output) {
    this.#output = output
  }

  /** Without a display the user opens the page, unless the server offers the device flow. */
  get openBrowser(): LoginOptions["openBrowser"] {
    return isBrowserRemote() || (!canShowBrowser() && canReadPaste()) ? () => {} : undefined
  }

  /** @param lateHint what to check if the login page takes long. */
  show(step: LoginStep, session: RedirectTaker, lateHint?: string): void {
    this.end()
    const isPasted = !canShowBrowser() && canReadPaste()
    stepText(step, isPasted).forEach((line) => this.#output.note(line))
    if (step.type !== "page") return
    if (isPasted) this.#askForPaste(step, session)
    this.#late = setTimeout(() => {
      if (isPasted && lateHint !== undefined) process.stderr.write("\n")
      if (lateHint !== undefined) this.#output.note(lateHint)
      // A web terminal sets `BROWSER`, but its browser can't reach the listener either.
      if (!isPasted && process.platform === "linux" && canReadPaste())
        this.#askForPaste(step, session)
    }, PAGE_MS)
  }

  /** Releases stdin. */
  end(): void {
    clearTimeout(this.#late)
    this.#asking?.abort()
  }

  #askForPaste(step: PageStep, session: RedirectTaker): void {
    this.#asking = new AbortController()
    // If the terminal fails, the listener can still receive the redirect.
    readPaste(step, session, this.#output, this.#asking.signal).catch(() => {})
  }
}

/**
 * Returns what the user has to do now.
 *
 * @param isPasted true if the user is asked for the redirect's address next.
 */
export function stepText(step: LoginStep, isPasted = false): readonly string[] {
  switch (step.type) {
    case "page": {
      if (isPasted) return [`in a browser on any computer, log in at ${step.url}`]
      const forwarding = forwardingAdvice(step.redirectUri)
      if (forwarding !== null) return [forwarding, `then log in there at ${step.url}`]
      return ["your browser opens now; if it does not,", `log in at ${step.url}`]
    }
    case "code":
      return [
        `open ${step.url} on any device and enter the code ${step.userCode}`,
        ...(step.completeUrl === null ? [] : [`or open ${step.completeUrl}`]),
        `waiting for ${durationText(Math.min(step.expiresAt - Date.now(), LOGIN_TIMEOUT_MS))}`,
      ]
    case "answered":
      return []
    default:
      return step satisfies never
  }
}

/** The hint for a login that has neither a display, nor the device flow, nor a terminal. */
export const NEEDS_TERMINAL: string =
  "Run this command in an interactive terminal, as with `docker exec -it`. There you can log in with a browser on any computer."
