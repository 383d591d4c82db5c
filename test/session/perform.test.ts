// Every action is performed in a state that offers it, and once more after that state has passed.
// The states that take minutes to arise are simulated.
// @module-tag long

import { describe, expect, test } from "vitest"

import type { Device } from "../../cluster/simulate/availability/device.ts"
import { HOUR_MS, Scenario } from "../../cluster/simulate/scenario/scenario.ts"
import { throwUnlessStillOffered } from "../../src/core/status/still-offered.ts"
import {
  type ClusterStatus,
  describeDevices,
  describeError,
  describeStage,
  type PerformOptions,
  type Session,
  type StageAction,
  stageTexts,
} from "../../src/index.ts"
import { startBucket } from "../helpers/bucket.ts"
import { visit } from "../process/cli/person.ts"
import { Apart } from "../simulations/storage-household.ts"
import { twoDevices } from "./features/standby/devices.ts"
import { directory, loggedIn, open, server } from "./profiles.ts"

const MINUTE_MS = 60_000
const cluster = { listen: ["127.0.0.1:0"] }
const IN_BROWSER: PerformOptions = { way: "browser", openBrowser: (url) => void visit(url) }
const NOT_OFFERED = { code: "DECLINED", problem: "not_offered" }

/** The button as a renderer process sends it back. */
function button(status: ClusterStatus, type: StageAction["type"]): StageAction {
  const { actions, advice } = describeStage(status)
  const found = [
    actions,
    advice?.actions ?? [],
    ...describeDevices(status).map((one) => one.actions),
  ]
    .flat()
    .find((one) => one.type === type)
  if (found === undefined) throw new Error(`${type} isn't offered: ${status.stage} ${status.cause}`)
  return JSON.parse(JSON.stringify(found))
}

interface Scene {
  readonly session: Session
  readonly options?: PerformOptions
  /** Lets virtual time pass. */
  readonly finish?: <T>(work: Promise<T>) => Promise<T>
  readonly hasWorked: () => Promise<boolean> | boolean
}

function simulated(home: Scenario, device: Device): Scene {
  return {
    session: device.application.session,
    finish: (work) => home.finish(work),
    async hasWorked() {
      await home.getToken(device)
      await home.runFor(5_000)
      return home.world.server.counts.revoked === 0
    },
  }
}

async function newDevice() {
  const as = await server()
  const provider = { issuer: as.issuer, clientId: as.clientId }
  return { as, session: await open({ profile: directory(), provider, cluster }) }
}

/** A third device beside a storage witness. It runs in another process than the session. */
async function thirdDevice(hasAccess: boolean) {
  const { url } = await startBucket()
  const witnessKeys = { accessKeyId: "key", secretAccessKey: "secret" }
  const withStorage = { ...cluster, witnessKeys, witnessStorage: url }
  const { session: first } = await loggedIn(await server(), { cluster: withStorage })
  const profile = directory()
  for (const options of [
    { profile: directory(), cluster: withStorage },
    { profile, cluster: hasAccess ? withStorage : cluster },
  ]) {
    const invitation = await first.invite()
    await open({ ...options, ticket: invitation.ticket })
    await invitation.completed()
  }
  const session = await open({ profile, cluster: { witnessKeys } })
  await expect.poll(() => describeStage(session.status()).advice?.code).toBe("stay-near")
  const hasWorked = () => session.status().members.some((one) => one.self && one.role === "voter")
  return { session, hasWorked, url }
}

/** The laptop's refresh got a 503, and it went off before it could resend. */
async function holderGone(): Promise<Apart> {
  const apart = await Apart.paired()
  const { desk, home, laptop } = apart
  await home.runFor(2 * HOUR_MS)
  await apart.open(laptop)
  home.world.server.setFaults({ outage: { status: 503 } })
  await apart.getsToken(laptop, 10_000)
  await home.runFor(25_000)
  home.world.server.setFaults({ outage: null })
  apart.off(laptop)
  await apart.open(desk)
  await apart.getsToken(desk, 10_000)
  await home.runFor(10 * MINUTE_MS)
  return apart
}

/** `test/simulations/sign-out.test.ts` has the remaining type. */
type Remedy = Exclude<StageAction["type"], "sign-out">

