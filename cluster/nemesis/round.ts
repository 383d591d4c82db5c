/**
 * Runs one round. Some processes need a newer token, the planned faults happen and end, and then
 * all processes must get the same newest token. This file decides how long each step may take, and
 * when a fault could cost the login without any mistake of quorate.
 */

import { RefusalError } from "../harness/child.ts"
import type { Link } from "../harness/links.ts"
import { Aim } from "./aim.ts"
import { type Made, make, targetsOf } from "./faults.ts"
import { type Facts, type Hit, stepAt } from "./moments.ts"
import { Patience } from "./patience.ts"
import { mayLeaveDoubt, nameOf, type Round, type Strike } from "./plan.ts"
import { traceOf } from "./trace.ts"
import { now, pause, type Seat, type World } from "./world.ts"

/**
 * After the last fault, all processes must agree within this time. A request that wasn't sent can
 * wait up to 60 s before the next attempt, but only after more failures than one round has.
 */
const CONVERGED_MS = 45_000
/** How long a process waits for a newer token. Processes that ask later are answered sooner. */
const DEMAND_MS = 20_000
/** A process must return its valid token within this time, whatever happens. */
const READ_MS = 5_000
const LOOK_MS = 25
/** The pause between the last fault for an idle cluster and the first request for a token. */
const IDLE_MS = 40
/** A doubt that lasts this long isn't resolved any more. */
const DOUBT_MS = 1_000
/** The same if the holder resends 2 s and 20 s after a broken connection. */
const RESENDS_MS = 25_000

export interface Struck {
  readonly fault: string
  readonly hit: Hit
}

export interface Outcome {
  readonly struck: readonly Struck[]
  /** A fault lost the response to a refresh, which no client can prevent. A new login was made. */
  readonly doubt: boolean
  /**
   * How long it took, after the last fault had ended, until all processes had the newest token, in
   * ms.
   */
  readonly convergedMs: number
  /** What happened in the round. Empty if no rule was broken. */
  readonly trace: readonly string[]
}

interface Demand {
  readonly at: number
  endAt: number | null
}

export async function play(world: World, round: Round): Promise<Outcome> {
  const { history, account } = world
  history.begin(round.number)
  keepLast(world)
  const { delayAfterCommitMs, delayBeforeCommitMs, tokenSeconds: accessTokenTtlSeconds } = round
  await account.configure({ accessTokenTtlSeconds, delayAfterCommitMs, delayBeforeCommitMs })
  for (const { proxy } of allLinks(world)) proxy.delay(round.linkMs)
  const startedAt = now()
  const violationsBefore = history.violations.length
  const startedEvents = account.events.length
  const { family } = account
  const targets = targetsOf(world)
  const demands: Demand[] = []
  const aim = new Aim(world, demands)
  const landing = round.strikes.map((strike) => land(world, strike, aim, targets))
  // Faults for an idle cluster strike before any process needs a token.
  const idle = round.strikes.filter(({ aim: at }) => at === "idle")
  if (idle.length > 0) await pause(Math.max(...idle.map(({ afterMs }) => afterMs)) + IDLE_MS)
  for (const asker of round.askers) demand(world, asker, demands)
  const reads = setInterval(() => read(world), 400)
  const landed = await Promise.all(landing)
  clearInterval(reads)
  heal(world)
  for (const { made } of landed) await made?.undo()
  const healedAt = now()
  await restart(world)
  const doubt = await settle(world, round, demands)
  const convergedMs = now() - healedAt
  const served = account.events.slice(startedEvents)
  const { sightings } = history
  const facts: Facts = { demands, shown: world.shown, served, sightings, family }
  const hits = landed.map(({ made, strike }) => ({
    strike,
    made,
    hit: made === null ? null : stepAt(made.at, made.running, facts),
  }))
  history.judge()
  const isBroken = history.violations.length > violationsBefore
  const trace = isBroken ? traceOf(world, hits, facts, startedAt) : []
  if (doubt) await loginAnew(world)
  const struck = hits.flatMap(({ hit, strike }) =>
    hit === null ? [] : [{ fault: nameOf(strike.fault), hit }],
  )
  return { struck, doubt, convergedMs, trace }
}

