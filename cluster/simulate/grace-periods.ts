/**
 * Stories in which a grace period can save the login, so quorate has to. The checkers of the
 * invariants excuse these losses, because no member has the valid pair.
 */

import type { ReplayPolicy } from "../../src/core/oauth/types.ts"
import { usableWindowMs } from "../../src/core/refresh/planner/resend-rules.ts"
import { MINUTE_MS, Scenario } from "./scenario/scenario.ts"
import { NO_ROUTE_FAULTS, type RouteFaults } from "./world/request.ts"

type Grace = Extract<ReplayPolicy, { type: "grace" }>
/** @throws Error if the login is lost, or another rule is broken. */
type Story = () => Promise<void>

function grace(windowSeconds: number, answers: Grace["answers"] = "new"): Grace {
  return { type: "grace", windowSeconds, answers }
}

/** Resolves when the server has processed the first request of member 0. */
async function sent(
  policy: Grace,
  members: number,
  route: Partial<RouteFaults>,
): Promise<Scenario> {
  const options = { policy, members, courierSurvives: true, lifetimeSeconds: 7_200 }
  const cluster = await Scenario.loggedIn(options)
  cluster.world.setRoute(route)
  cluster.at(0).used()
  cluster.use(0)
  await cluster.until("the server has it", () => cluster.world.server.counts.posts === 1)
  return cluster
}

/** Resolves when a slow first response has brought a pair, after the hedge has met this fault. */
async function hedged(members: number, hedge: Partial<RouteFaults>): Promise<Scenario> {
  const cluster = await sent(grace(600), members, { slowMs: 12_000 })
  cluster.world.setRoute({ slowMs: 0, ...hedge })
  await cluster.until("callers have the first pair", () => cluster.all("1.2"), 13_000)
  return cluster
}

async function fail(cluster: Scenario, route: Partial<RouteFaults>, ms: number): Promise<void> {
  cluster.world.setRoute({ ...NO_ROUTE_FAULTS, ...route })
  await cluster.runFor(ms)
  cluster.world.setRoute(NO_ROUTE_FAULTS)
}

/** Only the token that the server accepts next leads to further refreshes. */
async function mustKeepLogin(cluster: Scenario): Promise<void> {
  const { counts } = cluster.world.server
  for (let round = 0; round < 2; round += 1) {
    await cluster.runFor(5 * MINUTE_MS)
    cluster.use(0)
    await cluster.runFor(5 * MINUTE_MS)
  }
  cluster.mustHaveLogin()
  if (counts.rejected > 0 || cluster.status(0).generation < 3) throw new Error("the login was lost")
}

function lostHedge(members: number, route: Partial<RouteFaults>, ms: number): Story {
  return async () => {
    const cluster = await hedged(members, { replyLost: 1 })
    await fail(cluster, route, ms)
    await mustKeepLogin(cluster)
  }
}

/** The worker of the first run gets the newest pair, and a caller of the next one wants a token. */
async function demandAtTheEnd(): Promise<void> {
  for (let afterMs = 0; afterMs <= 2_600; afterMs += 200) {
    const cluster = await hedged(1, { replyLost: 1 })
    cluster.member(0).crash()
    cluster.member(0).start()
    await fail(cluster, { refused: 1 }, 200_000)
    await cluster.runFor(afterMs)
    cluster.use(0)
    await mustKeepLogin(cluster)
  }
}

/**
 * The first response is in the log, and the worker of a command that has ended still waits for the
 * last one. The next command is open when that arrives, and closes at once.
 */
function closeAtTheEnd(usesLogin: boolean): Story {
  return async () => {
    for (const afterMs of [0, 100, 300, 600]) {
      const options = { policy: grace(600), invited: ["full"], hasCommitter: true } as const
      const home = await Scenario.withDevices(options)
      const laptop = home.device(1)
      const close = async (): Promise<void> => {
        await home.finish(laptop.application.coordinator.close())
        laptop.exit()
      }
      home.world.setRoute({ slowMs: 12_000 })
      await home.getToken(laptop, { mode: "force" })
      await home.until("both have the first pair", () => home.all("1.2"))
      await close()
      await home.finish(laptop.start())
      if (usesLogin) await home.getToken(laptop)
      await home.until("the worker has ended", () => !laptop.member.carrying)
      home.world.setRoute({ slowMs: 0 })
      await home.runFor(afterMs)
      await close()
      await home.runFor(MINUTE_MS)
      if (home.status(0).generation < 3) throw new Error("the peer has kept the replaced pair")
      await mustKeepLogin(home)
    }
  }
}

