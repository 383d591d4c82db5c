// A sign-out without a quorum, in virtual time. `test/session/features/login/sign-out.test.ts` has
// what a sign-out leaves in the files.

import { expect, test } from "vitest"

import type { Device } from "../../cluster/simulate/availability/device.ts"
import { HOUR_MS, type Scenario } from "../../cluster/simulate/scenario/scenario.ts"
import { describeError, describeStage, type StageAction } from "../../src/index.ts"
import { twoDevices } from "./standby-household.ts"
import { Apart } from "./storage-household.ts"

async function refusal(home: Scenario, call: Promise<unknown>) {
  const error: unknown = await home.finish(call.then(() => null).catch((thrown) => thrown))
  return { error, button: describeError(error).actions[0] as StageAction }
}

const signOut = ({ application }: Device): Promise<void> => application.session.signOut()
const press = ({ application }: Device, action: StageAction): Promise<void> =>
  application.session.perform(action)

async function laptopOffline(): Promise<Apart> {
  const apart = await Apart.paired()
  await apart.open(apart.laptop)
  apart.storage.unreachableFrom.add(apart.laptop.member)
  return apart
}

test("offline, a sign-out fails early and changes nothing, and its button finishes it", async () => {
  const apart = await laptopOffline()
  const { desk, home, laptop } = apart
  const startMs = home.nowMs

  const { button, error } = await refusal(home, signOut(laptop))

  expect(home.nowMs - startMs).toBeLessThan(10_000)
  expect(error).toMatchObject({ code: "NO_QUORUM", problem: "unreachable" })
  expect(button).toMatchObject({ type: "sign-out", warning: expect.stringContaining("Remove it") })
  expect(button.risks).toBeUndefined()
  for (const copy of [structuredClone(error), JSON.parse(JSON.stringify(error))])
    expect(describeError(copy).actions).toEqual([button])
  expect(await apart.getsToken(laptop)).toBe(true)

  await home.finish(press(laptop, button))

  expect(describeStage(laptop.status()).title).toBe("Signed out")
  expect(await apart.visits(desk)).toEqual([true])
  await apart.open(desk)
  await home.finish(desk.application.session.removeMember(laptop.member.id))
  expect(await home.getToken(desk, { mode: "force" })).toMatchObject({ epoch: 1 })
})

test("the button leaves properly if the quorum is back", async () => {
  const apart = await laptopOffline()
  const { desk, home, laptop, storage } = apart
  const { button } = await refusal(home, signOut(laptop))
  storage.unreachableFrom.clear()

  await home.finish(press(laptop, button))

  await apart.visits(desk)
  await apart.open(desk)
  expect(desk.status().members.map(({ id }) => id)).not.toContain(laptop.member.id)
})

test.for([6_000, 12_000])("a storage that takes %d ms for a call is waited for", async (callMs) => {
  const apart = await Apart.paired()
  apart.storage.callMs = callMs
  await apart.on(apart.laptop)

  await apart.home.finish(signOut(apart.laptop))

  expect(apart.laptop.status().hasLeft).toBe(true)
})

test("the only voter is told that the others lose their quorum, whose way out has a warning", async () => {
  const { desk, home, laptop, leave } = await twoDevices()
  await leave(1_000)
  await home.getToken(desk, { mode: "force" })

  const { button, error } = await refusal(home, signOut(desk))
  await home.finish(press(desk, button))

  expect(error).toMatchObject({ code: "LAST_VOTER" })
  expect(button).toMatchObject({ risks: ["quorum"] })
  expect(button.warning).toContain("will lose their quorum")
  await home.runFor(2 * HOUR_MS)
  await expect(home.getToken(laptop)).rejects.toMatchObject({ statusCause: "no_quorum" })
  await home.runFor(60_000)
  const { actions } = describeStage(laptop.application.session.status())
  expect(actions.filter(({ type, warning }) => type !== "retry" && !warning)).toEqual([])
  expect(actions.find(({ type }) => type === "recover")?.warning).toContain("log in again")
  await home.recover(laptop, true)
  await home.login(laptop)
  expect(await home.getToken(laptop, { mode: "force" })).toMatchObject({ generation: 2 })
})

/** The laptop's refresh has reached the server, and its result doesn't reach the storage. */
async function refreshAndGoOffline(
  { home, laptop, storage }: Apart,
  waitMs = 5_000,
): Promise<void> {
  const { counts } = home.world.server
  const { refreshes } = counts
  storage.unreachableFrom.clear()
  laptop.application.session.getToken({ mode: "force" }).catch(() => {})
  await home.until("the server has refreshed", () => counts.refreshes > refreshes)
  storage.unreachableFrom.add(laptop.member)
  if (waitMs > 0) await home.runFor(waitMs)
}

