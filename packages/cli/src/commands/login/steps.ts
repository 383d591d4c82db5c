/** What the user reads at each step of a login, on this machine or over SSH. */

import { canShowBrowser } from "#internal/io/machine/browser"
import { userName } from "#internal/io/machine/system-names"
import { LOGIN_TIMEOUT_MS } from "#internal/session/login/time-limit"
import type { LoginOptions, LoginStep } from "#api/types"
import { durationText } from "../../terminal/text.ts"

/** True if the user's browser is on the computer at the other end of an SSH connection. */
export function isBrowserRemote(): boolean {
  return process.env["SSH_CONNECTION"] !== undefined && !canShowBrowser()
}

/** The user opens the page there, unless the server offers a code for other devices. */
export function browserOpener(): LoginOptions["openBrowser"] {
  return isBrowserRemote() ? () => {} : undefined
}

/** Returns the command with which that computer's browser reaches the login here. */
function forwarding(redirectUri: string): string {
  const [, , address = "HOST", sshPort = "22"] = process.env["SSH_CONNECTION"]?.split(" ") ?? []
  const { hostname, port } = new URL(redirectUri)
  const at = sshPort === "22" ? "" : `-p ${sshPort} `
  return `ssh ${at}-N -L ${port}:${hostname}:${port} ${userName()}@${address}`
}

/** Returns what the user has to do now. */
export function stepText(step: LoginStep): readonly string[] {
  switch (step.type) {
    case "page":
      return isBrowserRemote()
        ? [
            `on the computer with your browser, run: ${forwarding(step.redirectUri)}`,
            `then log in there at ${step.url}`,
          ]
        : ["your browser opens now; if it does not,", `log in at ${step.url}`]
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
