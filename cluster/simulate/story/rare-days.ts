/**
 * Scripts for the rules that random faults reach too rarely (`reach.ts`). The seed still chooses
 * the policy, the token lifetime and all delays.
 */

import { randomIntBelow, randomBetween, type Random } from "../../../src/core/base/random.ts"
import { pick } from "../world/pick.ts"
import type { SimulatedMember } from "../world/watch.ts"
import {
  MINUTE_MS,
  REFRESHED_MS,
  type Scenario,
  type ScenarioOptions,
} from "../scenario/scenario.ts"
import { beginDay, drawScenario, endsByAdvice, endsWell, FOUND_MS, useTokensFor } from "./script.ts"
import type { SideStory } from "./side-story.ts"
import type { Observer } from "./tally.ts"

export const RARE_DAYS: Readonly<Record<string, SideStory>> = {
  returnsAfterRecovery,
  restoredBesideReader,
  peerHasNewerPair,
  lateProposalForOtherApi,
  sleepsWhileAsking,
  leaderReturnsWhileAsking,
  restartsWhileAlone,
  rejectedWhileAlone,
  losesResponseWhileAlone,
  responsesAreLost,
  holderDisappears,
  rejectedWhileSuspectIsAway,
  clientIsRejected,
  otherAccount,
  becomesWitness,
  hardened,
  workerDiesRecording,
  logoutDuringRefresh,
  restartsWithLock,
}

const STRICT = { policy: { type: "strict" }, lifetimeSeconds: 3_600 } as const

/** The voter is given up as lost, but has refreshed meanwhile. It brings its pair along. */
async function returnsAfterRecovery(random: Random, observer: Observer): Promise<void> {
  const day = drawScenario(random, { observer, lifetimeSeconds: 3_600 })
  await beginDay(day, 1)
  const [lost, survivor] = [day.member(0), day.member(1)]
  day.world.network.partition([[lost.id], [survivor.id]])
  await day.refresh(lost)
  lost.crashMachine()
  await day.recover(survivor, false)
  await day.runFor(randomBetween(random, 1_000, MINUTE_MS))
  day.world.network.heal()
  lost.start()
  await endsWell(day, day.world.members)
}

/** No other member can readmit the only full member. */
async function restoredBesideReader(random: Random, observer: Observer): Promise<void> {
  const day = drawScenario(random, { observer })
  await beginDay(day, 0)
  const full = day.member(0)
  const reader = await day.join(full, "owner-only")
  await day.runFor(MINUTE_MS)
  const backup = full.disk.image()
  for (let count = randomIntBelow(random, 3); count >= 0; count -= 1) await day.refresh(full)
  await day.runFor(MINUTE_MS)
  day.record.restore(full, backup, pick(random, ["detected", "moved"] as const))
  full.start()
  await endsByAdvice(day, [full, reader])
}

/** Two members without a quorum meet, and the user takes over at the one with the older pair. */
async function peerHasNewerPair(random: Random, observer: Observer): Promise<void> {
  const day = drawScenario(random, { observer, ...STRICT })
  const { members, network, server } = day.world
  await beginDay(day, 3)
  const behind = day.withRole("learner")
  const ahead = day.withRole("voter")
  for (const one of members) if (one !== ahead && one !== behind) one.crashMachine()
  network.partition([[ahead.id], [behind.id]])
  day.use(behind)
  await day.refresh(ahead, () => day.takeOver(ahead))
  network.setFaults({ delayMs: [200, 400] })
  network.heal()
  await day.until("they meet", () => day.isConnected(behind, ahead), 2 * MINUTE_MS)
  await day.takeOver(behind)
  await day.runFor(MINUTE_MS)
  await endsWell(day, members)
  if (server.counts.sentTwice > 0) throw new Error("a refresh token was sent twice")
}

/**
 * A member asks for the refresh lock. Before that arrives, another one has sent the token for
 * another API, and was removed.
 */
