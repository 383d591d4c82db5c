/**
 * The one model of the cluster, from which the headline, the picture, the buttons and the events
 * are derived. It is a pure function of the members' reports and of the injected faults.
 *
 * Only a process that runs can report. The last report of a frozen member says which token it has,
 * and nothing about the cluster.
 */

import type { HeldLogin, MemberReport, RaftPosition } from "../../harness/protocol.ts"
import type { FallbackStep, Harm, Raft, Situation } from "./picture.ts"

export interface MemberFacts {
  readonly name: string
  readonly harm: Harm | null
  readonly seen: MemberReport | null
}

/** After a resend, no member may refresh the token pair that it brought, for a while. */
export interface Pause extends Pick<HeldLogin, "epoch" | "generation"> {
  readonly untilMs: number
}

export interface Facts {
  readonly members: readonly MemberFacts[]
  readonly isServerOnline: boolean
  readonly pause?: Pause | null
  readonly nowMs: number
}

export interface ModelMember {
  readonly name: string
  /** `up` means that it runs and isn't partitioned. */
  readonly state: Harm | "up"
  readonly seen: MemberReport | null
}

/** A member whose report is current. */
export interface RunningMember extends ModelMember {
  readonly seen: MemberReport
  readonly shared: HeldLogin
}

/** The voters according to the most up-to-date log that a connected member has had. */
type Configuration = Omit<RaftPosition, "term"> & { readonly voters: readonly string[] }

export interface Model extends Omit<Facts, "members"> {
  readonly members: readonly ModelMember[]
  readonly configuration: Configuration
  /** Null if no member is running. */
  readonly raft: Raft | null
  readonly hasQuorum: boolean
  readonly leader: string | null
  /** The member whose token the page shows. Null if no member is running. */
  readonly focus: RunningMember | null
  /** True if that is the token of its standby login. */
  readonly isOnStandby: boolean
  /** When that token expires. Null if there is none. */
  readonly expiresAtMs: number | null
  readonly hasValidToken: boolean
  /** When that token first appeared in a model. */
  readonly tokenSinceMs: number
  /** How long refreshes of the shared login still pause, in ms. 0 if they don't. */
  readonly pauseLeftMs: number
  /** The member that has the refresh lock of the shared login. */
  readonly holder: string | null
  /** Null if there is a quorum, or if no member is running. */
  readonly step: FallbackStep | null
  readonly situation: Situation
}

const NO_CONFIGURATION: Configuration = { lastTerm: 0, lastIndex: 0, voters: [] }

/** @param before the previous model, which knows the voters if only outdated members are left. */
export function modelOf(facts: Facts, before: Model | null): Model {
  const members = facts.members.map(memberOf)
  const running = members.flatMap(ifRunning)
  const connected = running.filter(({ state }) => state === "up")
  const configuration = connected.reduce(newerOf, before?.configuration ?? NO_CONFIGURATION)
  const raft = running.length === 0 ? null : raftOf(running, configuration.voters)
  const hasQuorum = raft !== null && raft.reachable >= raft.needed
  const leader = hasQuorum ? leaderOf(connected) : null
  const focus = focusOf(hasQuorum ? connected : running, hasQuorum)
  const isOnStandby = !hasQuorum && focus?.seen.standby === "active"
  const expiresAtMs = (isOnStandby ? focus.seen.expiresAtMs : focus?.shared.expiresAtMs) ?? null
  const hasValidToken = expiresAtMs !== null && expiresAtMs > facts.nowMs
  // Members differ by some ms about the same token.
  const isSameToken = Math.abs((expiresAtMs ?? 0) - (before?.expiresAtMs ?? 0)) <= 1_000
  const model = {
    ...facts,
    members,
    configuration,
    raft,
    hasQuorum,
    leader,
    focus,
    isOnStandby,
    expiresAtMs,
    hasValidToken,
    tokenSinceMs: isSameToken && before !== null ? before.tokenSinceMs : facts.nowMs,
    pauseLeftMs: focus === null ? 0 : pauseLeftMs(facts, focus.shared),
    // A standby login has a lock of its own, which is not in the Raft log.
    holder: focus === null || focus.seen.standby === "active" ? null : focus.seen.holder,
    step: hasQuorum || focus === null ? null : stepOf(focus.seen, hasValidToken),
  }
  return { ...model, situation: situationOf(model, connected) }
}

