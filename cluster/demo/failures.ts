/**
 * The scenes in which a process is killed with SIGKILL: a member that has just received the new
 * tokens, and the leader.
 */

import type { AuthorizationServer } from "../authorization-server/start.ts"
import { endProcess, FINDS_SERVANTS, servantsOf } from "../processes.ts"
import type { Member } from "../harness/child.ts"
import { attempts } from "../harness/journals.ts"
import { leaderOf, requestCount, type Scene, SOON_MS, tokenOf } from "./scenes.ts"

/**
 * Delays the server's responses, so that the member can be partitioned before one arrives.
 */
const REPLY_DELAY_MS = 400
/** How long it may take until all members are voters, in ms. */
const VOTING_MS = 60_000
/** How long the other members ask for a token that they can't get. */
const VAIN_MS = 1_500

/** The member crashes after it has journaled the response, and before another member has it. */
export async function holderDies(scene: Scene): Promise<void> {
  const { world, story } = scene
  story.scene("4. Crash during a refresh: recovery from the journal")
  if (!world.isSafe) story.tell("New members become voters after ten seconds. Waiting for that.")
  await story.until("all three members to be voters", () => world.isSafe, VOTING_MS)
  story.tell("All three members are voters, so the cluster tolerates the loss of any one.")
  const { server } = world.account
  if (server === null) {
    story.tell("Skipped: an external server can't be made to delay its response.")
    return
  }
  if (!FINDS_SERVANTS) {
    story.tell("Skipped: on Windows, the demo can't find a member's refresh worker to kill it.")
    return
  }
  const leader = await leaderOf(scene)
  const [holder = leader] = world.others(leader.name)
  const others = world.others(holder.name)
  const head = world.generation(holder)
  const before = world.counts().posts
  const spent = await die(scene, server, holder)
  await demandInVain(scene, others, head, before)
  await saved(scene, server, { holder, head, before, spent })
}

/** @returns the number of the refresh token that was used. */
async function die(
  { world, story }: Scene,
  server: AuthorizationServer,
  holder: Member,
): Promise<number> {
  let spent: number | null = null
  world.account.onCommit = ({ token }) => {
    spent = token
    world.cut(holder.name)
  }
  server.knobs.delayAfterCommitMs = REPLY_DELAY_MS
  story.tell(
    `${holder.name} takes the refresh lock. The server delays its response by ${REPLY_DELAY_MS} ms.`,
  )
  // The member is killed before it can answer this.
  world.get(holder, "force").catch(() => undefined)
  await story.until("the server to issue the next pair", () => spent !== null, SOON_MS)
  story.tell(
    `The server rotates the refresh token. ${holder.name} is partitioned before the response arrives.`,
  )
  const path = world.journalPath(holder.name)
  const recorded = (): boolean => attempts(path).some(({ phase }) => phase === "answered")
  await story.until("the response in the lock holder's journal", recorded, SOON_MS)
  // Kill the refresh worker too. Otherwise it would start a member that commits the response,
  // over connections that bypass the partition.
  for (const servant of servantsOf(path)) endProcess(servant.pid)
  await story.doing("the lock holder to exit", holder.kill())
  world.account.onCommit = () => undefined
  server.knobs.delayAfterCommitMs = 0
  story.tell(
    `kill -9 ${holder.name} and its refresh worker. The new tokens exist only in its journal.`,
  )
  return spent ?? 0
}

async function demandInVain(
  { world, story }: Scene,
  others: readonly Member[],
  head: number,
  before: number,
): Promise<void> {
  const names = others.map(({ name }) => name).join(" and ")
  story.tell(`${names} ask for a new token, but can't know whether the refresh token was used.`)
  const insisted = await story.doing(
    "the other members to time out",
    Promise.all(others.map((one) => world.get(one, "force", VAIN_MS))),
  )
  await story.check("the refresh lock prevents a second request", {
    expected: "1 request in total, and TIMEOUT at both",
    holds: () => world.counts().posts === before + 1 && insisted.every((one) => one === "TIMEOUT"),
    seen: () =>
      `${requestCount(world.counts().posts - before)} in total; ${others
        .map(({ name }, at) => `${name} got ${tokenOf(insisted[at])}`)
        .join(", ")}`,
  })
  const served = await Promise.all(others.map((one) => world.get(one, "need")))
  const statuses = (await world.use(others)) ?? []
  await story.check("both keep serving the cached access token", {
    expected: `generation ${head} and HTTP 200 at both`,
    holds: () =>
      served.every((one) => typeof one !== "string" && one.generation === head) &&
      statuses.every((status) => status === 200),
    seen: () => `${world.generations(others)}; HTTP ${statuses.join(", ")}`,
  })
}

interface Death {
  readonly holder: Member
  readonly head: number
  readonly before: number
  readonly spent: number
}

async function saved(
  { world, story }: Scene,
  server: AuthorizationServer,
  { holder, head, before, spent }: Death,
): Promise<void> {
  world.heal(holder.name)
  await story.doing(`${holder.name} to restart`, holder.start())
  story.tell(`${holder.name} restarts, and the partition heals.`)
  await story.check(`${holder.name} recovers the new tokens from its journal`, {
    expected: `generation ${head + 1} at every member`,
    holds: () => world.all(head + 1),
    seen: () => world.generations(),
    withinMs: 2 * SOON_MS,
  })
  const of = (): number => server.counters().postsPerToken[spent] ?? 0
  await story.check("the old refresh token was sent once", {
    expected: "1 request with it and no grant revoked",
    holds: () =>
      of() === 1 && world.counts().posts === before + 1 && world.counts().familiesRevoked === 0,
    seen: () => `${requestCount(of())}, ${world.counts().familiesRevoked} grants revoked`,
  })
}

/**
 * The leader crashes. The others elect a new one and continue. The old leader returns and catches
 * up.
 */
export async function leaderDies(scene: Scene): Promise<void> {
  const { world, story } = scene
  story.scene("5. Leader crash: election")
  const leader = await leaderOf(scene)
  const others = world.others(leader.name)
  const [asker = leader] = others
  const head = world.generation(asker)
  const before = world.counts().posts
  const term = world.term()
  await story.doing("the leader to exit", leader.kill())
  const killedAt = performance.now()
  story.tell(
    `kill -9 ${leader.name}, the leader in term ${term}. An application on ${asker.name} asks for a new token.`,
  )
  await story.doing("a refresh without the old leader", world.get(asker, "force"))
  const ms = Math.round(performance.now() - killedAt)
  await story.check("the other two hold an election", {
    expected: `another leader, in a term after ${term}`,
    holds: () => world.leader() !== null && world.leader() !== leader && world.term() > term,
    seen: () => world.leadership(),
    withinMs: SOON_MS,
  })
  await story.check("the refresh succeeds", {
    expected: `1 request and generation ${head + 1} at both`,
    holds: () =>
      world.all(head + 1, others) &&
      world.counts().posts === before + 1 &&
      world.refresher(head + 1) !== null &&
      world.refresher(head + 1) !== leader.name,
    seen: () =>
      `${requestCount(world.counts().posts - before)}, ${ms} ms after the crash; ` +
      world.generations(others),
    withinMs: SOON_MS,
  })
  await story.doing(`${leader.name} to restart`, leader.start())
  await story.check("the old leader restarts and catches up", {
    expected: `generation ${head + 1} at every member`,
    holds: () => world.all(head + 1),
    seen: () => world.generations(),
    withinMs: SOON_MS,
  })
}
