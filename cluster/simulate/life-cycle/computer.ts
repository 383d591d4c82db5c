/** A computer with an application like that of "A whole client", on a real profile. */

import { mkdirSync } from "node:fs"
import { join } from "node:path"

import type { StageAction } from "../../../src/core/status/actions.ts"
import type { DeviceDescription, StageDescription } from "../../../src/core/status/describe.ts"
import { describeDevices, describeError, describeStage, openSession } from "../../../src/index.ts"
import type { Session } from "../../../src/session/contracts/types.ts"
import { API, CLIENT_ID, ISSUER } from "./provider.ts"
import type { Surroundings } from "./surroundings.ts"
import { type Machine, SimulatedProcess } from "./system/process.ts"

export type Outcome<T = unknown> =
  | { readonly type: "done"; readonly value: T }
  | { readonly type: "failed"; readonly shown: StageDescription; readonly error: unknown }
  | { readonly type: "killed" }
  | { readonly type: "hangs" }

/** What the application's window shows. */
export interface Screen {
  readonly banner: StageDescription
  readonly devices: readonly DeviceDescription[]
  /** The buttons of the banner and of its advice. */
  readonly buttons: readonly StageAction[]
}

/** No call may keep the user waiting longer. */
export const PATIENCE_MS = 300_000

export class Computer {
  readonly name: string
  readonly machine: Machine
  readonly profile: string
  readonly #around: Surroundings
  #process: SimulatedProcess | null = null
  #session: Session | null = null
  #lastToken: string | null = null

  /** @param folder gets the computer's home. */
  constructor(around: Surroundings, folder: string) {
    const at = around.machines.length
    this.name = `m${at}`
    const home = join(folder, this.name)
    mkdirSync(home, { mode: 0o700 })
    this.machine = { host: `192.168.${at}.2`, home, isOnline: true, reconnected: new Set() }
    this.profile = join(home, "login")
    this.#around = around
    around.machines.push(this.machine)
  }

  get isOpen(): boolean {
    return this.#process?.isAlive === true
  }

  /** Starts the application, unless it runs. @throws the error of `openSession`. */
  async open(): Promise<void> {
    if (this.isOpen) return
    this.#process = new SimulatedProcess(this.machine, this.#around)
    const opened = await this.finish(
      this.#begin(() =>
        openSession({
          profile: this.profile,
          name: this.name,
          key: "file",
          provider: { issuer: ISSUER, clientId: CLIENT_ID },
          origins: [API],
          cluster: { witnessStorage: "git@git.example:ada/quorate.git", mdns: false },
        }),
      ),
    )
    if (opened.type !== "done") {
      const cause = opened.type === "failed" ? String(opened.error) : opened.type
      throw new Error(`${this.name} can't open its profile: ${cause}`)
    }
    this.#session = opened.value
    this.read((session) =>
      session.subscribe((event) => {
        if (event.type === "token") this.#lastToken = event.token?.accessToken ?? null
      }),
    )
  }

  kill(): void {
    this.#process?.kill()
  }

  /** Reads something of the running application. */
  read<T>(look: (session: Session) => T): T {
    const [process, session] = [this.#process, this.#session]
    if (process?.isAlive !== true || session === null) throw new Error(`${this.name} is closed`)
    return process.run(() => look(session))
  }

  get screen(): Screen {
    const status = this.read((session) => session.status())
    const banner = describeStage(status)
    const buttons = [...banner.actions, ...(banner.advice?.actions ?? [])]
    return { banner, devices: describeDevices(status), buttons }
  }

  /** From the events, because a call would count as a use of the token. */
  get accessToken(): string | null {
    return this.read((session) => session.status().expiresAt) === null ? null : this.#lastToken
  }

  /** Begins a call. The caller lets the time pass. */
  begin<T>(call: (session: Session) => Promise<T>): Promise<Outcome<T>> {
    return this.#begin(() => this.read(call))
  }

  #begin<T>(call: () => Promise<T>): Promise<Outcome<T>> {
    const process = this.#process as SimulatedProcess
    const ended = process
      .run(async () => call())
      .then(
        (value): Outcome<T> => ({ type: "done", value }),
        (error: unknown): Outcome<T> => ({ type: "failed", shown: describeError(error), error }),
      )
    return Promise.race([ended, process.ended.then(() => ({ type: "killed" }) as const)])
  }

  /** Lets the time pass until the call has ended. */
  async finish<T>(call: Promise<Outcome<T>>): Promise<Outcome<T>> {
    let outcome: Outcome<T> = { type: "hangs" }
    void call.then((ended) => (outcome = ended))
    await this.#around.runUntil(() => outcome.type !== "hangs", PATIENCE_MS)
    return outcome
  }

  /** Runs another program on this computer, which only reads files. */
  async inspect<T>(read: () => Promise<T>): Promise<T> {
    const process = new SimulatedProcess(this.machine, this.#around)
    let isDone = false
    const result = process.run(read).finally(() => (isDone = true))
    result.catch(() => {})
    await this.#around.runUntil(() => isDone, PATIENCE_MS)
    process.kill()
    return result
  }
}
