/** What the steps of a sequence do. `sequences.ts` lists them. */

import { progress } from "../days/grades.ts"
import type { Computer } from "./computer.ts"
import { Violation } from "./judge.ts"
import { PAUSE_MS, type User } from "./user.ts"

const SLOW_CALL_MS = 3_000
const HOUR_MS = 3_600_000
/** How many old buttons one step presses. */
const OLD_BUTTONS = 3

/** @param named the computers that the step names, in that order. */
type Act = (user: User, named: readonly [Computer, Computer, Computer], step: string) => unknown

/** `X` stands for a computer, and `N` for a number. */
const ACTS: Readonly<Record<string, Act>> = {
  "X logs in as ada": (user, [one]) => user.logIn(one, "ada"),
  "X logs in as bob": (user, [one]) => user.logIn(one, "bob"),
  "X links X": (user, [inviter, joiner]) => user.link(inviter, joiner),
  "X links X and X is killed at write N": (user, [inviter, joiner, victim], step) =>
    withKill(user, victim, step, () => user.link(inviter, joiner)),
  "X signs out": (user, [one]) => user.signOut(one),
  "X signs out and is killed at write N": (user, [one], step) => killInSignOut(user, one, step),
  "X signs out during a login": (user, [one]) => signOutDuringLogin(user, one),
  "X logs out": (user, [one]) => logOut(user, one, false),
  "X logs out and revokes": (user, [one]) => logOut(user, one, true),
  "X removes X": (user, [one, other]) => remove(user, one, other),
  "X refreshes": (user, [one]) => user.refresh(one),
  "X sends a request": (user, [one]) => user.sendRequest(one),
  "X presses its first button": (user, [one]) => pressFirst(user, one),
  "X presses old buttons": (user, [one]) => pressOld(user, one),
  "X quits": (user, [one]) => user.quit(one),
  "X restarts": (user, [one]) => user.quit(one).then(() => one.open()),
  "X goes offline": ({ around }, [one]) => around.setOnline(one.machine, false),
  "X comes online": ({ around }, [one]) => around.setOnline(one.machine, true),
  "all meet": ({ around }) => around.move(true),
  "all part": ({ around }) => around.move(false),
  "the storage slows down": ({ around }) => (around.storageCallMs = SLOW_CALL_MS),
  "two hours pass": ({ around }) => around.runFor(2 * HOUR_MS),
  "the server revokes all": ({ around, judge }) => {
    judge.mayNeedLogin = true
    around.provider.revokeAll()
  },
}

/** @throws Violation; Error if there is no such step. */
export async function takeStep(user: User, step: string): Promise<void> {
  const act = ACTS[step.replaceAll(/m\d/g, "X").replace(/\d+/, "N")]
  const named = [...step.matchAll(/m(\d)/g)].map(([, at]) => user.computers[Number(at)])
  if (act === undefined || named.includes(undefined)) throw new Error(`"${step}" is no step`)
  await act(user, named as [Computer, Computer, Computer], step)
  await user.pause()
}

function logOut(user: User, computer: Computer, revoke: boolean): Promise<unknown> {
  user.judge.mayNeedLogin = true
  return user.call(computer, "logs out", (session) => session.logout({ revoke }))
}

async function remove(user: User, computer: Computer, { name }: Computer): Promise<void> {
  await computer.open()
  const [button] = computer.screen.devices.findLast((one) => one.name === name)?.actions ?? []
  if (button !== undefined) await user.press(computer, button)
}

async function pressFirst(user: User, computer: Computer): Promise<void> {
  await computer.open()
  const button = computer.screen.buttons.find(({ type }) => type !== "join")
  if (button !== undefined) await user.press(computer, button)
}

/** As in a second window that was never drawn again. */
async function pressOld(user: User, computer: Computer): Promise<void> {
  await computer.open()
  const other = user.computers.find((one) => one !== computer) as Computer
  for (const button of user.oldButtons(computer).slice(0, OLD_BUTTONS))
    await (button.type === "join"
      ? user.link(other, computer, button)
      : user.press(computer, button))
}

/** The kill comes when the storage has taken that write, from whichever computer. */
async function withKill<T>(
  user: User,
  victim: Computer,
  step: string,
  act: () => Promise<T>,
): Promise<T> {
  let left = Number(step.split(" ").at(-1))
  user.around.wrote = () => {
    left -= 1
    if (left === 0) victim.kill()
  }
  try {
    return await act()
  } finally {
    user.around.wrote = () => {}
  }
}

/** After the restart, the computer has signed out, has stayed, or asks. */
async function killInSignOut(user: User, computer: Computer, step: string): Promise<void> {
  if (await withKill(user, computer, step, () => user.signOut(computer))) return
  await computer.open()
  await user.around.runFor(PAUSE_MS)
  const { buttons, devices } = computer.screen
  const isListed = devices.some(({ self }) => self)
  if (computer.accessToken !== null && !isListed && buttons.length === 0)
    throw new Violation(progress(`rule 3: ${computer.name} has neither signed out nor stayed`))
}

/** The server has made the grant, and responds only after the sign-out. */
async function signOutDuringLogin(user: User, computer: Computer): Promise<void> {
  const { around } = user
  const signedOut = Promise.withResolvers<void>()
  let isWaiting = true
  await computer.open()
  around.provider.granted = () => ((isWaiting = false), signedOut.promise)
  void user.beginLogin(computer).then(() => (isWaiting = false))
  await around.runUntil(() => !isWaiting, 2 * PAUSE_MS)
  await user.signOut(computer)
  around.provider.granted = () => {}
  signedOut.resolve()
}
