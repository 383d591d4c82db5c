/** Tells a user who works over SSH how their browser can reach a login's redirect URI. */

import { canShowBrowser } from "../../../io/machine/browser.ts"
import { userName } from "../../../io/machine/system-names.ts"

/** True if the user's browser is on the computer at the other end of an SSH connection. */
export function isBrowserRemote(): boolean {
  return process.env["SSH_CONNECTION"] !== undefined && !canShowBrowser()
}

/**
 * Returns null if there is no port to forward.
 *
 * @param redirectUri with the port at which the login listens.
 */
export function forwardingAdvice(redirectUri: string): string | null {
  const { hostname, port, protocol } = new URL(redirectUri)
  if (protocol !== "http:" || !isBrowserRemote()) return null
  const [, , address = "HOST", sshPort = "22"] = process.env["SSH_CONNECTION"]?.split(" ") ?? []
  const at = sshPort === "22" ? "" : `-p ${sshPort} `
  return `on the computer with your browser, run: ssh ${at}-N -L ${port}:${hostname}:${port} ${userName()}@${address}`
}
