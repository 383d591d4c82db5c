/**
 * Asks the user for a yes, a line or a secret. If something could be lost, everything except a
 * clear yes means no.
 */

import { on } from "node:events"
import { createInterface, type Interface } from "node:readline/promises"
import { Writable } from "node:stream"

import { refusedError } from "#base/errors"
import type { Context } from "../context.ts"
import { cliUsageError } from "../failure.ts"
import { NEXT_LINE_MS } from "../input.ts"
import { COLUMNS, replaceControlCharacters } from "./output.ts"
import { wrapTerminalText } from "./text.ts"

export interface Terminal {
  readonly stdin: NodeJS.ReadableStream & { readonly isTTY?: boolean }
  readonly stderr: NodeJS.WritableStream & { readonly columns?: number; readonly isTTY?: boolean }
}

/** True if the user would see a question and could answer it. Questions go to stderr. */
export function isInteractive({ stderr, stdin }: Terminal = process): boolean {
  return stdin.isTTY === true && stderr.isTTY === true
}

/**
 * True if no user is there to confirm anything. A redirected output doesn't count, because it must
 * not turn a question into a yes.
 */
export function isUnattended({ stdin }: Terminal = process): boolean {
  return stdin.isTTY !== true
}

/**
 * True if the user may be asked a question that the command doesn't need. False with `--json`, and
 * if any stream is redirected, because a script or the next command of a pipe may be running.
 */
export function canAsk({ json }: Context["output"]): boolean {
  return !json && isInteractive() && process.stdout.isTTY === true
}

/**
 * @throws QuorateError kind `usage` with the question if there is no terminal; the signal's reason.
 */
export async function confirmed(
  question: string,
  signal: AbortSignal,
  terminal: Terminal = process,
  /** Whether Enter alone means yes. Only for things that are easy to undo. */
  isUsual = false,
): Promise<boolean> {
  if (isUnattended(terminal)) {
    // The last line only asks. All others say what --yes would accept.
    throw cliUsageError(
      `--yes is needed, because there is no interactive terminal. ${question.replace(/\n.*$/, "")}`,
      HINT,
    )
  }
  const choice = isUsual ? "[Y/n]" : "[y/N]"
  const text = `${replaceControlCharacters(question)} ${choice}`
  const answer = (await asked(text, signal, terminal))?.trim()
  return (isUsual && answer === "") || /^y(?:es)?$/i.test(answer ?? "no")
}

/**
 * Thrown to stop before anything has changed, because the user has to be asked first. Its message
 * is the question.
 */
class Unanswered extends Error {}

/** Goes on if the user has agreed to exactly this text, which says what happens next. */
export type RequireConfirmation = (text: string) => void

/**
 * Does something that the user has to agree to. `act` looks at the state, calls `agree` with what
 * it is about to do, and then does it. If the user hasn't agreed to that yet, `agree` ends `act`,
 * the user is asked, and `act` begins again. So an answer never counts for a state that has changed
 * while the question was open.
 *
 * @param yes true if the user isn't asked, but told.
 * @param declined what the user is told after "no" or Ctrl-C.
 * @throws QuorateError `DECLINED`, and what `confirmed` throws.
 */
export async function runWithConfirmation<T>(
  { output, signal }: Context,
  yes: boolean,
  act: (agree: RequireConfirmation) => Promise<T>,
  declined = "nothing was changed",
  terminal: Terminal = process,
): Promise<T> {
  let agreed: string | null = null
  const agree = (text: string): void => {
    if (text === agreed) return
    if (!yes) throw new Unanswered(text)
    output.note(text)
    agreed = text
  }
  for (;;) {
    try {
      return await act(agree)
    } catch (error) {
      if (!(error instanceof Unanswered)) throw error
      if (agreed !== null) output.note("Something has changed since you were asked.")
      const answer = confirmed(`${error.message}\nGo on?`, signal, terminal)
      answer.catch(() => {
        if (signal.aborted) output.note(declined)
      })
      if (!(await answer)) throw refusedError("DECLINED", declined)
      agreed = error.message
    }
  }
}

