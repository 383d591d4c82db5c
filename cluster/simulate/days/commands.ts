/** The commands that a user gives through the application. The judges watch each one. */

import { refusedError } from "../../../src/core/base/errors.ts"
import type { LoginOptions } from "../../../src/session/contracts/types.ts"
import type { Device } from "../availability/device.ts"
import { refreshTokenOf } from "../world/server.ts"
import { codeOf } from "./callers.ts"
import {
  type Command,
  COMMAND_MS,
  type Deadlines,
  ENDED,
  LOGGED_OUT,
  PROMPT_MS,
} from "./excuses.ts"
import { progress } from "./grades.ts"
import type { OrdinaryDay } from "./ordinary-day.ts"
import type { ServerFailure } from "./server-failures.ts"

/** How long a takeover gets to take effect. */
export const TAKEOVER_MS = 300_000
/** A failed revocation is repeated within this time. */
const REVOCATION_RETRY_MS = 120_000
/** A device that takes the refresh lock sends its request within this time. */
const LOCK_TO_REQUEST_MS = 1_000

interface Outcome<T> {
  readonly value?: T
  /** The code of the error. Null after a success. */
  readonly code: string | null
}

/** @param expected the errors that the story provokes. */
export async function give<T>(
  day: OrdinaryDay,
  device: Device,
  command: Command,
  run: () => Promise<T>,
  expected?: Deadlines,
): Promise<Outcome<T>> {
  const { calls, home, statuses } = day
  const judge = calls.commandGiven(device.name, command, expected)
  statuses.busy(device.name)
  let outcome: Outcome<T> | undefined
  const ended = run().then(
    (value) => (outcome = { value, code: null }),
    (error: unknown) => (outcome = { code: codeOf(error) }),
  )
  await home.finish(Promise.race([ended, wait(day, 2 * COMMAND_MS)]))
  outcome ??= { code: "no result" }
  day.note?.(`${command} on ${device.name}: ${outcome.code ?? "success"}`)
  day.count("commands")
  if (outcome.code !== null) day.count("excused commands")
  day.report(judge(outcome.code))
  return outcome
}

/** Unlike `runFor`, this doesn't drive the world, so it can be awaited inside a command. */
function wait({ home }: OrdinaryDay, ms: number): Promise<void> {
  return new Promise((end) => home.world.scheduler.schedule(home.nowMs + ms, end))
}

const LOGIN: LoginOptions = { way: "device", progress: () => {} }

export async function logIn(day: OrdinaryDay, device: Device): Promise<void> {
  const { session } = device.application
  const page = openLoginPage(day, device)
  const { value } = await give(day, device, "login", () => session.login(LOGIN))
  page.close()
  if (value !== undefined)
    day.report(day.calls.loggedIn(device.name, page.authorized, refreshTokenOf(value.accessToken)))
}

export async function ensureLogin(day: OrdinaryDay, device: Device): Promise<void> {
  const { application, name } = device
  const page = openLoginPage(day, device, () => day.report(day.statuses.asksForLogin(name)))
  const startMs = day.home.nowMs
  const { code } = await give(day, device, "ensureLogin", () =>
    application.session.ensureLogin(LOGIN),
  )
  page.close()
  if (code !== null) return
  const served = refreshTokenOf(application.coordinator.token()?.accessToken ?? "")
  if (page.authorized !== null) day.report(day.calls.loggedIn(name, page.authorized, served))
  else if (day.excuses(device).includes(LOGGED_OUT))
    day.report(`rule 5: ensureLogin succeeds on ${name}, which is logged out`)
  else if (day.judge.issued().has(served)) day.report(day.calls.usedLogin(name, served, startMs))
}

/** The login fails at the server. Whatever worked before is still owed afterwards. */
export async function failToLogIn(
  day: OrdinaryDay,
  device: Device,
  code: "DECLINED" | "LOGIN_FAILED",
): Promise<void> {
  day.home.userAuthorizes = () => {
    if (code === "DECLINED") throw refusedError(code, "the user has declined")
    return { accessToken: "without-a-refresh-token", refreshToken: "", family: 0 }
  }
  const run = (): Promise<unknown> => device.application.session.login(LOGIN)
  if ((await give(day, device, "login", run, { [code]: COMMAND_MS })).code === null)
    day.report(`rule 5: a login on ${device.name} succeeds without tokens`)
}

interface LoginPage {
  /** The refresh token that the server has issued. Null until the user has agreed. */
  authorized: string | null
  close: () => void
}

function openLoginPage(day: OrdinaryDay, { name }: Device, shown?: () => void): LoginPage {
  const { calls, home, judge } = day
  const { server } = home.world
  const page: LoginPage = { authorized: null, close: () => {} }
  home.userAuthorizes = (_, request) => {
    shown?.()
    if (server.habits.hasOneGrant) for (const token of judge.issued()) judge.revoked(token)
    const minted = server.mint(home.nowMs)
    day.count("logins")
    page.authorized = minted.refreshToken
    page.close = judge.loginRequested(name, minted.refreshToken)
    day.versions.authorized(name, minted.refreshToken, request)
    calls.update()
    calls.obstacles.authorized(name, minted.refreshToken)
    return minted
  }
  return page
}

