// `signOut()` in virtual time. `test/session/features/login/after-leaving.test.ts` has the login
// that follows it.

import { expect, test } from "vitest"

import { Scenario } from "../../cluster/simulate/scenario/scenario.ts"
import { describeError, describeStage } from "../../src/index.ts"
import { twoDevices } from "./standby-household.ts"

const SIGNED_OUT = { title: "Signed out", actions: [{ type: "login" }, { type: "join" }] }
const warning = expect.stringContaining("signs your other devices out")
/** The other devices still have the login. */
const HAS_LEFT = { title: "Signed out", actions: [{ type: "join" }, { type: "login", warning }] }

test.for(["full", "owner-only"] as const)(
  "a device that is %s signs out, and the other one keeps the login",
  async (capability) => {
    const { desk, home, laptop } = await twoDevices({ invited: [capability] })
    const { session } = laptop.application
    const titles = new Set()
    session.subscribe(() => titles.add(describeStage(session.status()).title))

    await home.finish(session.signOut())

    expect(session.status()).toMatchObject({ cause: "removed", hasLeft: true })
    expect(describeStage(session.status())).toMatchObject(HAS_LEFT)
    expect(await home.getToken(laptop).catch(describeError)).toMatchObject(HAS_LEFT)
    const unwarned = session.perform({ type: "login", label: "Log in" })
    await expect(home.finish(unwarned)).rejects.toMatchObject({ problem: "risk_changed" })
    expect(titles).not.toContain("This device was removed")
    expect(await home.getToken(desk)).toMatchObject({ epoch: 1 })
  },
)

test("the last full device logs out without a quorum, and ends the tokens of a reader", async () => {
  const { comeBack, desk, home, laptop, leave } = await twoDevices({ invited: ["owner-only"] })
  await leave(1_000)

  await home.finish(desk.application.session.signOut())

  expect(describeStage(desk.status())).toMatchObject({ title: "Signed out" })
  await comeBack()
  await expect(home.getToken(laptop)).rejects.toMatchObject({ code: "LOGIN_REQUIRED" })
})

test("once the other device has signed out, the last one logs out", async () => {
  const { desk, home, laptop } = await twoDevices()
  await home.finish(laptop.application.session.signOut())

  await home.finish(desk.application.session.signOut())

  expect(desk.status().cause).toBe("logged_out")
  // The other device may have logged in since.
  expect(describeStage(desk.status())).toMatchObject(HAS_LEFT)
})

test("a device that was left alone warns before a login, and offers to join", async () => {
  const { desk, home, laptop } = await twoDevices()
  const { session } = desk.application
  await home.finish(laptop.application.session.signOut())
  home.world.server.revoke(home.family)

  const error = await home.getToken(desk, { mode: "force" }).catch((failure: unknown) => failure)

  expect(describeError(error).actions).toMatchObject(HAS_LEFT.actions)
  expect(describeStage(session.status()).actions).toMatchObject(HAS_LEFT.actions)
  const ofOldError = session.perform({ type: "login", label: "Log in", unprompted: true })
  await expect(home.finish(ofOldError)).rejects.toMatchObject({ problem: "risk_changed" })
})

test("a device that never had another one logs in without a warning", async () => {
  const home = await Scenario.withDevices({ invited: [] })
  const { session } = home.device(0).application

  await home.finish(session.signOut())

  expect(describeStage(session.status())).toMatchObject(SIGNED_OUT)
  expect(describeStage(session.status()).actions[0]).not.toHaveProperty("warning")
})

test.for(["desk", "laptop"] as const)(
  "the %s stays signed in while the other is away, and is told to open it",
  async (name) => {
    const { comeBack, home, leave, ...devices } = await twoDevices()
    await leave(1_000)

    const error = await home.finish(devices[name].application.session.signOut().catch((e) => e))

    expect(describeError(error).action).toMatch(/^Open another device/)
    await comeBack()
    for (const device of home.devices)
      expect(await home.getToken(device)).toMatchObject({ epoch: 1 })
  },
)
