/**
 * Cancels the logins in progress when this device's user logs out or signs out. The log can't
 * tell: a logout changes nothing in it before the first login, or after another logout.
 */

import { type QuorateError, refusedError } from "../../../core/base/errors.ts"
import type { Clock } from "../../../core/ports/clock.ts"
import type { CommandArgument, CommandName, LoginTokens } from "../../../core/ports/commands.ts"
import type { ClusterStatus, Coordinator, CurrentToken } from "../../../core/ports/coordinator.ts"

/** How often a login looks for a logout in another process, in ms. */
const POLL_MS = 100

/**
 * A logout applies to all devices, and the other commands only to this one. The last full device
 * signs out with a logout, but can't leave.
 */
const ENDINGS = ["logout", "sign-out", "leave"] as const
type Ending = (typeof ENDINGS)[number]

/** A value that all processes of a profile share. Neither call throws. */
export interface LogoutMark {
  /** Returns null if there is none, or it can't be read at the moment. */
  read(): string | null
  /** The new value begins with `prefix`. */
  change(prefix: string): void
}

export interface LogoutsParts {
  readonly clock: Clock
  readonly coordinator: Pick<Coordinator, "run" | "status" | "token">
  /** Absent without a profile. */
  readonly logoutMark?: LogoutMark | undefined
}

export class Logouts {
  readonly #parts: LogoutsParts
  readonly #open = new Set<(ending: Ending) => void>()
  #loginsBegun = 0

  constructor(parts: LogoutsParts) {
    this.#parts = parts
  }

  /** A repeated logout can share the first one's result only while this stays the same. */
  get loginsBegun(): number {
    return this.#loginsBegun
  }

  /** Returns the same coordinator, whose logouts first cancel the logins in progress. */
  watch(coordinator: Coordinator): Coordinator {
    return {
      ...coordinator,
      run: (command, argument) => {
        const ending = endingOf(command, argument)
        if (ending !== null) {
          this.#parts.logoutMark?.change(ending)
          for (const end of this.#open) end(ending)
        }
        return coordinator.run(command, argument)
      },
    }
  }

  /** Runs a login that begins now. */
  async during<T>(login: (watch: LogoutWatch) => Promise<T>): Promise<T> {
    const { clock, coordinator, logoutMark } = this.#parts
    this.#loginsBegun += 1
    const ended = new AbortController()
    const mark = logoutMark?.read()
    const endings = new Set<Ending>()
    const end = (ending: Ending): void => {
      endings.add(ending)
      ended.abort(loggedOut())
    }
    const hasLoggedOut = (): boolean => {
      const now = logoutMark?.read() ?? null
      // A value that is only half written counts as the mildest ending, until it is read again.
      if (now !== null && now !== mark) end(ENDINGS.find((one) => now.startsWith(one)) ?? "leave")
      return ended.signal.aborted
    }
    const poll = (): (() => void) =>
      clock.timer(clock.nowMs() + POLL_MS, () => {
        if (!hasLoggedOut()) cancel = poll()
      })
    let cancel = logoutMark && poll()
    const store: LogoutWatch["store"] = async ({ tokens }, save) => {
      if (hasLoggedOut()) throw loggedOut()
      const token = await save()
      if (!hasLoggedOut()) return token
      if (keepsLogin(coordinator.status(), endings)) return token
      // The logout may have overtaken these tokens on their way to the member.
      if (coordinator.token()?.accessToken === tokens.accessToken)
        await coordinator.run("logout", {})
      throw loggedOut()
    }
    this.#open.add(end)
    try {
      return await login({ hasLoggedOut, signal: ended.signal, store })
    } finally {
      this.#open.delete(end)
      cancel?.()
    }
  }
}

/** What one login knows of the logouts since it began. */
export interface LogoutWatch {
  /** A logout in another process aborts it a moment later, or when `hasLoggedOut` is called. */
  readonly signal: AbortSignal
  readonly hasLoggedOut: () => boolean
  /** Calls `save`. @throws QuorateError `DECLINED` after a logout, which then covers this login. */
  readonly store: (login: LoginTokens, save: () => Promise<CurrentToken>) => Promise<CurrentToken>
}

/** A `logout` also drops a login that the server has refused, or that moves to another program. */
function endingOf(command: CommandName, argument: unknown): Ending | null {
  if (command === "leave") return "leave"
  if (command === "sign-out")
    return (argument as CommandArgument<"sign-out">).refusesLast === true ? "leave" : "sign-out"
  if (command !== "logout") return command === "revoke" ? "logout" : null
  const { heir, refused } = argument as CommandArgument<"logout">
  return heir === undefined && refused !== true ? "logout" : null
}

/** True if a full device stays, from which a logout would take the login that it has just got. */
function keepsLogin({ cause, members }: ClusterStatus, endings: ReadonlySet<Ending>): boolean {
  if (cause === "removed" || endings.has("logout")) return false
  return !endings.has("sign-out") || members.some((one) => !one.self && one.capability === "full")
}

function loggedOut(): QuorateError {
  const message =
    "the login was cancelled, because the user logged out on this device after it began"
  return refusedError("DECLINED", message, "log in again if you want to be logged in")
}
