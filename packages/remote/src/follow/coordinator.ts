/**
 * The token source of a program that uses the login of another tool. It reads the access token that
 * the tool has saved, and waits until the tool saves a newer one.
 *
 * It never refreshes. The refresh token belongs to the tool. If it were used here too, most servers
 * would revoke both logins (docs/concepts/replay-policies.md).
 */

import { Announcer } from "#base/announcer"
import { INITIAL_CLUSTER_STATUS } from "#internal/io/wire/status-fields"
import type { Clock } from "#internal/core/ports/clock"
import {
  type ClusterStatus,
  type CoordinatorEvent,
  type CurrentToken,
  loginFactsForStatus,
  type TokenSource,
} from "#internal/core/ports/coordinator"
import type { BorrowedToken } from "./token.ts"
import { isValid } from "#internal/member/remote/ipc-client"

/**
 * Null if there is no login. "unreadable" if the file can't be read now. "elsewhere" if its tokens
 * are in another part of the file.
 */
export type ToolToken = BorrowedToken | "unreadable" | "elsewhere" | null

export interface FollowerOptions {
  readonly clock: Clock
  /** Reads what the tool has saved. */
  readonly read: () => ToolToken
  /** Calls back when the file may have changed. Returns null if the system can't watch it. */
  readonly watch: (changed: () => void) => (() => void) | null
}

/** The file is read this often while a caller waits, in ms, because a watch may miss a change. */
const READ_EVERY_MS = 1_000
/** A caller counts as waiting for this long, in ms. By default it waits 30 s, and asks again. */
const WANTED_MS = 60_000

const CAUSES_WITHOUT_TOKEN = {
  unreadable: "tool_unreadable",
  elsewhere: "tool_token_elsewhere",
} as const

export class OtherToolCoordinator extends Announcer<CoordinatorEvent> implements TokenSource {
  readonly #options: FollowerOptions
  #token: CurrentToken | null = null
  #subject: string | null = null
  /** Why there is no token, if there is none. */
  #causeWithoutToken: "no_credentials" | "tool_unreadable" | "tool_token_elsewhere" =
    "no_credentials"
  /** The version of the newest token so far. The next token gets the version after it. */
  #version = { epoch: 0, generation: 0 }
  #sinceMs: number
  #announcedStage: string | null = null
  #wantedUntilMs = -Infinity
  #unwatch: (() => void) | null = null
  #cancelNextRead: () => void = () => {}
  #cancelExpiry: () => void = () => {}
  #closed = false

  constructor(options: FollowerOptions) {
    super()
    this.#options = options
    this.#sinceMs = options.clock.wallMs()
  }

  get clock(): Clock {
    return this.#options.clock
  }

  start(): Promise<void> {
    this.#readToken()
    return Promise.resolve()
  }

  token(): CurrentToken | null {
    // Without a login no caller waits, so the file would not be read again if the watch missed a
    // change.
    if (this.#token === null) this.#readToken()
    return this.#token
  }

  demand(): void {
    const { clock } = this.#options
    this.#wantedUntilMs = clock.nowMs() + WANTED_MS
    this.#readToken()
  }

  used(): void {}

  /** A watch may miss a change while the machine sleeps. */
  resume(): void {
    this.#readToken()
  }

  status(): ClusterStatus {
    const commonFields = {
      ...INITIAL_CLUSTER_STATUS,
      ...this.#version,
      ...loginFactsForStatus(this.#token),
      since: this.#sinceMs,
      quorum: true,
    }
    const expiresAtMs = this.#token?.expiresAtMs ?? null
    if (this.#token === null) {
      return {
        ...commonFields,
        stage: "relogin",
        cause: this.#causeWithoutToken,
        expiresAt: expiresAtMs,
      }
    }
    if (isValid(this.#token, this.#options.clock)) {
      return { ...commonFields, stage: "ready", cause: null, expiresAt: expiresAtMs }
    }
    return { ...commonFields, stage: "connecting", cause: "tool_away", expiresAt: expiresAtMs }
  }

  close(): Promise<void> {
    this.#closed = true
    this.#unwatch?.()
    this.#cancelNextRead()
    this.#cancelExpiry()
    return Promise.resolve()
  }

  #readToken(): void {
    if (this.#closed) return
    const { clock, read, watch } = this.#options
    this.#unwatch ??= watch(() => this.#readToken())
    const saved = read()
    const token = typeof saved === "string" ? null : saved
    this.#causeWithoutToken =
      typeof saved === "string" ? CAUSES_WITHOUT_TOKEN[saved] : "no_credentials"
    // An unreadable file is usually half written. The known token is used until it expires.
    if (saved !== "unreadable" && token?.accessToken !== this.#token?.accessToken)
      this.#tokenChanged(token)
    this.#announceStage()
    this.#cancelNextRead()
    if (clock.nowMs() >= this.#wantedUntilMs) return
    this.#cancelNextRead = clock.timer(clock.nowMs() + READ_EVERY_MS, () => this.#readToken())
  }

  #tokenChanged(saved: BorrowedToken | null): void {
    const { clock } = this.#options
    this.#cancelExpiry()
    this.#wantedUntilMs = -Infinity
    if (saved === null) {
      this.#token = null
    } else {
      const { epoch, generation } = this.#version
      const { subject, ...token } = saved
      const isLogin = this.#token === null || isOtherAccount(subject, this.#subject)
      this.#subject = subject
      this.#version = isLogin
        ? { epoch: epoch + 1, generation: 1 }
        : { epoch, generation: generation + 1 }
      const leftMs = saved.expiresAtMs - clock.wallMs()
      const endsAtUptimeMs = clock.uptimeMs() + leftMs
      this.#token = {
        ...token,
        ...this.#version,
        ...(subject !== null && { subject }),
        endsAtUptimeMs,
        scope: null,
        refreshedHere: false,
      }
      if (leftMs > 0) {
        this.#cancelExpiry = clock.timer(clock.nowMs() + leftMs, () => this.#readToken())
      }
    }
    this.emit({ type: "token", token: this.#token })
  }

  #announceStage(): void {
    const { stage } = this.status()
    if (stage === this.#announcedStage) return
    if (this.#announcedStage !== null) this.#sinceMs = this.#options.clock.wallMs()
    this.#announcedStage = stage
    this.emit({ type: "status", status: this.status() })
  }
}

/** The tool has logged in with another account. An application has to notice that. */
function isOtherAccount(subject: string | null, before: string | null): boolean {
  return subject !== null && before !== null && subject !== before
}