const HINT = "to accept this, repeat the command with --yes"

/**
 * Asks for a line that isn't a secret.
 *
 * @returns "" at the end of the input.
 * @throws the signal's reason.
 */
export async function answered(
  question: string,
  signal: AbortSignal,
  terminal: Terminal = process,
): Promise<string> {
  return (await answeredOrNull(question, signal, terminal)) ?? ""
}

/** Like {@link answered}, but returns null at the end of the input. */
export async function answeredOrNull(
  question: string,
  signal: AbortSignal,
  terminal: Terminal = process,
): Promise<string | null> {
  return (await asked(question, signal, terminal))?.trim() ?? null
}

/**
 * Asks for a secret, such as a ticket. It isn't shown, doesn't end up in the shell's history, and
 * isn't among the arguments that other users can see.
 *
 * @param isWhole returns false if the secret may go on in another line.
 * @returns "" at the end of the input.
 * @throws the signal's reason.
 */
export async function askSecret(
  question: string,
  signal: AbortSignal,
  terminal: Terminal = process,
  isWhole: (text: string) => boolean = () => true,
): Promise<string> {
  const prompt = `${question} (what you paste stays hidden):`
  return (await asked(prompt, signal, terminal, { isWhole })) ?? ""
}

/**
 * Asks on stderr, because stdout is for the command's result.
 *
 * @returns null at the end of the input.
 */
async function asked(
  question: string,
  signal: AbortSignal,
  { stderr, stdin }: Terminal,
  secret?: { readonly isWhole: (text: string) => boolean },
): Promise<string | null> {
  signal.throwIfAborted()
  const isSecret = secret !== undefined
  if (stdin.isTTY === true && stderr.isTTY !== true)
    throw cliUsageError(
      `a question needs an interactive terminal: ${question.split("\n")[0] ?? ""}`,
      "repeat the command without redirecting stderr",
    )
  const prompt = `${wrapTerminalText(question, stderr.columns || COLUMNS)} `
  const lines = createInterface(
    // `terminal` turns off the terminal's line editing: macOS would cut a line after 1,024
    // characters, and a ticket with many addresses is longer.
    isSecret
      ? { input: stdin, output: nowhere(), terminal: true, historySize: 0 }
      : { input: stdin, output: stderr },
  )
  // `readline` receives Ctrl-C itself and would treat it as an empty response.
  lines.on("SIGINT", () => void process.emit("SIGINT", "SIGINT"))
  // After Ctrl-Z and `fg` it pauses the input, and in raw mode not even Ctrl-C would arrive.
  lines.on("SIGCONT", () => lines.resume())
  const ended = new Promise<null>((resolve) => lines.once("close", () => resolve(null)))
  if (isSecret) stderr.write(prompt)
  try {
    const answer = await (isSecret
      ? pastedLines(lines, secret.isWhole, signal)
      : Promise.race([lines.question(prompt, { signal }), ended]))
    if (isSecret || answer === null) stderr.write("\n")
    return answer
  } catch (error) {
    stderr.write("\n")
    signal.throwIfAborted()
    throw error
  } finally {
    lines.close()
  }
}

/**
 * Reads lines until the text is whole, or the paste has ended, so that the shell gets none of them.
 *
 * @returns null if the input ends before the first line.
 */
async function pastedLines(
  lines: Interface,
  isWhole: (text: string) => boolean,
  signal: AbortSignal,
): Promise<string | null> {
  let text: string | null = null
  let timer: NodeJS.Timeout | undefined
  try {
    for await (const [line] of on(lines, "line", { signal, close: ["close"] })) {
      text = text === null ? String(line) : `${text}\n${String(line)}`
      if (isWhole(text)) break
      clearTimeout(timer)
      // The last line of a paste may wait for the user's Enter.
      timer = setTimeout(() => lines.line === "" && lines.close(), NEXT_LINE_MS)
    }
  } finally {
    clearTimeout(timer)
  }
  return text
}

function nowhere(): Writable {
  return new Writable({ write: (_chunk, _encoding, done) => done() })
}
