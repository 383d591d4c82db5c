/**
 * How every sequence ends: the network is back, and the computers can't connect. The user does what
 * they show, until each refreshes the same login while the others are closed.
 */

import type { StageAction } from "../../../src/core/status/actions.ts"
import { stageTexts } from "../../../src/index.ts"
import { progress } from "../days/grades.ts"
import type { Computer } from "./computer.ts"
import { Violation } from "./judge.ts"
import type { User } from "./user.ts"

/** For each computer. */
const PRESSES_MAX = 4
/** How often the user only waits, because there is nothing to press. */
const WAITS_MAX = 2
const WAIT_MS = 180_000
/** The user stays this long at a computer that doesn't work, and then reads its window. */
const LOOK_MS = 20_000

/** What the user has found out by trying a computer. */
interface Trial {
  readonly computer: Computer
  /** Null if it can't refresh. */
  readonly grant: number | null
  readonly id: string | undefined
  /** The IDs in its list of devices. */
  readonly listed: readonly string[]
  /** Those of the window, or else those of the error. */
  readonly buttons: readonly StageAction[]
}

export async function linkAll(user: User): Promise<void> {
  const { around, computers } = user
  around.move(false)
  for (const { machine } of computers) around.setOnline(machine, true)
  const pressesMax = user.presses + PRESSES_MAX * computers.length
  for (let waits = 0; ;) {
    const trials: Trial[] = []
    for (const computer of computers) trials.push(await tryAlone(user, computer))
    // The login with the most devices stays.
    trials.sort((a, b) => b.listed.length - a.listed.length)
    const base = trials.find(({ grant }) => grant !== null)
    const others = trials.filter(({ grant }) => grant === null || grant !== base?.grant)
    if (others.length === 0) return
    const { presses } = user
    if (presses >= pressesMax || waits > WAITS_MAX) {
      const names = others.map(({ computer }) => computer.name).join(" and ")
      throw new Violation(progress(`rule 7: the user doesn't get ${names} to refresh alone`))
    }
    for (const computer of computers) await computer.open()
    if (base === undefined) await restoreLogin(user, others)
    else for (const other of others) await attach(user, base, other)
    if (user.presses === presses) waits += 1
    await user.pause(user.presses === presses ? WAIT_MS : undefined)
  }
}

async function tryAlone(user: User, computer: Computer): Promise<Trial> {
  for (const other of user.computers) if (other !== computer) await user.quit(other)
  const { grant, outcome } = await user.refresh(computer)
  if (grant === null) await user.pause(LOOK_MS)
  const { buttons, devices } = computer.screen
  const ofError = outcome.type === "failed" ? outcome.shown.actions : []
  return {
    computer,
    grant,
    id: devices.find(({ self }) => self)?.id,
    listed: devices.map(({ id }) => id),
    buttons: buttons.length > 0 ? buttons : ofError,
  }
}

/** No computer has a login to share, so the user presses the first button that needs no ticket. */
async function restoreLogin(user: User, trials: readonly Trial[]): Promise<void> {
  // An application that has just started doesn't offer its buttons yet.
  await user.around.runFor(LOOK_MS)
  for (const { buttons, computer } of trials) {
    const button = buttons.find(({ type }) => type !== "join")
    if (button === undefined) continue
    if (button.type === "login" && !user.judge.mayNeedLogin)
      throw new Violation("rule 7: the login is lost, although nothing has ended it")
    if ((await user.press(computer, button)).type === "done") return
  }
}

/** A computer that `base` lists may only need a button of its own. Any other is linked again. */
async function attach(user: User, base: Trial, { buttons, computer, id }: Trial): Promise<void> {
  const [button] = buttons
  if (id !== undefined && base.listed.includes(id) && button?.type !== "join") {
    if (button !== undefined) await user.press(computer, button)
    return
  }
  const outcome = await user.link(base.computer, computer)
  if (outcome.type !== "failed") return
  const signOut = outcome.shown.actions.find(({ type }) => type === "sign-out")
  if (signOut !== undefined) await user.press(computer, signOut)
  // This is the only text that advises a command instead of a button.
  else if (outcome.shown.action === stageTexts().actions.has_login) await user.signOut(computer)
  else return
  await user.link(base.computer, computer)
}
