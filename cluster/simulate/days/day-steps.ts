/** The steps of an ordinary day, such as "m0 logs in" and "two hours pass". */

import type { Device } from "../availability/device.ts"
import { HOUR_MS } from "../scenario/scenario.ts"
import { leaveAsleep, leaveRunning } from "./absences.ts"
import { meetBlip } from "./blips.ts"
import {
  askAroundSleep,
  changeNetwork,
  duringRefresh,
  meetFailure,
  needNewToken,
  needToken,
  waitForRecovery,
  waitThrough,
  work,
} from "./callers.ts"
import {
  ensureLogin,
  failToLogIn,
  logIn,
  logOut,
  remove,
  revokeDuring,
  takeOverIfSafe,
} from "./commands.ts"
import { killAtEachMoment, killBeforeCommit, quitAndStop } from "./exits.ts"
import { hostGuest } from "./guests.ts"
import { acceptRisk, followAdvice, handOver, loseReplaceable, travel } from "./offers.ts"
import type { OrdinaryDay, StorageSpeed } from "./ordinary-day.ts"
import { reinstall, restartAs } from "./installations.ts"
import {
  BAD_GATEWAY,
  CONFLICT,
  REFUSED_CONNECTION,
  REVOCATION_FAILURES,
  SERVER_FAILURES,
} from "./server-failures.ts"
import { bootBeforeNetwork, logInAfterDenial, setStorageSpeed } from "./storage-trouble.ts"

/** The device is switched on first. `other` is the next one of the household. */
type DeviceAct = (day: OrdinaryDay, device: Device, other: Device) => Promise<unknown>
type DeviceActs = Readonly<Record<string, DeviceAct>>
type Events = Readonly<Record<string, (day: OrdinaryDay) => unknown>>

const BASIC_ACTS: DeviceActs = {
  "needs a token": (day, device) => needToken(day, device),
  "ensures a login": ensureLogin,
  "follows the advice": followAdvice,
  "has its token rejected": (day, device) => needNewToken(day, device),
  "takes over if that is safe": (day, device) => takeOverIfSafe(day, device),
  "logs in": logIn,
  "logs out": (day, device) => logOut(day, device, false),
  "logs out and revokes": (day, device) => logOut(day, device, true),
  "logs out offline and shuts down": (day, device) =>
    day.around.offlineUntilShutdown(device, () => logOut(day, device, false)),
  "removes the other": remove,
  leaves: (day, device) => remove(day, device, device),
  "shuts down": (day, device) => day.around.shutDown(device),
  sleeps: (day, device) => day.around.sleep(device),
  "loses power with a new token": losePowerWithNewToken,
  "meets a 502": (day, device) => meetFailure(day, device, BAD_GATEWAY),
}

const FURTHER_ACTS: DeviceActs = {
  "declines a login": (day, device) => failToLogIn(day, device, "DECLINED"),
  "gets a login without a refresh token": (day, device) => failToLogIn(day, device, "LOGIN_FAILED"),
  restarts: (day, device) => restartAs(day, device, day.versions.of(device.name)),
  "is rolled back": (day, device) => restartAs(day, device, "first"),
  "needs a token at once": (day, device) => needNewToken(day, device, { failFast: true }),
  "needs a token for half an hour": (day, device) =>
    needToken(day, device, { minTtlMs: HOUR_MS / 2 }),
  "forces a refresh": (day, device) => needToken(day, device, { mode: "force" }),
  "waits through 15 s without the server": (day, device) => waitForServer(day, device, 15_000),
  "waits through 100 s without the server": (day, device) => waitForServer(day, device, 100_000),
  "waits through 40 s without the storage": async (day, device) => {
    await day.around.setStorage(false)
    await waitThrough(day, device, 40_000, () => void day.around.setStorage(true))
  },
  "waits for the recovery": waitForRecovery,
  "works for an hour": work,
  "wakes after two hours": async (day, device) => {
    await day.around.sleep(device)
    await day.home.runFor(2 * HOUR_MS)
    await day.around.switchOn(device)
  },
  "travels if it works alone": travel,
  "hands over to its successor": handOver,
  "loses a replaceable peer": loseReplaceable,
  "accepts the first risk": (day, device) => acceptRisk(day, device, 0),
  "accepts the last risk": (day, device) => acceptRisk(day, device, -1),
  "is updated with a scope": (day, device) => restartAs(day, device, "with a scope"),
  "is updated with another server": (day, device) => restartAs(day, device, "with another server"),
  "is reinstalled": reinstall,
  quits: (day, device) => day.around.quit(device),
  "is killed during a refresh": (day, device) =>
    duringRefresh(day, device, () => day.around.kill(device)),
}

const RARE_ACTS: DeviceActs = {
  "keeps a token file": async (day, device) => day.keepTokenFile(device),
  "comes home": (day, device) => day.around.move(device, "home"),
  "goes away": (day, device) => day.around.move(device, "away"),
  "loses power": (day, device) => day.around.losePower(device),
  "loses power before the response": (day, device) =>
    duringRefresh(day, device, () => day.around.losePowerNow(device)),
  "quits during a refresh": (day, device) =>
    duringRefresh(day, device, () => day.around.quitNow(device)),
  "confirms a safe takeover after the other lost power": (day, device, other) =>
    takeOverIfSafe(day, device, async () => {
      await day.around.switchOn(other)
      await losePowerWithNewToken(day, other)
    }),
}