async function lateProposalForOtherApi(random: Random, observer: Observer): Promise<void> {
  const target = { resource: "https://notes.example" }
  const day = drawScenario(random, { observer, ...STRICT, targets: [target] })
  const { members, network } = day.world
  await beginDay(day, 3)
  const late = day.withRole("learner")
  const leader = members.find((one) => day.at(one).status().role === "leader") ?? late
  const holder = members.find((one) => one !== late && one !== leader) ?? late
  await day.refresh(late)
  await day.runFor(2_000)
  network.setFaults({ delayMs: [1_500, 1_500] })
  day.use(late)
  await day.runFor(1)
  network.setFaults({ delayMs: [1, 5] })
  day.world.setRoute({ requestLost: 1 })
  await day.ask(holder, async (one) =>
    one.demand({ epoch: 1, generation: 0, force: false, target }),
  )
  await day.until("the request leaves", () => holder.carrying, MINUTE_MS)
  await day.runFor(50)
  holder.crashMachine()
  day.world.setRoute({ requestLost: 0 })
  await day.remove(leader, holder)
  await endsWell(
    day,
    members.filter((one) => one !== holder),
  )
}

/** The sole voter has the lock and is asking its peer, when its machine is about to sleep. */
async function sleepsWhileAsking(random: Random, observer: Observer): Promise<void> {
  const day = drawScenario(random, { observer })
  await beginDay(day, 1)
  const voter = day.withRole("voter")
  day.world.network.setFaults({ delayMs: [200, 400] })
  day.use(voter)
  await day.runFor(randomBetween(random, 50, 300))
  await day.ask(voter, (one) => one.suspend())
  voter.sleep()
  await day.runFor(randomBetween(random, 1_000, REFRESHED_MS))
  voter.wake()
  day.at(voter).resume()
  await endsWell(day, day.world.members)
}

/** A day with two devices, on which the one without a vote has noticed that it is cut off. */
async function cutOff(
  random: Random,
  options: ScenarioOptions,
): Promise<[Scenario, SimulatedMember]> {
  const day = drawScenario(random, { ...STRICT, ...options })
  await beginDay(day, 1)
  const learner = day.withRole("learner")
  day.world.network.partition(day.world.members.map(({ id }) => [id]))
  await day.runFor(MINUTE_MS)
  return [day, learner]
}

/** The user takes over just as the leader comes back. The request has to wait for the lock then. */
async function leaderReturnsWhileAsking(random: Random, observer: Observer): Promise<void> {
  const [day, learner] = await cutOff(random, { observer })
  const voter = day.withRole("voter")
  day.use(learner)
  await day.runFor(MINUTE_MS)
  day.world.network.setFaults({ delayMs: [200, 400] })
  day.world.network.heal()
  await day.until("they meet", () => day.isConnected(learner, voter), 2 * MINUTE_MS)
  await day.takeOver(learner)
  await endsWell(day, day.world.members)
}

/**
 * The application restarts while its worker waits for the response to a request without the lock.
 * At its next restart, only the journal has the new pair.
 */
async function restartsWhileAlone(random: Random, observer: Observer): Promise<void> {
  const options = { observer, fallback: "eager", courierSurvives: true } as const
  const [day, learner] = await cutOff(random, options)
  const before = day.at(learner).status().generation
  await whileServerWorks(day, learner, 50_000, async () => {
    await restart(day, learner)
    day.use(learner)
  })
  await restart(day, learner)
  await day.until("it uses its own pair", () => day.at(learner).status().generation > before)
  day.world.network.heal()
  await endsWell(day, day.world.members)
  if (day.world.server.counts.sentTwice > 0) throw new Error("a refresh token was sent twice")
}

/** The same with the lock. This server allows a resend, but the worker's response comes first. */
async function restartsWithLock(random: Random, observer: Observer): Promise<void> {
  const policy = { type: pick(random, ["idempotent", "multi-use"] as const) }
  const day = drawScenario(random, {
    observer,
    policy,
    lifetimeSeconds: 3_600,
    courierSurvives: true,
  })
  await beginDay(day, randomIntBelow(random, 2))
  const member = day.member(0)
  await whileServerWorks(day, member, 50_000, async () => {
    await restart(day, member)
    day.use(member)
  })
  await endsWell(day, day.world.members)
}

