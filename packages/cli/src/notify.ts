/**
 * Runs the program of `quorate set notify` when the login needs a person. The profile's file
 * `notify` has the program with its first arguments, and `notified` the last occurrence
 * for which the program hasn't failed.
 */

import { spawn } from "node:child_process"
import { accessSync, constants, readFileSync, statSync } from "node:fs"
import { basename, delimiter, join, resolve } from "node:path"

import { describeStage } from "#api/describe"
import type { ClusterStatus, Session } from "#api/types"
import { tryOrNull } from "#base/errors"
import { writeDurably } from "#files/change-file"
import { removeFile } from "#files/remove"
import { parseJson } from "#oauth/json"
import { earlierClusters } from "#profile"
import { describeFailure, cliUsageError } from "./failure.ts"
import { shownWord } from "./usage.ts"

/** A member that catches up passes through old states, so a need has to last this long, in ms. */
const SETTLE_MS = 2_000
/** The pauses after failures. A service may start long before the desktop that shows the text. */
const RETRY_MS = [1, 5, 25, 125].map((minutes) => minutes * 60_000)
/** Any other signal comes from the user or the system, and the text may have been seen. */
const CRASHES: ReadonlySet<unknown> = new Set(["SIGABRT", "SIGBUS", "SIGILL", "SIGSEGV", "SIGTRAP"])

/**
 * Saves the command with the program's full path, because a service has another `PATH`.
 *
 * @returns what was saved. It is empty after `off`.
 */
export function saveNotifyCommand(
  profile: string,
  program: string,
  args: readonly string[],
): readonly string[] {
  const path = join(profile, "notify")
  if (program === "off" && args.length === 0) {
    removeFile(path)
    return []
  }
  const command = [findProgram(program), ...args]
  writeDurably(path, JSON.stringify(command))
  return command
}

function findProgram(name: string): string {
  const folders = name === basename(name) ? (process.env["PATH"] ?? "").split(delimiter) : [""]
  // On Windows every file counts as executable, but only these start without a shell.
  const isWindows = process.platform === "win32"
  const own = isWindows && !/\.(?:com|exe)$/i.test(name) ? `${name}.com` : name
  const found = folders
    .flatMap((folder) => [resolve(folder, own), resolve(folder, `${name}.exe`)])
    .find((path) => tryOrNull(() => (accessSync(path, constants.X_OK), statSync(path).isFile())))
  if (found !== undefined) return found
  if (isWindows)
    throw cliUsageError(
      `there is no .exe or .com program called ${shownWord(name)}`,
      "no shell runs it, so give each argument as a word of its own, after --. Put a script's interpreter first, as in `-- powershell -File PATH` or `-- node PATH`",
    )
  throw cliUsageError(
    `there is no program called ${shownWord(name)}`,
    "no shell runs it, so give the program and each of its arguments as a word of its own, after --",
  )
}

/** @returns a function that stops watching. */
export function notifyWhenNeeded(
  session: Pick<Session, "status" | "subscribe">,
  profile: string,
  note: (text: string) => void,
): () => void {
  const record = join(profile, "notified")
  let timer: NodeJS.Timeout | undefined
  // The record can't be written to a full disk, which is one of the causes.
  let told: { readonly occurrence: string; failures: number; isDue: boolean } | undefined
  let retry: NodeJS.Timeout | undefined
  let isStopped = false
  const notify = (): void => {
    const status = session.status()
    const { needsUser, text, title } = describeStage(status)
    const occurrence = `${earlierClusters(profile)} ${occurrenceOf(status)}`
    if (!needsUser) return
    if (told?.occurrence !== occurrence)
      told = { occurrence, failures: 0, isDue: occurrence !== textOf(record) }
    const attempt = told
    const command = attempt.isDue && parseJson(textOf(join(profile, "notify")))
    if (!Array.isArray(command)) return
    attempt.isDue = false
    clearTimeout(retry)
    // Not after the program, because this process may end while a dialog is still open.
    tryOrNull(() => writeDurably(record, occurrence))
    start([...command.map(String), title, text], (why) => {
      note(`the command of \`quorate set notify\` failed: ${why}`)
      if (textOf(record) === occurrence) tryOrNull(() => removeFile(record))
      const pauseMs = RETRY_MS[attempt.failures++]
      if (pauseMs === undefined || attempt !== told || isStopped) return
      retry = setTimeout(() => ((attempt.isDue = true), notify()), pauseMs)
    })
  }
  const look = (): void => {
    if (!describeStage(session.status()).needsUser) {
      clearTimeout(timer)
      timer = undefined
    } else timer ??= setTimeout(() => ((timer = undefined), notify()), SETTLE_MS)
  }
  const unsubscribe = session.subscribe(({ type }) => type === "status" && look())
  look()
  return () => {
    isStopped = true
    unsubscribe()
    clearTimeout(timer)
    clearTimeout(retry)
  }
}

/**
 * An occurrence ends with the next token of the shared login, however often the status changes or
 * this process starts until then. A wait that ends in a revoked grant counts as two.
 */
function occurrenceOf({ epoch, generation, stage, standby }: ClusterStatus): string {
  const version = `${epoch}.${standby === "active" ? "standby" : generation}`
  return `${version} ${stage === "relogin" ? "ended" : "waiting"}`
}

function textOf(path: string): string {
  return tryOrNull(() => readFileSync(path, "utf8")) ?? ""
}

/** Doesn't wait, because the program may show a dialog until the user closes it. */
function start([program = "", ...args]: readonly string[], failed: (why: string) => void): void {
  try {
    spawn(program, args, { stdio: "ignore", windowsHide: true })
      .on("error", ({ message }) => failed(message))
      .on("exit", (code, signal) => {
        if (code || CRASHES.has(signal)) failed(signal ?? `exit code ${code}`)
      })
      .unref()
  } catch (error) {
    failed(describeFailure(error).message)
  }
}
