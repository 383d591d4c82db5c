/** Puts rule 8 (`status-judge.ts`) to the test: the user relies on what the status says. */

import type { StageAction } from "../../../src/core/status/actions.ts"
import { advise } from "../../../src/core/status/advice.ts"
import { whenAlone } from "../../../src/core/status/alone.ts"
import { describeStage } from "../../../src/core/status/describe.ts"
import type { Device } from "../availability/device.ts"
import { HOUR_MS, MINUTE_MS, type Scenario } from "../scenario/scenario.ts"
import { codeOf, needNewToken, needToken, works } from "./callers.ts"
import { logIn, TAKEOVER_MS } from "./commands.ts"
import { HOLDER_AWAY, NO_QUORUM } from "./excuses.ts"
import { progress } from "./grades.ts"
import { restartAs } from "./installations.ts"
import type { OrdinaryDay } from "./ordinary-day.ts"

/** Does what states no risk and no condition, until a token works. */
export async function followAdvice(day: OrdinaryDay, device: Device): Promise<void> {
  if ((await needToken(day, device)) !== null) return
  const before = day.judge.working()
  for (const take of safeSteps(day, device)) {
    day.count("advice taken")
    await take()
    await day.pause()
    if ((await needToken(day, device)) !== null) break
  }
  // The judge hears of a lost response only when its sender gives up.
  if (before !== null && !day.judge.neverArrived(before) && day.judge.working() === null)
    day.report(`rule 8: the advice on ${device.name} has cost the login, although ${before} worked`)
}

/** A button is quicker than another device, so the buttons come first. */
function safeSteps(day: OrdinaryDay, device: Device): readonly (() => Promise<unknown>)[] {
  const { around } = day
  const { status } = day.screenOf(device)
  const offers = describeStage(status).actions.filter(({ warning }) => warning === undefined)
  const openOthers = async (): Promise<void> => {
    for (const other of around.devices) await around.switchOn(other)
  }
  const steps: Readonly<Record<string, () => Promise<unknown>>> = {
    retry: () => retry(day, device),
    login: () => logIn(day, device),
    "fix-storage": () => around.setStorage(true),
    open: openOthers,
    "open-holder": openOthers,
  }
  if (status.cause === "app_outdated") return [() => restartAs(day, device, "with another server")]
  const inWords = advise(status).steps.filter(({ type }) => type !== "retry")
  return [...offers, ...inWords].flatMap(({ type }) => steps[type] ?? [])
}

/** "Try now" ends a backoff, unless the server has asked for it. */
async function retry(day: OrdinaryDay, device: Device): Promise<void> {
  day.calls.obstacles.retryRequested(device.name)
  await needToken(day, device, { mode: "force", failFast: true })
}

/**
 * The user confirms the first or the last action with a warning. If the warning comes true, they
 * take what is offered next. This must end the wait, unless only a login is left and the banner
 * says that the quorum is missing. Then the absent devices return.
 */
export async function acceptRisk(day: OrdinaryDay, device: Device, at: 0 | -1): Promise<void> {
  if ((await needToken(day, device)) !== null) return
  // Some actions are offered only after a long wait.
  if ((await needToken(day, device)) !== null) return
  // In a day, a removed device makes no ticket.
  const offers = (): readonly StageAction[] =>
    describeStage(day.screenOf(device).status).actions.filter(
      ({ type, warning }) => type !== "join" || warning !== undefined,
    )
  const excuses = day.excuses(device)
  const isBlocked =
    excuses.includes(HOLDER_AWAY) && !excuses.includes(NO_QUORUM) && day.judge.hasLogin(device.name)
  if (
    isBlocked &&
    day.calls.obstacles.seesAbandonedRefresh(device.name) &&
    !day.screenOf(device).banner.offers.includes("take-over")
  )
    day.report(progress(`rule 7: ${device.name} offers no takeover of an abandoned refresh`))
  const first = offers()
    .filter(({ type, warning }) => warning !== undefined && type !== "sign-out")
    .at(at)
  if (first === undefined) return
  day.count(`risks accepted for ${first.type}`)
  const { holder, inDoubtSince } = device.status()
  if (first.type === "take-over" && inDoubtSince !== null && holder !== device.member.id)
    day.count("in-doubt locks taken over")
  await day.endWith(async () => {
    const taken: string[] = []
    for (let next: StageAction | undefined = first; next && taken.length < 3; next = offers()[0]) {
      if (next.type === "login" && asksForQuorum(day, device)) return allReturn(day, device)
      const code = await day.home.finish(press(day, device, next)).then(() => "", codeOf)
      taken.push(`${next.type} ${code}`.trim())
      if (await getsToken(day, device)) return allReturn(day, device)
    }
    return progress(`rule 8: ${device.name} still has no token after ${taken.join(" and ")}`)
  })
}

/** True if there is no quorum, and the banner says so. */
function asksForQuorum(day: OrdinaryDay, device: Device): boolean {
  const { reason, steps } = advise(day.screenOf(device).status)
  const saysSo =
    reason === "no_quorum" || steps.some((one) => one.type === "log-in" && one.needsQuorum)
  return saysSo && day.excuses(device).includes(NO_QUORUM)
}

/**
 * Each device is used where it is, and then all meet. The checkers allow a reuse only where a
 * warning has come true. Unless the login has ended, `device` still gets tokens.
 */