async function restart(day: Scenario, member: SimulatedMember): Promise<void> {
  member.crash()
  member.start()
  await day.runFor(1_000)
}

/** Only the journal knows of the rejection when the member gets the lock. */
async function rejectedWhileAlone(random: Random, observer: Observer): Promise<void> {
  const [day, learner] = await cutOff(random, { observer, fallback: "eager" })
  day.world.server.revoke(day.family)
  await returnsAfterFailure(day, learner)
}

/** Only the journal knows of the request when the member gets the lock. */
async function losesResponseWhileAlone(random: Random, observer: Observer): Promise<void> {
  const [day, learner] = await cutOff(random, { observer, fallback: "eager", lastResort: "ask" })
  day.world.setRoute({ replyLost: 1 })
  await returnsAfterFailure(day, learner)
}

async function returnsAfterFailure(day: Scenario, member: SimulatedMember): Promise<void> {
  const { members, network, server } = day.world
  const { posts } = server.counts
  day.use(member)
  await day.runFor(REFRESHED_MS)
  day.world.setRoute({ replyLost: 0 })
  network.heal()
  await day.runFor(FOUND_MS)
  day.use(member)
  await day.runFor(MINUTE_MS)
  if (server.counts.posts !== posts + 1) throw new Error("the token was not sent exactly once")
  await endsByAdvice(day, members)
}

/** A captive portal's page replaces one response, and a later one never arrives. */
async function responsesAreLost(random: Random, observer: Observer): Promise<void> {
  const day = drawScenario(random, { observer, lastResort: "ask" })
  await beginDay(day, randomIntBelow(random, 2))
  const { members, server } = day.world
  server.setFaults({ garbage: "page" })
  day.use(pick(random, members))
  await day.runFor(5_000)
  server.setFaults({ garbage: null })
  await endsByAdvice(day, members)
  await day.runFor(REFRESHED_MS)
  day.world.setRoute({ replyLost: 1 })
  day.use(pick(random, members))
  await day.runFor(FOUND_MS)
  day.world.setRoute({ replyLost: 0 })
  await endsByAdvice(day, members)
}

/** The holder's machine falls asleep during its request. The others wait for it, however long. */
async function holderDisappears(random: Random, observer: Observer): Promise<void> {
  const day = drawScenario(random, { observer, ...STRICT, lifetimeSeconds: 600 })
  await beginDay(day, 2)
  const holder = pick(random, day.world.members)
  const others = day.world.members.filter((one) => one !== holder)
  await whileServerWorks(day, holder, 3_000, () => {
    holder.sleep()
    day.world.network.partition([[holder.id], others.map(({ id }) => id)])
  })
  await useTokensFor(day, 2 * REFRESHED_MS)
  day.world.network.heal()
  holder.wake()
  day.at(holder).resume()
  await endsWell(day, day.world.members)
}

/**
 * A rejection is final only when every member that may have used the token says that it hasn't. But
 * the user is asked for a login without waiting for one that is away.
 */
async function rejectedWhileSuspectIsAway(random: Random, observer: Observer): Promise<void> {
  const day = drawScenario(random, { observer, policy: { type: "reject" }, lifetimeSeconds: 3_600 })
  await beginDay(day, 2)
  const [away, here] = [day.member(1), day.member(2)]
  day.world.setRoute({ requestLost: 1 })
  day.use(away)
  await day.until("the request leaves", () => away.carrying)
  await day.runFor(1_000)
  away.crashMachine()
  day.world.setRoute({ requestLost: 0 })
  day.world.server.revoke(day.family)
  day.use(here)
  await useTokensFor(day, FOUND_MS)
  if (day.world.server.counts.rejected > 0 && day.status(here).stage !== "relogin")
    throw new Error(`a revoked grant leads to no login; ${day.summary()}`)
  away.start()
  await endsByAdvice(day, day.world.members)
}

