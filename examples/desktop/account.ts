/**
 * All that a desktop application does with quorate. This file uses only the public API and no
 * toolkit: copy it, call `run` from your buttons, and draw each state that `changed` gets.
 */

import { describeError, openSession, type PerformOptions, type SessionOptions } from "quorate"
import type { ClusterStatus, OpenInvitation, Session, StageAction, StageDescription } from "quorate"

export interface AccountOptions extends Pick<PerformOptions, "openBrowser"> {
  readonly session: SessionOptions
  readonly changed: (state: AccountState) => void
}

/** One of the `actions` of a description, or a button of the application's own. */
export type Task = StageAction | "open" | "invite" | "sign-out"

/** Contains no token, and can be sent to another process. */
export interface AccountState {
  /** Null until the session is open. */
  readonly status: ClusterStatus | null
  readonly running: Task | null
  /** While it is open. Its ticket is a secret. If it `addsVote`, show `inviteWarning` beside it. */
  readonly invitation: Pick<OpenInvitation, "addsVote" | "ticket"> | null
  /** Why the last task failed. */
  readonly error: StageDescription | null
}

export class Account {
  state: AccountState = { status: null, running: null, invitation: null, error: null }
  session: Session | null = null
  readonly #options: AccountOptions
  #cancel = new AbortController()
  #opening: Promise<Session> | undefined

  constructor(options: AccountOptions) {
    this.#options = options
  }

  /** Runs one task at a time, and never rejects. `join` needs the `ticket`. */
  async run(task: Task, ticket?: string): Promise<void> {
    if (this.state.running !== null) return
    const { signal } = (this.#cancel = new AbortController())
    this.#update({ running: task, error: null })
    const error = await this.#perform(task, signal, ticket).then(() => null, describeError)
    this.#update({ running: null, invitation: null, error: error?.silent ? null : error })
  }

  /** Cancels the task in progress, or dismisses the error of the last one. */
  cancel(): void {
    this.#cancel.abort()
    this.#update({ error: null })
  }

  /** Call this before the application exits, so that the other devices can continue without it. */
  async close(): Promise<void> {
    this.#cancel.abort()
    await (await this.#opening?.catch(() => null))?.close()
  }

  async #perform(task: Task, signal: AbortSignal, ticket?: string): Promise<unknown> {
    const { openBrowser, session: options } = this.#options
    if (this.session === null) {
      const session = await (this.#opening = openSession({ ...options, signal }))
      this.session = session
      session.subscribe(() => this.#update({ status: session.status() }))
      return this.#update({ status: session.status() })
    }
    if (typeof task !== "string") return this.session.perform(task, { openBrowser, signal, ticket })
    if (task === "sign-out") return this.session.signOut()
    if (task !== "invite") return
    const invitation = await this.session.invite({ signal })
    this.#update({ invitation: { addsVote: invitation.addsVote, ticket: invitation.ticket } })
    return invitation.ended
  }

  #update(change: Partial<AccountState>): void {
    this.state = { ...this.state, ...change }
    this.#options.changed(this.state)
  }
}
