/**
 * All that a desktop application does with quorate. This file uses only the public API and no
 * toolkit: copy it, call `run` from your buttons, and draw each state that `changed` gets.
 */

import {
  type ClusterStatus,
  describeError,
  openSession,
  type Session,
  type SessionOptions,
  type StageAction,
  type StageDescription,
} from "quorate"

export interface AccountOptions {
  readonly session: SessionOptions
  /** The URL that `callApi` requests with the access token. */
  readonly api: string
  readonly openBrowser: (url: string) => unknown
}

/** The actions of `describeStage`, and the application's own. `vote` needs a storage witness. */
export type Task = Exclude<StageAction["type"], "vote"> | "open" | "invite" | "logout"

export interface CallResult {
  readonly atMs: number
  /** The HTTP status, or why there was no response. */
  readonly outcome: number | StageDescription
}

/** Contains no token, and can be sent to another process. */
export interface AccountState {
  /** Null while no session is open. */
  readonly status: ClusterStatus | null
  /** The task in progress. */
  readonly task: Task | null
  /** The code of the open invitation. */
  readonly code: string | null
  /** Why the last task failed. */
  readonly error: StageDescription | null
  /** The last API call. */
  readonly call: CallResult | "waiting" | null
}

const CALL_TIMEOUT_MS = 8_000

export class Account {
  state: AccountState = { status: null, task: null, code: null, error: null, call: null }
  /** Null while no session is open. */
  session: Session | null = null
  readonly #options: AccountOptions
  readonly #changed: (state: AccountState) => void
  #cancel = new AbortController()
  #running: Promise<void> = Promise.resolve()

  constructor(options: AccountOptions, changed: (state: AccountState) => void) {
    this.#options = options
    this.#changed = changed
  }

  /** Runs one task at a time. `value` is the code for `join`, and the IDs for `remove`. */
  run(task: Task, value = ""): void {
    if (this.state.task !== null) return
    this.#cancel = new AbortController()
    this.#update({ task, error: null })
    this.#running = this.#perform(task, value, this.#cancel.signal)
      .then(() => this.state.error, describeError)
      .then((error) =>
        this.#update({ task: null, code: null, error: error?.silent ? null : error }),
      )
  }

  /** Cancels the task in progress, or dismisses the error of the last one. */
  cancel(): void {
    this.#cancel.abort()
    this.#update({ error: null })
  }

  async callApi(): Promise<void> {
    if (this.session === null || this.state.call === "waiting") return
    this.#update({ call: "waiting" })
    try {
      const signal = AbortSignal.timeout(CALL_TIMEOUT_MS)
      const response = await this.session.fetch(this.#options.api, { signal })
      void response.body?.cancel().catch(() => {})
      this.#update({ call: { atMs: Date.now(), outcome: response.status } })
    } catch (error) {
      this.#update({ call: { atMs: Date.now(), outcome: describeError(error) } })
    }
  }

  /** Call this before the application exits, so that the other devices can continue without it. */
  async close(): Promise<void> {
    this.#cancel.abort()
    // A session that is still opening has to be closed too. Other tasks end when it closes.
    if (this.session === null) await this.#running
    await this.session?.close()
  }

  async #perform(task: Task, value: string, signal: AbortSignal): Promise<unknown> {
    const { session } = this
    if (session === null) return this.#open({ signal })
    const { openBrowser } = this.#options
    switch (task) {
      case "open":
        return null
      case "login":
      case "standby-login":
        return session.login({ standby: task === "standby-login", openBrowser, signal })
      case "invite": {
        const invitation = await session.invite({ code: true, signal })
        this.#update({ code: invitation.code })
        return invitation.ended
      }
      case "join":
        this.session = null
        await session.close()
        // A failed join leaves the profile as it was.
        return this.#open({ ticket: value, signal }).catch(async (error: unknown) => {
          await this.#open({})
          throw error
        })
      case "remove":
        for (const id of value.split(" ")) await session.removeMember(id)
        return null
      case "logout":
        return session.logout({ revoke: true })
      case "take-over":
        return session.takeOver()
      case "recover":
        return this.#recover(session)
      case "retry":
        return session.getToken({ mode: "force", failFast: true, signal })
    }
  }

  /** Only the device with the newest data may recover the cluster. */
  async #recover(session: Session): Promise<void> {
    const { best, type } = await session.recover()
    if (type !== "elsewhere") return
    const name = session.status().members.find(({ id }) => id === best)?.name ?? "another device"
    const text = `Recover on ${name} instead, because it has newer data.`
    const title = "Nothing was changed"
    this.#update({
      error: {
        silent: false,
        needsUser: false,
        title,
        text,
        detail: null,
        action: text,
        actions: [],
      },
    })
  }

  async #open(more: Pick<SessionOptions, "signal" | "ticket">): Promise<void> {
    this.#update({ status: null, call: null })
    const session = await openSession({ ...this.#options.session, ...more })
    this.session = session
    session.subscribe((event) => {
      if (event.type === "status" && session === this.session)
        this.#update({ status: event.status })
    })
    this.#update({ status: session.status() })
  }

  #update(change: Partial<AccountState>): void {
    this.state = { ...this.state, ...change }
    this.#changed(this.state)
  }
}