/**
 * An application that starts in this very moment has no connection yet, and a logout awaits none.
 */
function mayMissToken({ around, calls }: OrdinaryDay, { name }: Device): boolean {
  return !around.hasStorage && calls.obstacles.startsNow(name)
}

export async function logOut(day: OrdinaryDay, device: Device, revoke: boolean): Promise<void> {
  const { application, name } = device
  const judgeSuccess = day.calls.logoutRequested(name, mayMissToken(day, device))
  const succeeded = day.judge.logoutRequested(name)
  const { value } = await give(day, device, "logout", () => application.session.logout({ revoke }))
  if (value === undefined) return
  succeeded()
  day.report(judgeSuccess(value.revoked))
}

/** The status reports an unconfirmed revocation until a retry has reached the server. */
export async function revokeDuring(
  day: OrdinaryDay,
  device: Device,
  failure: ServerFailure,
): Promise<void> {
  const isInformed = day.excuses(device).length === 0 && !mayMissToken(day, device)
  const newest = isInformed ? day.judge.working() : null
  await day.provider.failDuring(failure, () => logOut(day, device, true))
  if (newest === null) return
  const { server } = day.home.world
  const isPending = (): boolean => day.screenOf(device).status.unendedSince !== undefined
  await day.home.runFor(PROMPT_MS)
  if (server.isCurrent(newest) && !isPending())
    day.report(`rule 7: ${device.name} doesn't report that its revocation has failed`)
  await day.home.runFor(REVOCATION_RETRY_MS)
  if (server.isCurrent(newest) || isPending())
    day.report(progress(`rule 5: ${device.name} doesn't repeat a failed revocation`))
}

/** The user accepts no risk. `meanwhile` happens while the preview is on the screen. */
export async function takeOverIfSafe(
  day: OrdinaryDay,
  device: Device,
  meanwhile?: () => Promise<void>,
): Promise<void> {
  const { session } = device.application
  const isWell = day.excuses(device).length === 0
  const { value } = await give(day, device, "takeOver", () => session.takeOver({ preview: true }))
  if (isWell && value?.type === "hopeless")
    day.report(progress(`rule 5: ${device.name} calls a login that works hopeless`))
  if (value?.type !== "safe") return
  const previewMs = day.home.nowMs
  await meanwhile?.()
  day.count("safe takeovers")
  day.calls.takeoverConfirmed()
  // If the server has rejected the token since, there is a risk that the preview didn't show.
  const expected: Deadlines = {
    // The judge reads this when the command has ended, because the rejection may come during it.
    get HOLDS_TURN(): number {
      const hasNewRisk =
        day.provider.attemptAtMs >= previewMs && day.excuses(device).includes(ENDED)
      return hasNewRisk ? PROMPT_MS : -Infinity
    },
  }
  await give(day, device, "takeOver", () => session.takeOver(), expected)
  await day.home.runFor(TAKEOVER_MS)
}

/** `device` removes `other`, or leaves if that is itself. */
export async function remove(day: OrdinaryDay, device: Device, other: Device): Promise<void> {
  const { around, calls, home } = day
  const { session } = device.application
  const isLast = around.devices.filter((one) => around.isMember(one)).length === 1
  if (isLast || !around.isMember(other)) return
  // Without a quorum, the user can't choose a device whose admission this one has missed.
  const isListed = day.screenOf(device).status.members.some(({ id }) => id === other.member.id)
  if (!isListed && !around.hasQuorum(device)) return
  const startMs = home.nowMs
  const run = async (): Promise<unknown> => {
    around.dismiss(other)
    try {
      return await (other === device ? session.leave() : session.removeMember(other.member.id))
    } catch (error) {
      // `other` may have taken the refresh lock just now. Only its request shows that to the judge.
      if (codeOf(error) === "HOLDS_TURN") await wait(day, LOCK_TO_REQUEST_MS)
      throw error
    }
  }
  const command = other === device ? "leave" : "removeMember"
  const expected: Deadlines = {
    LAST_VOTER: command === "leave" && isLastVoter(day, device) ? PROMPT_MS : -Infinity,
    get HOLDS_TURN(): number {
      return calls.obstacles.wasSentBy(other.name, startMs) ? PROMPT_MS : -Infinity
    },
  }
  const { code } = await give(day, device, command, run, expected)
  if (code === null) calls.removed(other.name)
  // After `NO_QUORUM`, the command may still take effect.
  else if (code !== "NO_QUORUM") around.keep(other)
}

/** True if the others have left this device with the only vote, and it has no certain quorum. */
function isLastVoter({ around }: OrdinaryDay, device: Device): boolean {
  const { members } = device.status()
  const voters = members.filter(({ capability, role }) => capability === "full" && role === "voter")
  return !around.hasQuorum(device) && voters.every(({ self }) => self)
}
