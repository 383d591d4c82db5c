/** The steps of an ordinary day, and a day that a seed draws from them. */

import { seededRandom } from "../../../src/core/base/random.ts"
import { nameOf } from "../story/hearing.ts"
import type { Counts } from "../story/tally.ts"
import { pick } from "../world/pick.ts"
import type { Device } from "../availability/device.ts"
import { HOUR_MS } from "../availability/household.ts"
import { type DayOptions, OrdinaryDay, PAUSE_MS } from "./ordinary-day.ts"

/** `other` is the next device of the household. */
type DeviceAct = (day: OrdinaryDay, device: Device, other: Device) => Promise<unknown>

/** Each of these first switches its device on. */
const ON_A_DEVICE: Readonly<Record<string, DeviceAct>> = {
  "needs a token": (day, device) => day.needToken(device),
  "has its token rejected": async (day, device) => {
    if ((await day.rejectToken(device)) !== null) await day.needToken(device)
  },
  "ensures a login": (day, device) => day.ensureLogin(device),
  "logs in": (day, device) => day.logIn(device),
  "logs out": (day, device) => day.logOut(device, false),
  "logs out and revokes": (day, device) => day.logOut(device, true),
  "logs out offline and quits": (day, device) =>
    day.around.offlineUntilItQuits(device, () => day.logOut(device, false)),
  "takes over if that is safe": (day, device) => day.takeOverIfSafe(device),
  "follows the advice": (day, device) => day.followAdvice(device),
  "removes the other": (day, device, other) => day.remove(device, other),
  leaves: (day, device) => day.leave(device),
  quits: (day, device) => day.around.quit(device),
  sleeps: (day, device) => day.around.sleep(device),
  "loses power with a new token": losePowerWithNewToken,
  "gets a 502 for a refresh": async (day, device) => {
    const { server } = day.home.world
    if ((await day.rejectToken(device)) === null) return
    server.setFaults({ outage: { status: 502 } })
    await day.needToken(device)
    server.setFaults({ outage: null })
  },
}

const ONLY_IN_SEEDS: Readonly<Record<string, DeviceAct>> = {
  "comes home": (day, device) => day.around.move(device, "home"),
  "goes away": (day, device) => day.around.move(device, "away"),
  "loses power": (day, device) => day.around.losePower(device),
  "loses power before the response": (day, device) =>
    day.duringRefresh(device, async () => day.around.losePowerNow(device)),
  "quits during a refresh": (day, device) =>
    day.duringRefresh(device, () => day.around.quitNow(device)),
  "confirms a safe takeover after the other lost power": (day, device, other) =>
    day.takeOverIfSafe(device, async () => {
      await day.around.switchOn(other)
      await losePowerWithNewToken(day, other)
    }),
}

const FOR_ALL: Readonly<Record<string, (day: OrdinaryDay) => unknown>> = {
  "two hours pass": (day) => day.home.runFor(2 * HOUR_MS),
  "the provider ends the grant": (day) => day.endGrant(),
  "the storage fails": (day) => day.around.setStorage(false),
  "the storage is back": (day) => day.around.setStorage(true),
}

function losePowerWithNewToken(day: OrdinaryDay, device: Device): Promise<void> {
  return day.duringRefresh(device, () => day.around.losePowerAfterResponse(device))
}

/** The steps of the short days, such as "m0 logs in" and "two hours pass". */
export const SHORT_DAY_STEPS: readonly string[] = [
  ...["m0", "m1"].flatMap((name) => Object.keys(ON_A_DEVICE).map((act) => `${name} ${act}`)),
  ...Object.keys(FOR_ALL),
]

/**
 * Nothing happens if the step is for a device that the user has removed.
 *
 * @throws RangeError if there is no such step.
 */
export async function takeStep(day: OrdinaryDay, step: string): Promise<void> {
  const { devices } = day.home
  const at = devices.findIndex(({ member }) => step.startsWith(`${nameOf(member)} `))
  const [device, other] = [devices[at], devices[(at + 1) % devices.length]]
  const name = step.slice(step.indexOf(" ") + 1)
  const [forAll, act] = [FOR_ALL[step], ON_A_DEVICE[name] ?? ONLY_IN_SEEDS[name]]
  if (forAll !== undefined) await forAll(day)
  else if (act === undefined || device === undefined || other === undefined)
    throw new RangeError(`there is no step "${step}"`)
  else if (day.around.isMember(device)) {
    await day.around.switchOn(device)
    await act(day, device, other)
  }
  await day.home.runFor(PAUSE_MS)
}

export interface Verdict {
  /** The broken rule, with the steps that led to it. Null if there is none. */
  readonly violation: string | null
  readonly counts: Readonly<Counts>
}

const STEPS_PER_SEED = 16
/** These get further chances, because little is owed while there is no login or no quorum. */
const REPAIRS = {
  onADevice: ["follows the advice", "follows the advice", "logs in", "comes home"],
  forAll: ["the storage is back"],
}
/** Little can follow these, so only one seed in this many has them. */
const PARTING = { steps: ["leaves", "removes the other"], every: 4 }

/** Draws the devices, the server's habits, the steps and the pauses between them. */
export async function liveSeededDay(seed: number): Promise<Verdict> {
  const random = seededRandom(seed)
  const either = (): boolean => random() < 0.5
  const options: DayOptions = {
    devices: pick(random, [2, 2, 3] as const),
    habits: { hasOneGrant: either(), revokesPrevious: either(), revokesFamily: either() },
    seed,
  }
  const mayPart = random() < 1 / PARTING.every
  const forAll = [...Object.keys(FOR_ALL), ...REPAIRS.forAll]
  const acts = [...Object.keys({ ...ON_A_DEVICE, ...ONLY_IN_SEEDS }), ...REPAIRS.onADevice].filter(
    (act) => mayPart || !PARTING.steps.includes(act),
  )
  const day = await OrdinaryDay.begin(options)
  const steps: string[] = []
  while (steps.length < STEPS_PER_SEED && day.violation === null) {
    const { member } = pick(random, day.home.devices)
    const step = random() < 0.2 ? pick(random, forAll) : `${nameOf(member)} ${pick(random, acts)}`
    steps.push(step)
    await takeStep(day, step)
    await day.home.runFor(pick(random, [0, 0, 300_000, HOUR_MS / 2]))
  }
  if (day.violation === null) await day.end()
  const setting = `${options.devices} devices, ${JSON.stringify(options.habits)}`
  const violation = day.violation && `${day.violation}, with ${setting}, after: ${steps.join(", ")}`
  return { violation, counts: day.counts }
}