export function hasStandbyLogin({ standby }: MemberReport): boolean {
  return standby === "active" || standby === "ready"
}

function pauseLeftMs({ nowMs, pause }: Facts, { epoch, generation }: HeldLogin): number {
  const applies = pause?.epoch === epoch && pause.generation === generation
  return applies ? Math.max(0, pause.untilMs - nowMs) : 0
}

function memberOf({ harm, name, seen }: MemberFacts): ModelMember {
  const hasReadLog = (seen?.logins?.shared?.epoch ?? 0) > 0
  const state = harm ?? (hasReadLog ? "up" : "starting")
  return { name, state, seen: state === "killed" || state === "starting" ? null : seen }
}

function ifRunning({ name, seen, state }: ModelMember): readonly RunningMember[] {
  const shared = seen?.logins?.shared
  return seen && shared && (state === "up" || state === "cut")
    ? [{ name, state, seen, shared }]
    : []
}

/** Compares logs as an election does (Raft §5.4.1). */
function newerOf(known: Configuration, { seen }: RunningMember): Configuration {
  const { lastIndex, lastTerm } = seen.raft ?? NO_CONFIGURATION
  const isNewer = (lastTerm - known.lastTerm || lastIndex - known.lastIndex) >= 0
  return isNewer ? { lastTerm, lastIndex, voters: seen.voters ?? [] } : known
}

function termOf(members: readonly RunningMember[]): number {
  return Math.max(0, ...members.map(({ seen }) => seen.raft?.term ?? 0))
}

function raftOf(running: readonly RunningMember[], voters: readonly string[]): Raft {
  return {
    term: termOf(running) || null,
    voters: voters.length,
    needed: Math.floor(voters.length / 2) + 1,
    reachable: running.filter(({ name, state }) => state === "up" && voters.includes(name)).length,
  }
}

/**
 * A leader of an earlier term is deposed, even if it hasn't heard of that yet. A member that a
 * committer hosts reports no term.
 */
function leaderOf(connected: readonly RunningMember[]): string | null {
  const term = termOf(connected)
  const leader = connected
    .filter(({ seen }) => seen.role === "leader" && (seen.raft?.term ?? term) === term)
    .toSorted((a, b) => termOf([b]) - termOf([a]))[0]
  return leader?.name ?? null
}

/** Prefers a member on its standby login while there is no quorum, and then the newest token. */
function focusOf(members: readonly RunningMember[], hasQuorum: boolean): RunningMember | null {
  const ranks = ({ seen, shared, state }: RunningMember): readonly number[] => [
    Number(!hasQuorum && seen.standby === "active"),
    shared.epoch,
    shared.generation,
    hasQuorum ? Number(seen.role === "leader") : Number(hasStandbyLogin(seen)),
    Number(state === "up"),
  ]
  const [first = null] = members.toSorted((a, b) =>
    ranks(b).reduce((order, rank, at) => order || rank - (ranks(a)[at] ?? 0), 0),
  )
  return first
}

function stepOf({ standby }: MemberReport, hasValidToken: boolean): FallbackStep {
  if (standby === "active") return "local"
  if (hasValidToken) return "cached"
  return standby === "needed" ? "prompt" : "backoff"
}

/** A member whose refresh waits for anything else starts no election. */
function seeksLeader({ seen, shared: { cause, stage } }: RunningMember): boolean {
  const waitsForLeader = stage !== "ready" && (cause === null || cause === "no_quorum")
  return seen.role === "candidate" || waitsForLeader
}

/** Returns the first of the obstacles to the next refresh. */
function situationOf(
  model: Omit<Model, "situation">,
  connected: readonly RunningMember[],
): Situation {
  const { focus, holder, leader, members } = model
  if (focus === null) return members.some(({ state }) => state === "starting") ? "starting" : "down"
  if (!model.hasQuorum) return "lost"
  if (!model.isServerOnline) return "offline"
  if (focus.shared.stage === "relogin") return "ended"
  if (leader === null && connected.some(seeksLeader)) return "electing"
  if (holder !== null && !connected.some(({ name }) => name === holder)) return "blocked"
  if (focus.shared.isInDoubt) return "doubt"
  const isHeld = connected.some(({ shared }) => shared.cause === "earlier_request")
  if (isHeld || model.pauseLeftMs > 0) return "held"
  if (leader === null) return "idle"
  return model.hasValidToken ? "ready" : "refreshing"
}