test("a button whose risk has grown is refused, and the next one names the risk", async () => {
  const apart = await laptopOffline()
  const { desk, home, laptop } = apart
  const first = await refusal(home, signOut(laptop))
  await refreshAndGoOffline(apart)

  const { button, error } = await refusal(home, press(laptop, first.button))

  expect(error).toMatchObject({ code: "DECLINED", problem: "risk_changed" })
  expect(laptop.status().cause).not.toBe("removed")
  expect(button).toMatchObject({ type: "sign-out", risks: ["tokens"] })
  expect(button.warning).toContain("will lose the login")

  await home.finish(press(laptop, button))

  // The desk has only the spent token. Nothing that it offers sends that without a warning.
  await home.runFor(2 * HOUR_MS)
  await apart.open(desk)
  for (let hours = 0; hours < 3; hours += 1) {
    expect(await apart.getsToken(desk)).toBe(false)
    const { actions } = describeStage(desk.application.session.status())
    expect(actions.filter(({ type, warning }) => type !== "login" && !warning)).toEqual([])
    await home.runFor(HOUR_MS)
  }
  await home.login(desk)
  expect(await home.getToken(desk, { mode: "force" })).toMatchObject({ epoch: 2 })
  expect(apart.harm).toEqual([])
})

test.for([
  ["a pair that the log lacks", 5_000],
  ["a lost response", 0],
] as const)("the warning names %s after a restart too", async ([, waitMs]) => {
  const apart = await laptopOffline()
  const { home, laptop } = apart
  await refreshAndGoOffline(apart, waitMs)
  apart.off(laptop)
  await apart.on(laptop)

  expect((await refusal(home, signOut(laptop))).button).toMatchObject({ risks: ["tokens"] })
})

test("the warning names a late response whose revocation is pending", async () => {
  const apart = await laptopOffline()
  const { desk, home, laptop, storage } = apart
  await refreshAndGoOffline(apart)
  await apart.open(desk)
  await home.finish(desk.application.session.logout({ revoke: true }))
  apart.off(desk)
  storage.unreachableFrom.clear()
  laptop.application.session.getToken({ mode: "force" }).catch(() => {})
  await home.until("the laptop knows of the logout", () => laptop.status().cause === "logged_out")
  laptop.member.offline = true
  await home.runFor(60_000)

  const { button } = await refusal(home, signOut(laptop))

  expect(button).toMatchObject({ type: "sign-out", risks: ["revocation"] })
})

test("a button of an earlier login is refused, even if only its own attempt shows that", async () => {
  const apart = await laptopOffline()
  const { desk, home, laptop, storage } = apart
  const { button } = await refusal(home, signOut(laptop))
  await apart.open(desk)
  await home.login(desk)
  await home.runFor(15_000)
  storage.unreachableFrom.clear()
  apart.off(desk)
  // The laptop reads the new login, but can't write its removal.
  storage.losesSwaps = true

  for (const _ of ["during the attempt", "before it"])
    expect((await refusal(home, press(laptop, button))).error).toMatchObject({
      problem: "not_offered",
    })

  expect(laptop.status().cause).not.toBe("removed")
})

test("a device that the storage has shut out shows how to sign out", async () => {
  const apart = await Apart.paired()
  const { desk, home, laptop } = apart
  await apart.open(desk)
  await home.finish(desk.application.session.removeMember(laptop.member.id))
  await home.runFor(60_000)
  await apart.open(laptop)
  await refusal(home, signOut(laptop))
  await home.runFor(30_000)

  const banner = describeStage(laptop.application.session.status())

  expect(laptop.status().stage).toBe("ready")
  expect(banner).toMatchObject({ silent: false, needsUser: true })
  expect(banner.actions.map(({ type }) => type)).toEqual(["join", "sign-out"])
  await home.finish(press(laptop, banner.actions[1] as StageAction))
  expect(describeStage(laptop.status()).title).toBe("Signed out")
})

test("a sign-out that the storage has taken is finished after a restart", async () => {
  const apart = await Apart.paired()
  const { home, laptop, storage } = apart
  await apart.open(laptop)
  await home.getToken(laptop, { mode: "force" })
  await home.runFor(15_000)
  const { object } = storage
  signOut(laptop).catch(() => {})
  await home.until("the storage has the removal", () => storage.object !== object)
  apart.off(laptop)

  await apart.open(laptop)

  expect(laptop.status()).toMatchObject({ cause: "removed", hasLeft: true })
})

test("after a sign-out that was never committed, a removal isn't taken for it", async () => {
  const { desk, home, laptop } = await twoDevices()
  const hasAsked = (): boolean => (laptop.member.disk.durable().blobs.get("left")?.length ?? 0) > 0
  signOut(laptop).catch(() => {})
  await home.until("the laptop has asked to leave", hasAsked)
  desk.losePower()
  laptop.losePower()
  for (const device of [desk, laptop]) await home.finish(device.start())
  home.connect()
  await home.getToken(laptop, { mode: "force" })

  await home.finish(desk.application.session.removeMember(laptop.member.id))
  await home.until("the laptop knows", () => laptop.status().cause === "removed")

  expect(describeStage(laptop.status()).title).toBe("This device was removed")
})