function allLinks(world: World): readonly Link[] {
  return world.profiles.flatMap((profile) => world.ground.links.of(profile))
}

/** Only keep the last state that each process reported before this round. */
function keepLast(world: World): void {
  const last = new Map(world.shown.map((one) => [one.seat, one]))
  world.shown.splice(0, world.shown.length, ...last.values())
}

interface Landing {
  readonly strike: Strike
  readonly made: Made | null
}

async function land(
  world: World,
  strike: Strike,
  aim: Aim,
  targets: ReturnType<typeof targetsOf>,
): Promise<Landing> {
  await aim.begun(strike.aim)
  await pause(strike.afterMs)
  const made = await make(world, strike, targets)
  if (made !== null && "forMs" in strike.fault) await pause(strike.fault.forMs)
  await made?.undo()
  if (made !== null && mayLeaveDoubt(strike.fault))
    world.history.destructions.push({ from: made.at, until: now() })
  return { strike, made }
}

/** A process insists on a newer token. The result is checked with the tokens that it reports. */
function demand(world: World, asker: number, demands: Demand[]): void {
  const seat = world.seats[asker % world.seats.length]
  if (seat === undefined) return
  const one: Demand = { at: now(), endAt: null }
  demands.push(one)
  world.noted()
  seat.member
    .ask({ type: "get", mode: "force", timeoutMs: DEMAND_MS })
    .catch(() => undefined)
    .finally(() => (one.endAt = now()))
}

/** Every running process must return its token while that is valid. */
function read(world: World): void {
  for (const seat of world.running()) {
    if (seat.stopped || !hasValidToken(world, seat)) continue
    const [{ run }, { epoch }] = [seat, world]
    const askedAt = now()
    seat.member.ask({ type: "get", mode: "need", timeoutMs: READ_MS }).catch((error: unknown) => {
      // The process was killed, or is still opening its profile. So no caller was rejected.
      if (seat.run !== run || !(error instanceof RefusalError)) return
      // A newer token may have come in the meantime, and ended soon.
      if (!hasValidToken(world, seat)) return
      const ms = Math.round(now() - askedAt)
      world.history.violatedUnlessEnded(
        epoch,
        `${seat.name} was refused a valid token after ${ms} ms: ${error.message}`,
      )
    })
  }
}

/**
 * Returns true if the process's token is certainly valid for longer than a read may take.
 *
 * Why a minute more: a process counts the life of its token from before it sent the request, and
 * the server from when it answered. On a busy machine there are seconds between them, which is half
 * the life of the shortest tokens.
 */
function hasValidToken({ account }: World, { member: { seen } }: Seat): boolean {
  const pair = seen === null ? undefined : account.family.pairs[seen.generation - 1]
  return pair !== undefined && pair.endsAt > now() + READ_MS + 60_000
}

function heal(world: World): void {
  for (const { proxy } of allLinks(world)) {
    proxy.delay(0)
    proxy.heal()
  }
  world.serverProxy.heal()
  world.ground.disk.empty()
}

/** Starts killed processes again. A process whose disk was full continues by itself. */
async function restart(world: World): Promise<void> {
  const dead = world.seats.filter(({ member }) => member.pid === null)
  await Promise.all(dead.map((seat) => world.start(seat)))
}

/**
 * Waits until all processes agree.
 *
 * @returns true if the refresh token may have been used and the response is lost permanently.
 */
