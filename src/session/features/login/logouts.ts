/**
 * Ends the logins that are in progress when this device's user logs out or signs out. The log can't
 * tell: a logout changes nothing in it before the first login, or after another logout.
 */

import { type QuorateError, refusedError } from "../../../core/base/errors.ts"
import type { Clock } from "../../../core/ports/clock.ts"
import type { CommandArgument, CommandName, LoginTokens } from "../../../core/ports/commands.ts"
import type { Coordinator, CurrentToken } from "../../../core/ports/coordinator.ts"

/** How often a login looks for a logout in another process, in ms. */
const POLL_MS = 100

/** A value that all processes of a profile share. Neither call throws. */
export interface LogoutMark {
  read(): string | null
  change(): void
}

export interface LogoutsParts {
  readonly clock: Clock
  readonly coordinator: Pick<Coordinator, "run" | "token">
  /** Absent without a profile. */
  readonly logoutMark?: LogoutMark | undefined
}

export class Logouts {
  readonly #parts: LogoutsParts
  readonly #open = new Set<AbortController>()

  constructor(parts: LogoutsParts) {
    this.#parts = parts
  }

  /** Returns the same coordinator, whose logouts first end the logins in progress. */
  watch(coordinator: Coordinator): Coordinator {
    return {
      ...coordinator,
      run: (command, argument) => {
        if (isUsersLogout(command, argument)) {
          this.#parts.logoutMark?.change()
          for (const login of this.#open) login.abort(loggedOut())
        }
        return coordinator.run(command, argument)
      },
    }
  }

  /** Runs a login that begins now. */
  async during<T>(login: (watch: LogoutWatch) => Promise<T>): Promise<T> {
    const { clock, coordinator, logoutMark } = this.#parts
    const ended = new AbortController()
    const mark = logoutMark?.read()
    const hasLoggedOut = (): boolean => {
      if (logoutMark?.read() !== mark) ended.abort(loggedOut())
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
      // The logout may have overtaken these tokens on their way to the member.
      if (coordinator.token()?.accessToken === tokens.accessToken)
        await coordinator.run("logout", {})
      throw loggedOut()
    }
    this.#open.add(ended)
    try {
      return await login({ hasLoggedOut, signal: ended.signal, store })
    } finally {
      this.#open.delete(ended)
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

/** A login that the server has refused, or that moves to another program, is dropped by a `logout` too. */
function isUsersLogout(command: CommandName, argument: unknown): boolean {
  if (command !== "logout") return ["leave", "revoke", "sign-out"].includes(command)
  const { heir, refused } = argument as CommandArgument<"logout">
  return heir === undefined && refused !== true
}

function loggedOut(): QuorateError {
  const message =
    "the login was cancelled, because the user logged out on this device after it began"
  return refusedError("DECLINED", message, "log in again if you want to be logged in")
}
