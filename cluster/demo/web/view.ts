/**
 * The page's view of the cluster, combined from the members' own views and the server's counters.
 */

import type { Member as Shown } from "../../../packages/gateway/src/dashboard/page/picture.ts"
import type { ActivityLog } from "../../../packages/gateway/src/dashboard/activity-log.ts"
import type { DashboardLog } from "./log.ts"
import { stageTextsOf } from "../../../packages/gateway/src/dashboard/content.ts"
import type { Member } from "../../harness/child.ts"
import type { MemberReport } from "../../harness/protocol.ts"
import type { DemoPicture, Fallback, Raft } from "./picture.ts"
import type { Playground } from "./playground.ts"

export interface Watched {
  readonly playground: Playground
  readonly activity: ActivityLog
  readonly log: DashboardLog
  /** When each token was first seen, by its expiry time. */
  readonly lives: Map<number, number>
}

export function pictureOf(watched: Watched): Omit<DemoPicture, "format"> {
  const { activity, log, playground } = watched
  const { world } = playground
  const { refreshes, story } = activity
  const nameOf = (id: string | null): string | null => (id === null ? null : world.nameOf(id))
  const lines = log.lines.map((line) => ({ ...line, who: nameOf(line.who) }))
  // A refresh may be over before anybody has looked. The log still knows who made it.
  const refresherOf = (token: number | null): string | null =>
    lines.findLast(({ generation, kind }) => kind === "result" && generation === token)?.who ?? null
  return {
    demo: true,
    ...whole(watched),
    log: lines,
    refreshes,
    story: story.map((news) =>
      news.what === "refreshed" && news.who === null
        ? { ...news, who: refresherOf(news.number) }
        : news,
    ),
    server: serverOf(playground),
  }
}

/** Shows the view of the member that knows the most, among those that can answer. */
function whole(
  watched: Watched,
): Omit<DemoPicture, "demo" | "format" | "log" | "refreshes" | "server" | "story"> {
  const { lives, playground } = watched
  const { world } = playground
  const members = world.members.map((one) => viewOfMember(one, watched))
  const awake = world.members.filter((one) => playground.stateOf(one) === "up")
  const [best] = awake.toSorted((a, b) => rank(b, watched) - rank(a, watched))
  const seen = best?.seen ?? null
  const { cause = "no_quorum", epoch = 0, expiresAtMs = null, standby } = seen ?? {}
  const raft = raftOf(world.term(), awake, seen?.voters ?? members.map(({ name }) => name))
  const hasQuorum = raft.reachable >= raft.needed
  const stage = seen?.stage ?? "connecting"
  const known = members.map(({ id, name, self, state }) => ({
    id,
    name,
    self,
    connected: state === "up",
  }))
  return {
    raft,
    fallback: hasQuorum || best === undefined ? null : fallbackOf(best),
    stage,
    said: stageTextsOf({ stage, cause, standby, suspects: [], members: known }),
    nextMs: seen?.nextAttemptAtMs ?? null,
    epoch,
    generation: Math.max(...members.map(({ generation }) => generation ?? 0)),
    isOnStandby: standby === "active",
    life:
      expiresAtMs === null ? null : { fromMs: firstSeen(lives, expiresAtMs), untilMs: expiresAtMs },
    quorum: seen?.quorum ?? false,
    leader: hasQuorum ? (seen?.leader ?? null) : null,
    // A standby login has a lock of its own, which is not in the Raft log.
    holder: standby === "active" ? null : (seen?.holder ?? null),
    members,
    links: world.members.flatMap(({ name, seen: own }) =>
      (own?.peers ?? []).filter((peer) => name < peer).map((peer) => [name, peer] as const),
    ),
  }
}

function raftOf(term: number, awake: readonly Member[], voters: readonly string[]): Raft {
  const reachable = awake.filter(({ name }) => voters.includes(name)).length
  return { term, voters: voters.length, needed: Math.floor(voters.length / 2) + 1, reachable }
}

function fallbackOf({ name: member, seen }: Member): Fallback {
  const hasStandby = seen !== null && hasStandbyLogin(seen)
  if (seen?.standby === "active") return { member, hasStandby, step: "local" }
  if (seen?.standby === "needed") return { member, hasStandby, step: "prompt" }
  const hasToken = (seen?.expiresAtMs ?? 0) > Date.now()
  return { member, hasStandby, step: hasToken ? "cached" : "backoff" }
}

function hasStandbyLogin({ standby }: MemberReport): boolean {
  return standby === "active" || standby === "ready"
}

/** Prefers a member with a quorum, then one with a standby login, then the newest tokens. */
function rank(member: Member, { log }: Watched): number {
  const { seen } = member
  if (seen === null) return -1
  const preference = seen.quorum ? 2 : Number(hasStandbyLogin(seen))
  return preference * 1e12 + seen.epoch * 1e6 + (sharedGeneration(member, log) ?? 0)
}

/**
 * Returns a member's generation of the shared login. The generation that a member reports also
 * counts the tokens of its standby login, so in that case its Raft log decides.
 */
function sharedGeneration({ name, seen }: Member, log: DashboardLog): number | null {
  if (seen === null || !hasStandbyLogin(seen)) return seen?.generation ?? null
  const newest = log.lines.findLast(
    ({ held, kind }) => (kind === "result" || kind === "login") && held?.includes(name),
  )
  return newest?.generation ?? seen.generation
}

function firstSeen(lives: Map<number, number>, untilMs: number): number {
  const key = Math.round(untilMs / 1_000)
  const known = lives.get(key) ?? lives.get(key - 1) ?? lives.get(key + 1)
  if (known !== undefined) return known
  lives.clear()
  lives.set(key, Date.now())
  return Date.now()
}

function viewOfMember(member: Member, { log, playground }: Watched): Shown {
  const { name, seen } = member
  const role = seen === null ? null : seen.role
  return {
    id: name,
    name,
    self: false,
    role: role as Shown["role"],
    generation: sharedGeneration(member, log),
    stage: seen === null ? null : ownStage(name, seen, Date.now()),
    isOnStandby: seen?.standby === "active",
    state: playground.stateOf(member),
  }
}

/**
 * A stage describes the login, so all members report `refreshing` during a refresh. In the row of
 * one member that would mean that it sends a request, which only the lock holder does. Null if the
 * member only waits for the holder's token.
 */
export function ownStage(
  name: string,
  { expiresAtMs, holder, stage, standby }: MemberReport,
  nowMs: number,
): Shown["stage"] {
  const isSending = stage === "refreshing" || stage === "retrying"
  if (!isSending || holder === name || standby === "active") return stage
  return (expiresAtMs ?? 0) > nowMs ? "ready" : null
}

function serverOf({ isOnline, server, standbyLogins }: Playground): DemoPicture["server"] {
  const { familiesRevoked, minted, posts, refreshes, tokensSentTwice } = server.counters()
  const dropping = server.knobs.dropReplyAfterCommit !== 0
  return {
    online: isOnline,
    dropping,
    posts,
    refreshes,
    sentTwice: tokensSentTwice,
    familiesRevoked,
    logins: minted + standbyLogins,
  }
}