/** The server rejects the client until its administrator has repaired the registration. */
async function clientIsRejected(random: Random, observer: Observer): Promise<void> {
  const day = drawScenario(random, { observer })
  await beginDay(day, randomIntBelow(random, 3))
  day.world.server.setFaults({ outage: { status: 401, error: "invalid_client" } })
  day.use(pick(random, day.world.members))
  await useTokensFor(day, randomBetween(random, MINUTE_MS, REFRESHED_MS))
  day.world.server.setFaults({ outage: null })
  await endsWell(day, day.world.members)
}

/** The server responds with the tokens of another account. No caller may get them. */
async function otherAccount(random: Random, observer: Observer): Promise<void> {
  const day = drawScenario(random, { observer, subject: "ada" })
  await beginDay(day, randomIntBelow(random, 3))
  const member = pick(random, day.world.members)
  const before = day.at(member).status().generation
  day.world.server.setFaults({ subject: "bob" })
  day.use(member)
  await day.runFor(MINUTE_MS)
  if (day.at(member).status().generation > before) throw new Error("it has another account's token")
  // The refresh token in that response is of no use to this account.
  day.world.server.revoke(day.family)
  day.world.server.setFaults({ subject: "ada" })
  await endsByAdvice(day, day.world.members)
}

/** A member gives up its access to the tokens, and only votes from then on. */
async function becomesWitness(random: Random, observer: Observer): Promise<void> {
  const day = drawScenario(random, { observer })
  await beginDay(day, 2)
  const witness = pick(random, day.world.members)
  await day.ask(witness, (one) => one.renounce())
  await endsWell(
    day,
    day.world.members.filter((one) => one !== witness),
  )
  if (day.at(witness).token() !== null) throw new Error("the witness still has a token")
}

/** The user hardens the cluster, and then invites a device and removes one. */
async function hardened(random: Random, observer: Observer): Promise<void> {
  const day = drawScenario(random, { observer })
  await beginDay(day, 1 + randomIntBelow(random, 2))
  const first = day.member(0)
  await day.ask(pick(random, day.world.members), (one) => one.run("harden", { preview: false }))
  await day.runFor(MINUTE_MS)
  await day.join(first, pick(random, ["full", "owner-only"] as const))
  await day.runFor(MINUTE_MS)
  await day.remove(first, day.member(1))
  await endsWell(
    day,
    day.world.members.filter(({ at }) => at !== 1),
  )
  if (day.at(first).status().withoutHybridKey !== undefined)
    throw new Error("a quantum computer could read the tokens")
}

/** The response is too long for the pipe, and the worker dies just after it has recorded it. */
async function workerDiesRecording(random: Random, observer: Observer): Promise<void> {
  const day = drawScenario(random, { observer, courierSurvives: true })
  await beginDay(day, randomIntBelow(random, 2))
  const member = day.member(0)
  await whileServerWorks(day, member, 3_000, () => {
    day.world.setRoute({ long: 1 })
    member.disk.plan(1, { type: "crash", written: true })
  })
  await endsWell(day, day.world.members)
  if (day.world.server.counts.sentTwice > 0) throw new Error("a refresh token was sent twice")
}

/** The response arrives after the logout, so its tokens must be revoked and never used. */
async function logoutDuringRefresh(random: Random, observer: Observer): Promise<void> {
  const day = drawScenario(random, { observer })
  await beginDay(day, randomIntBelow(random, 3))
  const { members } = day.world
  const member = pick(random, members)
  await whileServerWorks(day, member, 3_000, () =>
    day.ask(pick(random, members), (one) => one.logout()),
  )
  if (members.some((one) => day.at(one).token() !== null))
    throw new Error("a device has a token after the logout")
  await endsByAdvice(day, members)
}

/** Starts a refresh, and acts after the server has rotated the token but before it responds. */
async function whileServerWorks(
  day: Scenario,
  member: SimulatedMember,
  slowMs: number,
  act: () => unknown,
): Promise<void> {
  const { counts } = day.world.server
  const { refreshes } = counts
  day.world.setRoute({ slowMs })
  day.use(member)
  await day.until("the server has the request", () => counts.refreshes > refreshes)
  await day.runFor(1_000)
  day.world.setRoute({ slowMs: 0 })
  await act()
  await day.runFor(MINUTE_MS)
}