const SCENES: Readonly<Record<Remedy, () => Promise<Scene>>> = {
  async login() {
    const { session } = await newDevice()
    return { session, options: IN_BROWSER, hasWorked: () => session.status().stage === "ready" }
  },
  async join() {
    const { as, session } = await newDevice()
    const { ticket } = await (await loggedIn(as, { cluster })).session.invite()
    const hasWorked = async () => (await session.getToken(), session.status().members.length === 2)
    return { session, options: { ticket }, hasWorked }
  },
  async "standby-login"() {
    const { session } = (await twoDevices()).laptop
    return { session, options: IN_BROWSER, hasWorked: () => session.status().standby === "ready" }
  },
  async remove() {
    const { session } = (await twoDevices()).desk
    return { session, hasWorked: () => session.status().members.length === 1 }
  },
  vote: () => thirdDevice(true),
  async retry() {
    const home = await Scenario.withDevices({ invited: [] })
    const device = home.device(0)
    home.world.setRoute({ refused: 1 })
    await home.runFor(2 * HOUR_MS)
    await home.getToken(device).catch(() => {})
    home.world.setRoute({ refused: 0 })
    return simulated(home, device)
  },
  async "take-over"() {
    const { desk, home } = await holderGone()
    return simulated(home, desk)
  },
  async recover() {
    const home = await Scenario.withDevices({ invited: ["full"] })
    const [desk, laptop] = [home.device(0), home.device(1)]
    desk.losePower()
    home.connect()
    await home.runFor(2 * HOUR_MS)
    await home.getToken(laptop, { timeoutMs: MINUTE_MS }).catch(() => {})
    return simulated(home, laptop)
  },
}

test.for(Object.keys(SCENES) as Remedy[])(
  "%s works while it is offered, and does nothing afterwards",
  async (type) => {
    const { finish = (work) => work, hasWorked, options, session } = await SCENES[type]()
    const action = button(session.status(), type)

    await finish(session.perform(action, options))
    expect(await hasWorked()).toBe(true)

    const { epoch, generation } = session.status()
    await expect(finish(session.perform(action, options))).rejects.toMatchObject(NOT_OFFERED)
    expect(session.status()).toMatchObject({ epoch, generation })
  },
)

test("a vote asks for the URL that this device lacks, and no action contains it", async () => {
  const { hasWorked, session, url } = await thirdDevice(false)
  const action = button(session.status(), "vote")
  expect(action.needsUrl).toBe(true)
  expect(JSON.stringify([action, session.status()])).not.toContain(new URL(url).host)

  await expect(session.perform(action)).rejects.toMatchObject({ problem: "not_configured" })
  await session.perform(action, { witnessStorage: url })

  expect(hasWorked()).toBe(true)
})

describe("a risk that the user hasn't confirmed", () => {
  test("keeps a holder of the refresh lock from being removed", async () => {
    const { desk, home } = await holderGone()
    const { session } = desk.application
    const before = button({ ...session.status(), holder: null }, "remove")
    const now = button(session.status(), "remove")
    expect(now.warning).toContain("may have the only valid token")

    const error = await home.finish(session.perform(before)).catch((thrown: unknown) => thrown)
    expect(describeError(error).text).toContain("the risk has changed")
    expect(describeError(error, stageTexts("zh")).text).toContain("风险已有变化")
    expect(describeDevices(session.status())).toHaveLength(2)

    await home.finish(session.perform(now))
    expect(describeDevices(session.status())).toHaveLength(1)
  })

  test("stops a takeover and a standby login", async () => {
    const status = (await holderGone()).desk.application.session.status()
    const members = status.members.map((one) => ({ ...one, turnedAway: "wrong_version" }))
    const cutOff = { ...status, storageWitness: undefined, standby: "needed" } as const

    for (const [type, before, after] of [
      ["take-over", status, { ...status, members }],
      ["standby-login", cutOff, { ...cutOff, standbyRisk: "suspected" }],
    ] as const) {
      expect(() => throwUnlessStillOffered(button(before, type), after)).toThrow("has a risk")
      // A smaller risk is covered.
      throwUnlessStillOffered(button(after, type), before)
    }
  })
})

test("the buttons of an error work although the status advises nothing", async () => {
  const as = await server()
  const [{ session }, inviter] = [await loggedIn(as, { cluster }), await loggedIn(as, { cluster })]
  const firstAction = (error: unknown) => describeError(error).actions[0] as StageAction

  const failed = { code: "LOGIN_FAILED", kind: "refused", name: "QuorateError", message: "" }
  await session.perform(firstAction(failed), IN_BROWSER)
  expect(session.status().epoch).toBe(2)

  const { ticket } = await inviter.session.invite()
  const discard = await session.join(ticket).then(() => null, firstAction)
  await session.perform(discard as StageAction, { ticket })
  expect((await session.getToken()).accessToken).toBe(inviter.session.peekToken().accessToken)
})

test.for([
  [null, "USAGE"],
  ["login", "USAGE"],
  [{ type: "remove" }, "USAGE"],
  [{ type: "login", risks: "none" }, "USAGE"],
  [{ type: "join" }, "INVALID_OPTIONS"],
  [{ type: "of-a-later-release" }, "DECLINED"],
  [{ type: "recover", unprompted: true }, "DECLINED"],
  [{ type: "remove", members: ["stranger"], unprompted: true }, "DECLINED"],
] as const)("%j is refused with %s", async ([action, code]) => {
  const { session } = await newDevice()
  await expect(session.perform(action as unknown as StageAction)).rejects.toMatchObject({ code })
})
