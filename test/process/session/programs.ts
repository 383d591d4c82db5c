/**
 * For tests: several processes that use the same profile, and the authorization server of that
 * profile.
 */

import { type ChildProcess, spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { createInterface } from "node:readline"
import { DatabaseSync } from "node:sqlite"

import { onTestFinished } from "vitest"

import { stateOfProcess } from "../../../cluster/processes.ts"
import { programOf } from "../../../cluster/programs.ts"
import type { FleetSessionOptions } from "../../../packages/fleet/src/types.ts"
import type { ProviderOptions } from "../../../src/io/wire/options/session.ts"
import type { ClusterStatus, GetTokenOptions, Token } from "../../../src/session/contracts/types.ts"
import type {
  AuthorizationServer,
  AuthorizationServerOptions,
} from "../../../cluster/authorization-server/start.ts"
import { startAtOwnPort } from "../../helpers/authorization-server.ts"
import type { Order } from "../../programs/embedder.ts"
import { removeFolder } from "../../helpers/folders.ts"

interface Failure {
  readonly code: string
  readonly message: string
  readonly hint: string | null
}

type Answer =
  | { readonly id: number; readonly value: unknown; readonly error?: undefined }
  | { readonly id: number; readonly error: Failure }

/** The error that a program reported instead of a response. */
export class ReportedError extends Error {
  readonly code: string
  readonly hint: string | null

  constructor(told: Failure) {
    super(told.message)
    this.code = told.code
    this.hint = told.hint
  }
}

export class Program {
  readonly process: ChildProcess
  readonly #exit: Promise<unknown>
  readonly #waiting = new Map<number, (answer: Answer) => void>()
  #ids = 0

  constructor([command = "", ...args]: readonly string[], environment: NodeJS.ProcessEnv = {}) {
    const env = { ...process.env, ...environment }
    this.process = spawn(command, args, { env, stdio: ["pipe", "pipe", "inherit"] })
    this.#exit = once(this.process, "exit")
    // A killed program cannot read its orders. That is no error of the test.
    this.process.stdin?.on("error", () => {})
    createInterface({ input: this.process.stdout! }).on("line", (line) => {
      const answer = JSON.parse(line) as Answer
      this.#waiting.get(answer.id)?.(answer)
    })
  }

  open(profile: string, provider?: ProviderOptions): Promise<null> {
    return this.#order({ type: "open", options: { key: "file", profile, provider } })
  }

  /** Opens a login that a fleet shares through a store. */
  openFleet(options: FleetSessionOptions): Promise<null> {
    return this.#order({ type: "open-fleet", options })
  }

  /** Opens a profile whose key is kept at the application's default place. */
  openWithItsKey(profile: string, provider: ProviderOptions): Promise<null> {
    return this.#order({ type: "open", options: { profile, provider } })
  }

  token(options: GetTokenOptions = {}): Promise<Token> {
    return this.#order({ type: "token", options })
  }

  status(): Promise<ClusterStatus> {
    return this.#order({ type: "status" })
  }

  generations(): Promise<readonly number[]> {
    return this.#order({ type: "generations" })
  }

  logout(): Promise<null> {
    return this.#order({ type: "logout" })
  }

  close(): Promise<null> {
    return this.#order({ type: "close" })
  }

  async login(server: AuthorizationServer): Promise<Token> {
    const minted = await server.mint()
    return this.#order({
      type: "login",
      accessToken: minted.access_token,
      refreshToken: minted.refresh_token,
      lifetimeSeconds: minted.expires_in,
    })
  }

  signal(name: "SIGSTOP" | "SIGTSTP" | "SIGCONT"): void {
    this.process.kill(name)
  }

  /** Kills the program with SIGKILL, and resolves when it has ended. */
  async kill(): Promise<void> {
    this.process.kill("SIGKILL")
    await this.#exit
  }

  #order<T>(order: Order): Promise<T> {
    const id = (this.#ids += 1)
    return new Promise((resolve, reject) => {
      this.#waiting.set(id, (answer) => {
        this.#waiting.delete(id)
        if (answer.error === undefined) resolve(answer.value as T)
        else reject(new ReportedError(answer.error))
      })
      this.process.stdin?.write(`${JSON.stringify({ id, order })}\n`)
    })
  }
}

/**
 * Starts a program that is killed after the test. @param within a command that runs the program in
 * its own place.
 */
export function program(within: readonly string[] = []): Program {
  return application([...within, process.execPath, programOf("test/programs/embedder.ts")])
}

/** Starts an executable that contains `test/programs/embedder.ts`. */
export function application(
  command: readonly string[],
  environment: NodeJS.ProcessEnv = {},
): Program {
  const started = new Program(command, environment)
  onTestFinished(() => started.kill())
  return started
}

export interface ServerAndProfile {
  readonly server: AuthorizationServer
  readonly profile: string
  readonly provider: ProviderOptions
}

/** Starts an authorization server and names a profile that does not exist yet. */
export async function startServer(
  options: AuthorizationServerOptions = {},
): Promise<ServerAndProfile> {
  const server = await startAtOwnPort(options)
  const directory = mkdtempSync(join(tmpdir(), "quorate-machine-"))
  onTestFinished(async () => {
    await server.close()
    await removeFolder(directory)
  })
  const provider = { issuer: server.issuer, clientId: server.clientId }
  return { server, profile: join(directory, "profile"), provider }
}

/**
 * Options of a server that does not answer a refresh until {@link letAnswer} is called. So the test
 * can take as long as it needs in between.
 */
export const HOLD_ANSWERS: AuthorizationServerOptions = { delayBeforeCommitMs: Infinity }

export function letAnswer({ knobs }: AuthorizationServer): void {
  knobs.delayBeforeCommitMs = 0
}

/** Starts a primary process that is logged in, and `count` IPC clients of it. */
export async function primaryAndIpcClients(
  { server, profile, provider }: ServerAndProfile,
  count: number,
  within: readonly string[] = [],
): Promise<{ readonly host: Program; readonly guests: readonly Program[] }> {
  const primary = program(within)
  await primary.open(profile, provider)
  await primary.login(server)
  const ipcClients = Array.from({ length: count }, () => program())
  await Promise.all(ipcClients.map((ipcClient) => ipcClient.open(profile)))
  return { host: primary, guests: ipcClients }
}

/**
 * Gives the program a process group of its own, as a shell does with its jobs. Otherwise the
 * terminal's stop signal would have no effect.
 */
export const AS_JOB: readonly string[] = ["perl", "-e", "setpgrp; exec @ARGV"]

/** The state of the process as the system reports it. `T` means stopped. */
export function stateOf({ process: { pid } }: Program): string {
  return stateOfProcess(pid)
}

/** How many processes have been the primary process of this profile so far. */
export function primariesSoFar(profile: string): number {
  const db = new DatabaseSync(join(profile, "state.db"), { readOnly: true })
  try {
    return Number(db.prepare("SELECT number FROM fence").get()?.["number"])
  } finally {
    db.close()
  }
}
