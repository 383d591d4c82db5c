/** A profile, and the packed CLI that runs on it. It uses no shell, and no signal but a kill. */

import { type ChildProcess, spawn } from "node:child_process"
import { once } from "node:events"
import { setTimeout as pause } from "node:timers/promises"

import { tryOrNull } from "../../src/core/base/errors.ts"

/** Leaves time to answer a prompt of the keychain. */
const LIMIT_MS = 180_000
const LOOK_MS = 20

export type Json = Readonly<Record<string, unknown>>

export class CommandError extends Error {
  /** The CLI's error code. Null if it has printed none. */
  readonly code: string | null

  constructor(message: string, code: string | null) {
    super(message)
    this.code = code
  }
}

export class Device {
  readonly profile: string
  readonly #entry: string
  readonly #stop: AbortSignal
  readonly #commands: Command[] = []

  constructor(entry: string, profile: string, stop: AbortSignal) {
    this.profile = profile
    this.#entry = entry
    this.#stop = stop
  }

  start(args: readonly string[], input: string = ""): Command {
    // The user's own variables could name another login.
    const variables = Object.entries(process.env).filter(([name]) => !name.startsWith("QUORATE_"))
    // On a fast machine, the steps force more refreshes in a minute than quorate allows by default.
    const own = { QUORATE_PROFILE: this.profile, QUORATE_REFRESHES_PER_MINUTE: "100" }
    const env = { ...Object.fromEntries(variables), LC_ALL: "C", ...own }
    const limits = { signal: this.#stop, timeout: LIMIT_MS, killSignal: "SIGKILL" } as const
    const child = spawn(process.execPath, [this.#entry, ...args], { env, ...limits })
    child.stdin.on("error", () => {}).end(input)
    const command = new Command(args[0] ?? "", child)
    this.#commands.push(command)
    return command
  }

  /** @returns the command's result. @throws CommandError */
  async run(args: readonly string[], input?: string): Promise<Json> {
    return lastObjectIn(await this.start([...args, "--json"], input).succeeded())
  }

  async killAll(): Promise<void> {
    await Promise.all(this.#commands.map((command) => command.kill()))
  }
}

export class Command {
  readonly #name: string
  readonly #child: ChildProcess
  readonly #ended: Promise<unknown>
  #stdout = ""
  #stderr = ""

  constructor(name: string, child: ChildProcess) {
    this.#name = name
    this.#child = child
    child.stdout?.on("data", (data: Buffer) => (this.#stdout += data.toString()))
    child.stderr?.on("data", (data: Buffer) => (this.#stderr += data.toString()))
    this.#ended = once(child, "close").catch(() => {})
  }

  /** @returns its stdout. @throws CommandError, never with the stdout, which may have a token. */
  async succeeded(): Promise<string> {
    await this.#ended
    const { exitCode, killed } = this.#child
    if (exitCode === 0) return this.#stdout
    const { error } = lastObjectIn(this.#stdout)
    const { code = null, hint = "", message } = Object(error) as Readonly<Record<string, string>>
    const end = killed ? "interrupted, or no result in time" : `exit code ${exitCode}`
    const why = code === null ? `${end}. ${this.#stderr}` : `${code}: ${message}. ${hint ?? ""}`
    throw new CommandError(`quorate ${this.#name}: ${why}`, code)
  }

  /** Waits while the command runs. @throws if it ends before `find` has a result. */
  async until<T>(what: string, find: (stdout: string) => T | null | undefined | false): Promise<T> {
    for (let hasEnded = false; ;) {
      const found = find(this.#stdout)
      if (found != null && found !== false) return found
      if (hasEnded) break
      hasEnded = await Promise.race([this.#ended.then(() => true), pause(LOOK_MS, false)])
    }
    await this.succeeded()
    throw new Error(`quorate ${this.#name} has ended before ${what}`)
  }

  async kill(): Promise<void> {
    this.#child.kill("SIGKILL")
    await this.#ended
  }
}

function lastObjectIn(output: string): Json {
  return Object(tryOrNull(() => JSON.parse(output.trim().split("\n").at(-1) ?? ""))) as Json
}