/** Short stories, most with a rule of their own. */
const EPISODES: DeviceActs = {
  "asks before and after a sleep": askAroundSleep,
  "boots before its network is up": bootBeforeNetwork,
  "changes the network": changeNetwork,
  "logs in after a denial by the storage": logInAfterDenial,
  "quits and stops its committer": quitAndStop,
  "is killed at each moment of a refresh": killAtEachMoment,
  "is killed before it commits a token": (day, device) => killBeforeCommit(day, device, null),
  "is killed before it commits a 409": (day, device) => killBeforeCommit(day, device, CONFLICT),
  "invites and removes a read-only device": hostGuest,
}

const FAILED_REFRESHES: DeviceActs = {
  ...Object.fromEntries(
    SERVER_FAILURES.map((failure): [string, DeviceAct] => [
      `meets ${failure.name}`,
      (day, device) => meetFailure(day, device, failure),
    ]),
  ),
  "meets a single 502": (day, device) => meetBlip(day, device, 500),
  "meets 10 s of 502": (day, device) => meetBlip(day, device, 10_000),
  "meets a minute of 502": (day, device) => meetBlip(day, device, 60_000),
}

const FAILED_REVOCATIONS: DeviceActs = Object.fromEntries(
  REVOCATION_FAILURES.map((failure): [string, DeviceAct] => [
    `revokes and meets ${failure.name}`,
    (day, device) => revokeDuring(day, device, failure),
  ]),
)

const BASIC_EVENTS: Events = {
  "the storage is back": (day) => day.around.setStorage(true),
  "two hours pass": (day) => day.home.runFor(2 * HOUR_MS),
  "the provider ends the grant": (day) => day.provider.endGrant(),
  "the storage fails": (day) => day.around.setStorage(false),
}

const FURTHER_EVENTS: Events = {
  "five minutes pass": (day) => day.home.runFor(300_000),
  "half an hour passes": (day) => day.home.runFor(HOUR_MS / 2),
  "two months pass": (day) => leaveRunning(day, 61),
  "all sleep for three months": (day) => leaveAsleep(day, 91),
}

function losePowerWithNewToken(day: OrdinaryDay, device: Device): Promise<void> {
  return duringRefresh(day, device, () => day.around.losePowerAfterResponse(device))
}

function waitForServer(day: OrdinaryDay, device: Device, outageMs: number): Promise<void> {
  day.provider.fail(REFUSED_CONNECTION)
  return waitThrough(day, device, outageMs, () => day.provider.fail(null))
}

type Names<Kind extends string> = Readonly<Record<Kind, readonly string[]>>

/** What a device can do. A step puts its name in front. */
export const ACTS: Names<"basic" | "further" | "rare" | "episodes" | "refreshes" | "revocations"> =
  {
    basic: Object.keys(BASIC_ACTS),
    further: Object.keys(FURTHER_ACTS),
    rare: Object.keys(RARE_ACTS),
    episodes: Object.keys(EPISODES),
    refreshes: Object.keys(FAILED_REFRESHES),
    revocations: Object.keys(FAILED_REVOCATIONS),
  }

export const EVENTS: Names<"basic" | "further"> = {
  basic: Object.keys(BASIC_EVENTS),
  further: Object.keys(FURTHER_EVENTS),
}

const ALL_ACTS: DeviceActs = {
  ...BASIC_ACTS,
  ...FURTHER_ACTS,
  ...RARE_ACTS,
  ...EPISODES,
  ...FAILED_REFRESHES,
  ...FAILED_REVOCATIONS,
}
const ALL_EVENTS: Events = {
  ...BASIC_EVENTS,
  ...FURTHER_EVENTS,
  "the storage slows down": (day) => setStorageSpeed(day, "slow"),
}

/**
 * Nothing happens if the day is over, or if the step is for a device that the user has removed.
 *
 * @throws RangeError if there is no such step.
 */
export async function takeStep(day: OrdinaryDay, step: string): Promise<void> {
  if (day.isOver) return
  const { devices } = day.around
  const [, at, name = ""] = /^m(\d) (.*)/.exec(step) ?? []
  const [device, other] = [devices[Number(at)], devices[(Number(at) + 1) % devices.length]]
  const [event, act] = [ALL_EVENTS[step], ALL_ACTS[name]]
  day.note?.(`-- ${step}`)
  if (event !== undefined) await event(day)
  else if (act === undefined || device === undefined || other === undefined)
    throw new RangeError(`there is no step "${step}"`)
  else if (day.around.isMember(device)) {
    await day.around.switchOn(device)
    await act(day, device, other)
  }
  await day.pause()
}

/**
 * The running devices ask for a token as things are, and again when the storage is back and the
 * tokens have expired. Only then are the others switched on. No device moves.
 *
 * @param speed that of the storage once it is back.
 */
export async function endDay(day: OrdinaryDay, speed: StorageSpeed): Promise<void> {
  if (day.isOver) return
  const { around, home } = day
  const running = around.devices.filter(({ isOn }) => isOn)
  const inTurn = async (devices: Iterable<Device>): Promise<void> => {
    for (const device of devices) {
      await around.switchOn(device)
      await needToken(day, device)
      await day.pause()
    }
  }
  day.note?.("-- the day ends")
  for (const device of running) await needToken(day, device)
  await around.setStorage(true)
  setStorageSpeed(day, speed)
  await home.runFor(2 * HOUR_MS)
  await inTurn(new Set([...running, ...around.devices]))
  if (running.length === around.devices.length) return
  // A device that returns may release the lock, or harm the login of the others.
  await home.runFor(HOUR_MS)
  await inTurn(around.devices)
}