async function settle(world: World, round: Round, demands: readonly Demand[]): Promise<boolean> {
  const patience = new Patience(CONVERGED_MS)
  const breaksConnection = round.strikes.some(
    ({ fault }) => fault.type === "server" && mayLeaveDoubt(fault),
  )
  const doubtMs = world.hasDefaultPolicy && breaksConnection ? RESENDS_MS : DOUBT_MS
  let doubtSince: number | null = null
  while (!world.isClosing) {
    // A fault may come and go before any process reports a refresh. Wait for it, so that the next
    // round isn't blamed.
    if (isSettled(world) && demands.every(({ endAt }) => endAt !== null)) return false
    // The history decides whether anything has ended the login.
    if (world.seats.every(({ member }) => member.seen?.stage === "relogin")) return true
    const isLost = isDoubt(world)
    doubtSince = isLost ? (doubtSince ?? now()) : null
    if (doubtSince !== null && now() - doubtSince > doubtMs) {
      const isExplained =
        round.strikes.some(({ fault }) => mayLeaveDoubt(fault)) ||
        // No refresh worker could be started, so the primary process sent the request itself.
        world.shown.some(({ seen }) => seen.courier === "inline")
      if (!isExplained) world.history.violated(`a doubt that no fault explains: ${states(world)}`)
      return true
    }
    if (patience.isOver()) {
      world.history.violated(
        `no agreement ${CONVERGED_MS / 1_000} s after the last fault: ${states(world)}`,
      )
      return true
    }
    // A process that couldn't open its profile has ended in the meantime.
    await restart(world)
    await pause(LOOK_MS)
  }
  return false
}

/**
 * An idle process of a fleet only learns with its next use what happened while the store was away.
 * So each process that is behind is told that an API rejected its token, as an application would
 * do.
 */
export function useFleet({ account, epoch: newestEpoch, ground, seats }: World): void {
  if (ground.strikeStore === null || account.families.length === 0) return
  for (const { member } of seats) {
    const { epoch, generation } = member.seen ?? {}
    if (epoch === undefined) continue
    if (epoch === newestEpoch && generation === account.generation) continue
    member.ask({ type: "get", mode: "refused", timeoutMs: READ_MS }).catch(() => undefined)
  }
}

/**
 * Returns true if all processes report the newest token that the server issued, and no refresh is
 * in progress.
 */
export function isSettled({ account, epoch, seats }: World): boolean {
  if (account.inFlight > 0) return false
  return seats.every(({ member: { seen } }) => {
    if (seen === null || seen.holder !== null) return false
    return seen.generation === account.generation && seen.epoch === epoch
  })
}

/**
 * Returns true if all processes have the same token, the server may have issued a newer one, and no
 * journal has its response.
 */
function isDoubt(world: World): boolean {
  const { account, seats } = world
  if (account.inFlight > 0) return false
  const seen = seats.map(({ member }) => member.seen)
  const [first] = seen
  if (first == null) return false
  const { epoch, generation } = first
  if (!seen.every((one) => one?.generation === generation && one.epoch === epoch)) return false
  if (!seen.some((one) => one?.cause === "in_doubt")) return false
  const phases = world.recorded(epoch, generation)
  const wasSent = phases.includes("sending") || phases.includes("failed")
  return wasSent && !phases.includes("answered") && !phases.includes("settled")
}

/** Describes the state of every process, for the report of a violation. */
export function states(world: World): string {
  const { account, epoch, seats } = world
  const views = seats.map(({ member: { name, seen } }) =>
    seen === null
      ? `${name} does not run`
      : `${name} ${seen.epoch}.${seen.generation} ${seen.stage}/${seen.cause} ${seen.role} holder=${seen.holder} leader=${seen.leader} peers=${seen.peers.length}`,
  )
  return [
    ...views,
    `the server is at generation ${account.generation}, ${account.inFlight} in flight`,
    `records of that token: ${world.recorded(epoch, account.generation).join() || "none"}; of the one before: ${world.recorded(epoch, account.generation - 1).join() || "none"}`,
  ].join("; ")
}

/** Makes a new login, which is the only remedy for a lost response. */
export async function loginAnew(world: World): Promise<void> {
  await world.login()
  const patience = new Patience(CONVERGED_MS)
  while (!isSettled(world) && !world.isClosing) {
    if (patience.isOver()) {
      return world.history.violated(`a new login did not reach everybody: ${states(world)}`)
    }
    await pause(LOOK_MS)
  }
  world.history.everybodyHas(world.account.family)
}