async function allReturn(day: OrdinaryDay, device: Device): Promise<string | null> {
  const { around, home } = day
  day.note?.("-- all devices return")
  await home.runFor(MINUTE_MS)
  await around.setStorage(true)
  for (const other of around.devices.filter((one) => one !== device)) {
    await around.switchOn(other)
    await home.getToken(other).catch(codeOf)
    await home.runFor(TAKEOVER_MS)
  }
  for (const one of around.devices) one.place = "home"
  // The members of a recovered cluster get new IDs, which a partition wouldn't list.
  home.world.network.heal()
  await home.runFor(HOUR_MS)
  // Invariant 7 objects to a request for a login while a token works.
  if ((await getsToken(day, device)) || device.status().stage === "relogin") return null
  return progress(`rule 8: ${device.name} has no token after the return of the other devices`)
}

function press(
  { home, judge }: OrdinaryDay,
  device: Device,
  action: StageAction,
): Promise<unknown> {
  const { session } = device.application
  const { members = [], type } = action
  let login: Promise<unknown> | undefined
  const ended = async (): Promise<void> => {
    await login?.catch(codeOf)
  }
  home.userAuthorizes = () => {
    const minted = home.world.server.mint(home.nowMs)
    judge.loginRequested(device.name, minted.refreshToken)()
    if (type === "standby-login") void home.whileCreatingStandby(device, minted.family, ended)
    return minted
  }
  switch (type) {
    case "login":
    case "standby-login":
      login = session.login({ way: "device", progress: () => {}, standby: type !== "login" })
      return login
    case "take-over":
      return session.takeOver()
    case "recover":
      return recoverWhereTold(home, device)
    case "remove":
      return Promise.all(members.map((id) => session.removeMember(id)))
    case "retry":
      return session.getToken({ mode: "force", failFast: true })
    case "join":
    case "sign-out":
    case "vote":
      throw new Error(`${device.name} is set up, and is told to ${type}`)
  }
}

/** The result may name another device, on which the user then presses the same button. */
async function recoverWhereTold(home: Scenario, device: Device): Promise<void> {
  const { best, type } = await device.application.session.recover()
  const other = home.devices.find(({ isOn, member }) => isOn && member.id === best)
  if (type === "elsewhere") await other?.application.session.recover()
  // The simulated network knows members by their IDs, which change as each one rejoins.
  for (const afterMs of [1_000, 10_000, 20_000])
    home.world.scheduler.schedule(home.nowMs + afterMs, () => home.connect())
}

async function getsToken(day: OrdinaryDay, device: Device): Promise<boolean> {
  let rejected: string | undefined
  await day.pause()
  for (let calls = 0; calls < 3; calls += 1) {
    const token = await day.home
      .getToken(device, { rejected, timeoutMs: TAKEOVER_MS })
      .catch(codeOf)
    if (typeof token === "string") break
    if (works(day, token)) return true
    rejected = token.accessToken
  }
  await day.pause()
  return false
}

/** An idle device hears nothing, so only one that has just refreshed is held to its predictions. */
async function isInformed(day: OrdinaryDay, device: Device): Promise<boolean> {
  if ((await needNewToken(day, device)) === null) return false
  await day.pause()
  const { around } = day
  return day.excuses(device).length === 0 && around.devices.every((one) => around.isMember(one))
}

/** The user shuts the device down, and carries on where `ifClosed` says. */
export async function handOver(day: OrdinaryDay, device: Device): Promise<void> {
  if (!(await isInformed(day, device))) return
  const { around } = day
  const { successors = [] } = day.screenOf(device).status.ifClosed ?? {}
  const successor = around.devices.findLast(({ member }) => successors.includes(member.id))
  if (successor === undefined) {
    const isWrong = around.hasStorage && day.calls.isCalm(device.name)
    return day.report(isWrong ? progress(`rule 8: ${device.name} names no successor`) : null)
  }
  await around.shutDown(device)
  await around.switchOn(successor)
  await relyOn(day, successor, `is the successor of ${device.name}`)
}

/** The other device loses power, unless the status calls it irreplaceable. */
export async function loseReplaceable(
  day: OrdinaryDay,
  device: Device,
  other: Device,
): Promise<void> {
  if (!other.isOn || !(await isInformed(day, device))) return
  if (day.screenOf(device).status.irreplaceable?.includes(other.member.id) !== false) return
  await day.around.losePower(other)
  await relyOn(day, device, `could do without ${other.name}`)
}

/** The user takes the device away, if it says that it works alone. */
export async function travel(day: OrdinaryDay, device: Device): Promise<void> {
  if (!(await isInformed(day, device))) return
  if (!whenAlone(day.screenOf(device).status, {}).getsTokens) {
    const isWrong = day.around.hasStorage && day.calls.isCalm(device.name)
    return day.report(
      isWrong ? progress(`rule 8: ${device.name} denies that it works alone`) : null,
    )
  }
  await day.around.move(device, "away")
  await relyOn(day, device, "said that it works alone")
}

async function relyOn(day: OrdinaryDay, device: Device, prediction: string): Promise<void> {
  const { around, home } = day
  // Devices that are together may not have noticed that their storage has failed.
  if (home.world.storage !== null && !around.hasStorage) return
  if (day.excuses(device).some((excuse) => excuse !== NO_QUORUM)) return
  day.count("predictions tested")
  if ((await needNewToken(day, device)) === null)
    day.report(progress(`rule 8: ${device.name} ${prediction}, but gets no token`))
}