/** The hedge never arrives, so the first pair stays valid. No repeat may follow `act`. */
function noLateRepeat(members: number, act: (cluster: Scenario) => Promise<unknown>): Story {
  return async () => {
    const cluster = await hedged(members, { requestLost: 1 })
    const { world } = cluster
    world.setRoute({ requestLost: 0, refused: 1 })
    await cluster.runFor(140_000)
    await act(cluster)
    await fail(cluster, {}, 10 * MINUTE_MS)
    if (world.server.counts.sentTwice > 0) throw new Error("the worker has repeated its request")
  }
}

async function logInAfterRestarts(cluster: Scenario): Promise<void> {
  cluster.member(0).crash()
  cluster.member(0).start()
  await cluster.runFor(1_000)
  cluster.use(0)
  await cluster.runFor(20_000)
  await cluster.login(0)
}

async function refreshOnNewMember(cluster: Scenario): Promise<void> {
  const member = await cluster.join(0)
  await cluster.runFor(30_000)
  cluster.use(member)
  await cluster.runFor(1_000)
}

async function slowServer(): Promise<void> {
  for (const slowMs of [12_000, 25_000, 100_000]) {
    const cluster = await sent(grace(600), 1, { slowMs })
    await fail(cluster, { slowMs }, 10 * MINUTE_MS)
    const { posts } = cluster.world.server.counts
    if (posts > 3) throw new Error(`a server that takes ${slowMs} ms got ${posts} requests`)
    await mustKeepLogin(cluster)
  }
}

async function outageAtTheHedge(): Promise<void> {
  const cluster = await sent(grace(30, "same"), 1, { replyLost: 1 })
  await fail(cluster, { refused: 1 }, 15_000)
  await mustKeepLogin(cluster)
}

/** A start and the resend's checks take less than this, in ms. */
const START_MS = 500

/** The application and its worker are killed at `killedMs`, and no response has arrived. */
function restarts(policy: Grace, killedMs: number): Story {
  return async () => {
    const lastMs = usableWindowMs(policy.windowSeconds) - START_MS
    // The steps are shortest near the end of the period, where a wait can miss it.
    for (let leftMs = 0; leftMs < lastMs - killedMs; leftMs += Math.max(1_000, leftMs / 4)) {
      const cluster = await sent(policy, 1, { replyLost: 1 })
      const [member, sentMs] = [cluster.member(0), cluster.nowMs]
      await cluster.runFor(killedMs)
      member.crash()
      member.crashCourier()
      await fail(cluster, {}, lastMs - leftMs - killedMs)
      member.start()
      await cluster.until("it has started", () => cluster.all("1.1"))
      cluster.demand(0, true)
      const endMs = sentMs + lastMs + 2 * START_MS
      if (!(await cluster.runUntil(() => cluster.all("1.2"), endMs)))
        throw new Error(`a restart after ${lastMs - leftMs} ms has missed the grace period`)
      cluster.mustHaveLogin()
    }
  }
}

const RESTARTS = [grace(10), grace(30, "same"), grace(60), grace(177, "same"), grace(600)].flatMap(
  (policy) =>
    [1_000, 3_000, 11_000, 21_000]
      .filter((ms) => ms < usableWindowMs(policy.windowSeconds))
      .map((ms): [string, Story] => [
        `a restart resends within grace:${policy.windowSeconds}:${policy.answers} after a kill at ${ms} ms`,
        restarts(policy, ms),
      ]),
)

export const GRACE_PERIODS: Readonly<Record<string, Story>> = {
  "a sole member gets the newest pair after an outage": lostHedge(1, { refused: 1 }, 500_000),
  "a cluster gets the newest pair after an outage": lostHedge(3, { refused: 1 }, MINUTE_MS),
  "the newest pair arrives after three lost responses": lostHedge(1, { replyLost: 1 }, 90_000),
  "a restarted member waits for the newest pair of its earlier worker": demandAtTheEnd,
  "a cluster repeats nothing once another member may use the pair": noLateRepeat(3, async () => {}),
  "a new login stops the worker of an earlier run": noLateRepeat(1, logInAfterRestarts),
  "a new member's refresh stops the worker": noLateRepeat(1, refreshOnNewMember),
  "a server that is only slow gets three requests at most": slowServer,
  "a hedge reconnects within a short period that repeats its tokens": outageAtTheHedge,
  "a command that closes as the hedge ends passes the newest pair on": closeAtTheEnd(true),
  "so does a command that only looks at the login": closeAtTheEnd(false),
  ...Object.fromEntries(RESTARTS),
}
