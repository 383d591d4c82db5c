/**
 * Finishes a login whose browser is on another computer. The redirect to the loopback address fails
 * there, and the user pastes its address at the terminal. That address contains the authorization
 * code, so no text repeats any part of it.
 */

import { execFileSync } from "node:child_process"
import { readFileSync } from "node:fs"
import { isatty } from "node:tty"

import { tryOrNull } from "#base/errors"
import { parsePastedAddress } from "#internal/session/features/login/remote-browser"
import type { LoginStep, Session } from "#api/types"
import { askSecret, isInteractive } from "../../terminal/confirm.ts"
import type { Output } from "../../terminal/output.ts"

export type PageStep = Extract<LoginStep, { readonly type: "page" }>
export type RedirectTaker = Pick<Session, "takeRedirect">

export function canReadPaste(): boolean {
  return isInteractive() && !isBackgroundJob()
}

/** The system stops a background job that reads its terminal. */
function isBackgroundJob(): boolean {
  if (!isatty(0) || process.platform === "win32") return false
  const [own, foreground] = tryOrNull(groupsFromProc) ?? tryOrNull(groupsFromPs) ?? []
  return Number(foreground) > 0 && foreground !== own
}

/** This process's group, and the one in the foreground of its terminal. */
type Groups = readonly (string | undefined)[]

/** See proc_pid_stat(5). A container may have no `ps`. */
function groupsFromProc(): Groups {
  const stat = readFileSync("/proc/self/stat", "utf8")
  const [, , own, , , foreground] = stat.slice(stat.lastIndexOf(")") + 2).split(" ")
  return [own, foreground]
}

/** macOS has no `/proc`. */
function groupsFromPs(): Groups {
  const args = ["-o", "pgid=", "-o", "tpgid=", "-p", String(process.pid)]
  const options = { encoding: "utf8", stdio: "pipe", timeout: 5_000 } as const
  return execFileSync("/bin/ps", args, options).trim().split(/\s+/)
}

const PASTE = "Copy the address from the browser's address bar, paste it here and press Enter"
const FIRST_QUESTION = `A browser on another computer ends on a page that fails to load. That is expected. Give that page's address to nobody, because it completes your login.\n${PASTE}`

/**
 * Asks until the login has taken an address, or the input has ended.
 *
 * @throws the signal's reason.
 */
export async function readPaste(
  step: PageStep,
  session: RedirectTaker,
  output: Output,
  signal: AbortSignal,
): Promise<void> {
  for (let question = FIRST_QUESTION; process.stdin.readable; question = PASTE) {
    // An address that was copied from a terminal or a message may have line breaks.
    const text = await askSecret(question, signal, process, () => false)
    const problem = problemOfPaste(text, step)
    if (problem === null && session.takeRedirect(text)) return
    output.note(problem ?? "that address is incomplete, or belongs to another login")
  }
}

/** Returns null if the text looks like a redirect. Only the login knows whether it is its own. */
function problemOfPaste(text: string, { redirectUri, url }: PageStep): string | null {
  if (text.trim() === "") return "nothing was pasted. To cancel the login, press Ctrl-C"
  const [expected, page] = [new URL(redirectUri), new URL(url)]
  const pasted = parsePastedAddress(text, expected)
  if (pasted?.host === page.host && pasted.pathname === page.pathname)
    return "that is the login page. Log in there first, then copy the address on which the browser ends"
  if (pasted?.host !== expected.host || pasted.pathname !== expected.pathname)
    return `that isn't the address, which begins with ${redirectUri}. A code alone isn't enough`
  const isResponse = pasted.searchParams.has("code") || pasted.searchParams.has("error")
  return isResponse ? null : "that address is incomplete: it has no code. Copy all of it"
}
