/**
 * One device of the demo: a process of the application, which can be crashed, closed and reopened.
 */

import { type ChildProcess, fork } from "node:child_process"
import { EventEmitter, on, once } from "node:events"
import { join } from "node:path"

import type { ProviderOptions } from "quorate"

import { visit } from "../../../../test/process/cli/person.ts"
import type { AccountState } from "../../account.ts"

export interface Settings {
  readonly name: string
  readonly profile: string
  readonly provider: ProviderOptions
  readonly api: string
  readonly position: { readonly x: number; readonly y: number }
}

export interface AppState extends Omit<AccountState, "running"> {
  /** The name of the task in progress. */
  readonly task: string | null
  /** The name of the device that brought the token. */
  readonly refreshedBy: string | null
}

export type FromApp = { readonly url: string } | { readonly state: AppState }

type Task = "login" | "invite" | "join"

export interface ToApp {
  readonly task: Task
  readonly value: string
}

/** Long enough to read that the application waits for the browser. */
const LOGIN_PAGE_MS = 1_000

export class Device extends EventEmitter<{ change: [AppState | null] }> {
  readonly name: string
  life: "running" | "closing" | "closed" | "crashed" = "closed"
  /** Null while the application isn't running. */
  state: AppState | null = null
  /** The number of the last token that the application had. */
  lastToken = 0
  readonly #settings: Settings
  #app: ChildProcess | null = null
  #hadLogin = false

  constructor(settings: Settings) {
    super()
    this.name = settings.name
    this.#settings = settings
  }

  /** True while the application starts for the first time, or waits for its first login. */
  get isNew(): boolean {
    const task = this.state?.task ?? "open"
    return this.life === "running" && task === "open" && !this.#hadLogin
  }

  open(): void {
    if (this.#app !== null) return
    const app = fork(join(import.meta.dirname, "../app.ts"), [JSON.stringify(this.#settings)])
    app.on("message", (message: FromApp) => {
      // The test server asks for no password, so the demo completes its page in place of a browser.
      if ("url" in message) setTimeout(() => void visit(message.url).catch(() => {}), LOGIN_PAGE_MS)
      else if (app === this.#app) this.#become(this.life, message.state)
    })
    app.on("exit", (code) => {
      this.#app = null
      this.#become(code === 0 ? "closed" : "crashed", null)
    })
    this.#app = app
    this.#become("running", null)
  }

  crash(): void {
    this.#app?.kill("SIGKILL")
  }

  /** Like the window's own close button. */
  async close(): Promise<void> {
    const app = this.#app
    if (app === null) return
    this.#become("closing", this.state)
    if (app.connected) app.disconnect()
    await once(app, "exit")
  }

  /**
   * Starts a task as its button does. @returns the state after it, or null if the application ends.
   */
  async run(task: Task, value = ""): Promise<AppState | null> {
    if (this.state?.task !== null) await this.until((state) => state.task === null)
    this.#app?.send({ task, value } satisfies ToApp, () => {})
    let hasBegun = false
    return this.until((state) => (hasBegun ||= state.task === task) && state.task === null)
  }

  /** @returns the next state for which this holds, or null if the application ends first. */
  async until(holds: (state: AppState) => boolean): Promise<AppState | null> {
    if (this.#app === null) return null
    for await (const [state] of on(this, "change") as AsyncIterable<[AppState | null]>)
      if (state === null || holds(state)) return state
    return null
  }

  #become(life: Device["life"], state: AppState | null): void {
    this.life = life
    this.state = state
    this.lastToken = state?.status?.generation ?? this.lastToken
    this.#hadLogin ||= this.lastToken > 0
    this.emit("change", state)
  }
}
