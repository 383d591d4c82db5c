/**
 * Runs the program of `quorate set notify` when the login needs a person. The profile's file
 * `notify` has the program with its first arguments, and `notified` the last occurrence.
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
  const found = folders
    .flatMap((folder) => [resolve(folder, name), resolve(folder, `${name}.exe`)])
    .find((path) => tryOrNull(() => (accessSync(path, constants.X_OK), statSync(path).isFile())))
  if (found !== undefined) return found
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
  let told: string | null = null
  const notify = (): void => {
    const status = session.status()
    const { needsUser, text, title } = describeStage(status)
    const occurrence = `${earlierClusters(profile)} ${occurrenceOf(status)}`
    if (!needsUser || occurrence === told || occurrence === textOf(record)) return
    const command = parseJson(textOf(join(profile, "notify")))
    if (!Array.isArray(command)) return
    told = occurrence
    tryOrNull(() => writeDurably(record, occurrence))
    start([...command.map(String), title, text], note)
  }
  const look = (): void => {
    if (!describeStage(session.status()).needsUser) {
      clearTimeout(timer)
      timer = undefined
    } else timer ??= setTimeout(() => ((timer = undefined), notify()), SETTLE_MS)
  }
  const unsubscribe = session.subscribe(({ type }) => type === "status" && look())
  look()
  return () => (unsubscribe(), clearTimeout(timer))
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
function start([program = "", ...args]: readonly string[], note: (text: string) => void): void {
  const failed = (why: string): void => note(`the command of \`quorate set notify\` failed: ${why}`)
  try {
    spawn(program, args, { stdio: "ignore", windowsHide: true })
      .on("error", ({ message }) => failed(message))
      .on("exit", (code) => code && failed(`exit code ${code}`))
      .unref()
  } catch (error) {
    failed(describeFailure(error).message)
  }
}
