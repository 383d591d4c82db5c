/**
 * Controls a member's process from its parent: starts it, sends requests, and kills it. If the
 * process ends unexpectedly, everything that waits for it fails.
 */

import { type ChildProcess, spawn } from "node:child_process"
import { once } from "node:events"

import { programOf } from "../programs.ts"
import type { Answers, Command, Event, MemberReport } from "./protocol.ts"

const STDERR_CHARACTERS_MAX = 2_000
/** If a member doesn't close within this time, it is killed. */
const CLOSE_MS = 2_000

/** Windows has no signals that stop and continue a process. */
export const CAN_FREEZE: boolean = process.platform !== "win32"

/** The member rejected a request. */
export class RefusalError extends Error {
  readonly code: string

  constructor(code: string, message: string) {
    super(message)
    this.code = code
  }
}

export interface TokenSeen {
  readonly generation: number
  readonly here: boolean
  readonly at: number
}

export interface MemberOptions {
  readonly name: string
  readonly open: Extract<Command, { type: "open" }>
  /** Called when the member's state has changed. */
  readonly changed: (member: Member) => void
  /** Called when the process ended unexpectedly. */
  readonly died: (member: Member, how: string) => void
  /** Called with every message from the member. */
  readonly heard?: ((member: Member, event: Event) => void) | undefined
  /** Called with everything that the member writes to stderr. */
  readonly said?: ((text: string) => void) | undefined
  /**
   * If true, the member leads a process group, which can be killed as a whole.
   *
   * @defaultValue false
   */
  readonly ownGroup?: boolean | undefined
}

interface Waiting {
  readonly settle: (value: unknown) => void
  readonly fail: (error: Error) => void
}

/** A member. After it was killed, it can be started again with the same profile. */
export class Member {
  readonly name: string
  readonly #options: MemberOptions
  readonly #waiting = new Map<number, Waiting>()
  #process: ChildProcess | null = null
  #sequence = 0
  #endedByParent = false
  #stderr = ""
  #seen: MemberReport | null = null
  #token: TokenSeen | null = null

  constructor(options: MemberOptions) {
    this.name = options.name
    this.#options = options
  }

  /** Null while the process isn't running. */
  get pid(): number | null {
    return this.#process?.pid ?? null
  }

  /** True if the parent has ended the last process, or is about to. */
  get wasEnded(): boolean {
    return this.#endedByParent
  }

  /** The last state that the member reported. Null if it isn't running, or hasn't reported yet. */
  get seen(): MemberReport | null {
    return this.#seen
  }

  /** The newest token pair that the current process has seen committed. */
  get token(): TokenSeen | null {
    return this.#token
  }

  /**
   * Resolves when the session is open.
   *
   * @param ticket for the first start of a device that joins. It may arrive while the process
   *   starts.
   */
  async start(ticket?: Promise<string>): Promise<void> {
    const child = spawn(process.execPath, [programOf("cluster/member.ts")], {
      stdio: ["ignore", "ignore", "pipe", "ipc"],
      windowsHide: true,
      detached: this.#options.ownGroup ?? false,
    })
    this.#process = child
    this.#endedByParent = false
    this.#stderr = ""
    child.stderr?.setEncoding("utf8").on("data", (text: string) => {
      this.#stderr = (this.#stderr + text).slice(-STDERR_CHARACTERS_MAX)
      this.#options.said?.(text)
    })
    child.on("message", (event: Event) => this.#hear(event))
    child.on("error", (error) => this.#ended(child, String(error)))
    child.on("close", (code, signal) => this.#ended(child, signal ?? `exit code ${code}`))
    const { open } = this.#options
    await this.ask(ticket === undefined ? open : { ...open, ticket: await ticket })
  }

  /** @throws RefusalError with the code of the member's error; Error if the member ends first. */
  ask<K extends keyof Answers>(command: Extract<Command, { type: K }>): Promise<Answers[K]> {
    const child = this.#process
    if (child === null) return Promise.reject(new Error(`${this.name} is not running`))
    const id = (this.#sequence += 1)
    return new Promise((resolve, reject) => {
      // The type of a response follows from its command. `member.ts` makes sure of that.
      this.#waiting.set(id, { settle: (value) => resolve(value as Answers[K]), fail: reject })
      child.send({ id, command }, (error) => {
        if (error !== null) this.#take(id)?.fail(error)
      })
    })
  }

  /**
   * Sends SIGKILL, if wanted to the whole group that the member leads (`ownGroup`). Resolves when
   * the process has ended.
   */
  async kill(whom: "process" | "group" = "process"): Promise<void> {
    const child = this.#process
    if (child?.pid === undefined) return
    this.#endedByParent = true
    const closed = once(child, "close")
    if (whom === "group") killGroup(child.pid)
    child.kill("SIGKILL")
    await closed
  }

  /** Does nothing unless {@link CAN_FREEZE}. */
  signal(name: "SIGSTOP" | "SIGCONT"): void {
    if (CAN_FREEZE) this.#process?.kill(name)
  }

  /** Lets the member close its session. Kills it if that takes too long. */
  async close(): Promise<void> {
    if (this.#process === null) return
    this.#endedByParent = true
    const late = setTimeout(() => void this.kill(), CLOSE_MS)
    const closed = once(this.#process, "close")
    await this.ask({ type: "close" }).catch(() => undefined)
    await closed
    clearTimeout(late)
  }

  #hear(event: Event): void {
    this.#options.heard?.(this, event)
    switch (event.type) {
      case "seen":
        this.#seen = event.seen
        break
      case "token":
        this.#token = event
        break
      case "answer":
        this.#take(event.id)?.settle(event.value)
        break
      case "refusal":
        this.#take(event.id)?.fail(new RefusalError(event.code, `${this.name}: ${event.message}`))
        break
      default:
        return event satisfies never
    }
    this.#options.changed(this)
  }

  #take(id: number): Waiting | undefined {
    const waiting = this.#waiting.get(id)
    this.#waiting.delete(id)
    return waiting
  }

  #ended(child: ChildProcess, how: string): void {
    if (this.#process !== child) return
    this.#process = null
    this.#seen = null
    this.#token = null
    for (const id of this.#waiting.keys()) {
      this.#take(id)?.fail(new Error(`${this.name} ended (${how})`))
    }
    this.#options.changed(this)
    const last = this.#stderr.trim().split("\n").slice(-8).join("\n")
    if (!this.#endedByParent) this.#options.died(this, last === "" ? how : `${how}: ${last}`)
  }
}

function killGroup(leader: number): void {
  try {
    process.kill(-leader, "SIGKILL")
  } catch {
    // The process has just ended by itself.
  }
}
