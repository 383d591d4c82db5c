/** What the user reads at each step of a login, on this machine or over SSH. */

import { forwardingAdvice, isBrowserRemote } from "#internal/session/features/login/port-forwarding"
import { LOGIN_TIMEOUT_MS } from "#internal/session/features/login/time-limit"
import type { LoginOptions, LoginStep } from "#api/types"
import { durationText } from "../../terminal/text.ts"

/** The user opens the page there, unless the server offers a code for other devices. */
export function browserOpener(): LoginOptions["openBrowser"] {
  return isBrowserRemote() ? () => {} : undefined
}

/** Returns what the user has to do now. */
export function stepText(step: LoginStep): readonly string[] {
  switch (step.type) {
    case "page": {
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
