/**
 * The page's view of the cluster, combined from the members' own views and the server's counters.
 */

import type { Member as Shown } from "../../../packages/gateway/src/dashboard/page/picture.ts"
import type { ActivityLog } from "../../../packages/gateway/src/dashboard/activity-log.ts"
import type { DashboardLog } from "./log.ts"
import { stageTextsOf } from "../../../packages/gateway/src/dashboard/content.ts"
import type { Member } from "../child.ts"
import type { DemoPicture } from "./picture.ts"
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
function whole({
  lives,
  playground,
}: Watched): Omit<DemoPicture, "demo" | "format" | "log" | "refreshes" | "server" | "story"> {
  const { world } = playground
  const members = world.members.map((one) => viewOfMember(one, playground))
  const awake = world.members.filter((one) => playground.stateOf(one) === "up")
  const [best] = awake.toSorted((a, b) => rank(b) - rank(a))
  const seen = best?.seen ?? null
  const { cause = "no_quorum", epoch = 0, expiresAtMs = null, generation = 0 } = seen ?? {}
  const stage = seen?.stage ?? "connecting"
  const known = members.map(({ id, name, self, state }) => ({
    id,
    name,
    self,
    connected: state === "up",
  }))
  return {
    stage,
    said: stageTextsOf({ stage, cause, suspects: [], members: known }),
    nextMs: seen?.nextAttemptAtMs ?? null,
    epoch,
    generation,
    life:
      expiresAtMs === null ? null : { fromMs: firstSeen(lives, expiresAtMs), untilMs: expiresAtMs },
    quorum: seen?.quorum ?? false,
    leader: seen?.leader ?? null,
    holder: seen?.holder ?? null,
    members,
    links: world.members.flatMap(({ name, seen: own }) =>
      (own?.peers ?? []).filter((peer) => name < peer).map((peer) => [name, peer] as const),
    ),
  }
}

function rank({ seen }: Member): number {
  if (seen === null) return -1
  return (seen.quorum ? 1e12 : 0) + seen.epoch * 1e6 + seen.generation
}

function firstSeen(lives: Map<number, number>, untilMs: number): number {
  const key = Math.round(untilMs / 1_000)
  const known = lives.get(key) ?? lives.get(key - 1) ?? lives.get(key + 1)
  if (known !== undefined) return known
  lives.clear()
  lives.set(key, Date.now())
  return Date.now()
}

function viewOfMember(member: Member, playground: Playground): Shown {
  const { name, seen } = member
  const role = seen === null ? null : seen.role
  return {
    id: name,
    name,
    self: false,
    role: role as Shown["role"],
    generation: seen?.generation ?? null,
    stage: seen?.stage ?? null,
    state: playground.stateOf(member),
  }
}

function serverOf({ isOnline, server }: Playground): DemoPicture["server"] {
  const { familiesRevoked, minted, posts, refreshes, tokensSentTwice } = server.counters()
  const dropping = server.knobs.dropReplyAfterCommit !== 0
  return {
    online: isOnline,
    dropping,
    posts,
    refreshes,
    sentTwice: tokensSentTwice,
    familiesRevoked,
    logins: minted,
  }
}
