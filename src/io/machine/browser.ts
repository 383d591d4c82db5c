/** Opens pages in this machine's browser if the user sits in front of it. */

import { spawn } from "node:child_process"
import { once } from "node:events"

import { isWindows, systemTool } from "./windows/access.ts"
import { withoutInheritedDescriptors } from "./inherited-descriptors.ts"

/** Browsers that run in a terminal, where the command prints its own output. */
const OF_TERMINALS = /(?:^|\/)(?:w3m|lynx|e?links2?|www-browser)(?:[\s:]|$)/

/**
 * True in a desktop session with a display. Over SSH the display, if there is one, is on another
 * machine. But an editor that works over SSH or in a container may set `BROWSER` to a program that
 * opens the page on the user's machine.
 */
export function canShowBrowser(): boolean {
  const { env } = process
  if (env["BROWSER"] && !OF_TERMINALS.test(env["BROWSER"])) return true
  if (env["SSH_CONNECTION"] || env["SSH_TTY"]) return false
  return hasDisplay()
}

export function hasDisplay(): boolean {
  const { env, platform } = process
  if (platform === "darwin" || platform === "win32") return true
  return Boolean(env["DISPLAY"] || env["WAYLAND_DISPLAY"])
}

/**
 * Opens `url` with the program in `BROWSER`, or with the system's own. Settles when that program
 * ends, which may be when the browser ends.
 *
 * @throws if the program can't be started, or ends with an error.
 */
export async function openBrowser(url: string): Promise<void> {
  // `BROWSER` may contain a list, which would need a shell. Only its first program is used, without
  // arguments.
  const own = process.env["BROWSER"]?.split(/[:\s]/, 1)[0]
  const [command, ...args] = own && !isWindows() ? [own] : systemCommand()
  const stdio = withoutInheritedDescriptors(["ignore", "ignore", "ignore"])
  const child = spawn(command, [...args, url], { stdio, detached: true })
  child.unref()
  const [exitCode] = (await once(child, "exit")) as [number | null]
  // On Windows the program's exit code means nothing.
  if (exitCode !== 0 && exitCode !== null && !isWindows())
    throw new Error(`${command} exited with ${exitCode}`)
}

function systemCommand(): readonly [string, ...string[]] {
  // `start` would give the URL to a shell.
  if (isWindows()) return [systemTool("rundll32"), "url.dll,FileProtocolHandler"]
  return [process.platform === "darwin" ? "open" : "xdg-open"]
}
