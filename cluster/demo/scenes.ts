/**
 * The scenes without a killed process: one login, one refresh for all, a network partition,
 * and the totals.
 */

import type { Member } from "../harness/child.ts"
import type { Story } from "./story.ts"
import type { World } from "./world.ts"

export interface Scene {
  readonly world: World
  readonly story: Story
}

/** How long a change may take to reach all members, in ms. It takes far less. */
export const SOON_MS = 30_000
/** How long to wait for a request that must not come. */
const SILENCE_MS = 300

export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => void setTimeout(resolve, ms))
}

export function requestCount(count: number): string {
  return count === 1 ? "1 request" : `${count} requests`
}

/** Describes the result of `World.get`. */
export function tokenOf(result: { readonly generation: number } | string | undefined): string {
  if (result === undefined) return "nothing"
  return typeof result === "string" ? result : `generation ${result.generation}`
}

/** Waits until the running members agree on a leader. */
export async function leaderOf({ world, story }: Scene): Promise<Member> {
  await story.until("the members to agree on a leader", () => world.leader() !== null, SOON_MS)
  const leader = world.leader()
  if (leader === null) throw new Error("the leader stepped down immediately")
  return leader
}

export async function oneLogin({ world, story }: Scene): Promise<void> {
  story.scene("1. One login for three members")
  await story.doing("the three members to start", world.start())
  const pids = world.members.map(({ name, pid }) => `${name} ${pid}`).join(", ")
  story.tell(`Three processes are running (${pids}). The user logs in on laptop.`)
  const { tokens, issuedAtMs } = await world.account.login()
  await story.doing("the login on laptop", world.login("laptop", tokens, issuedAtMs))
  await story.check("the Raft log replicates the tokens", {
    expected: "generation 1 at every member",
    holds: () => world.all(1),
    seen: () => world.generations(),
    withinMs: SOON_MS,
  })
  await accepted({ world, story }, "the API accepts every member's access token")
}

/** All members call the API. Skipped for an external server, whose API is unknown. */
async function accepted({ world, story }: Scene, name: string): Promise<void> {
  const statuses = await story.doing("the API to accept the tokens", world.use(world.members))
  if (statuses === null) return
  await story.check(name, {
    expected: "HTTP 200 three times",
    holds: () => statuses.every((status) => status === 200),
    seen: () => `HTTP ${statuses.join(", ")}`,
  })
}

export async function oneRefresh(scene: Scene): Promise<void> {
  const { world, story } = scene
  story.scene("2. One refresh for all members")
  const leader = await leaderOf(scene)
  const [asker = leader] = world.others(leader.name)
  const head = world.generation(asker)
  const before = world.counts().posts
  story.tell(`${world.leadership()}. An application on ${asker.name} asks for a new token.`)
  await story.doing("the refresh", world.get(asker, "force"))
  await story.check("only the holder of the refresh lock refreshes", {
    expected: `1 request and generation ${head + 1} at every member`,
    holds: () =>
      world.all(head + 1) &&
      world.refresher(head + 1) !== null &&
      world.counts().posts === before + 1,
    seen: () =>
      `${world.refresher(head + 1) ?? "no member"} sent ` +
      `${requestCount(world.counts().posts - before)}; ${world.generations()}`,
    withinMs: SOON_MS,
  })
  await stampede(scene, head + 1)
}

/** Without coordination, all three would send the same refresh token and lose the grant. */
async function stampede({ world, story }: Scene, head: number): Promise<void> {
  await Promise.all(world.members.map((one) => world.get(one, "need")))
  const before = world.counts().posts
  story.tell("All three applications report at once that their access token was rejected.")
  await story.doing(
    "the concurrent refreshes",
    Promise.all(world.members.map((one) => world.get(one, "refused"))),
  )
  await pause(SILENCE_MS)
  await story.check("three concurrent callers share one refresh", {
    expected: `1 request and generation ${head + 1} at every member`,
    holds: () => world.all(head + 1) && world.counts().posts === before + 1,
    seen: () => `${requestCount(world.counts().posts - before)}; ${world.generations()}`,
    withinMs: SOON_MS,
  })
}

export async function partition(scene: Scene): Promise<void> {
  const { world, story } = scene
  story.scene("3. Network partition")
  const leader = await leaderOf(scene)
  const [isolated = leader] = world.others(leader.name)
  const majority = world.others(isolated.name)
  const head = world.generation(isolated)
  const before = world.counts().posts
  world.cut(isolated.name)
  story.tell(`${isolated.name} is partitioned from the other two members.`)
  await story.doing("a refresh by the majority", world.get(leader, "force"))
  await story.check("the majority keeps refreshing", {
    expected: `generation ${head + 1} everywhere but at ${isolated.name}`,
    holds: () => world.all(head + 1, majority) && world.generation(isolated) === head,
    seen: () => world.generations(),
    withinMs: SOON_MS,
  })
  world.heal(isolated.name)
  story.tell(`The partition heals. An application on ${isolated.name} asks for a new token.`)
  await story.doing(`the token at ${isolated.name}`, world.get(isolated, "refused"))
  await story.check(`${isolated.name} catches up instead of reusing its old refresh token`, {
    expected: `generation ${head + 1} at every member, and no further request`,
    holds: () => world.all(head + 1) && world.counts().posts === before + 1,
    seen: () => world.generations(),
    withinMs: SOON_MS,
  })
}

export async function checkAllTokens(scene: Scene): Promise<void> {
  scene.story.scene("7. Totals")
  await accepted(scene, "the API still accepts every member's access token")
}

/** Checks the totals of the whole run, even if an earlier check failed. */
export function printCounts({ world, story }: Scene): void {
  const { server } = world.account
  story.tell(`Counted by ${server === null ? "the members" : "the authorization server"}:`)
  const counts = world.counts()
  story.checkNow("no refresh token was sent twice", {
    expected: "0 reused",
    holds: () => counts.tokensSpentTwice === 0,
    seen: () => `${counts.tokensSpentTwice} reused`,
  })
  story.checkNow("the shared login survived", {
    expected: "0 grants revoked, and no member in the stage relogin",
    holds: () =>
      counts.familiesRevoked === 0 && counts.relogins === 0 && world.askedForLogin.length === 0,
    seen: () =>
      [
        `${counts.familiesRevoked} grants revoked`,
        ...world.askedForLogin.map((name) => `${name} reached the stage relogin`),
      ].join(", "),
  })
  story.checkNow("every refresh request succeeded", {
    expected: `${counts.posts} refreshes`,
    holds: () => counts.refreshes === counts.posts,
    seen: () => `${requestCount(counts.posts)}, ${counts.refreshes} refreshes`,
  })
  if (server === null) return
  const sent = world.sent()
  story.checkNow("the members' journals agree with the server", {
    expected: `${requestCount(counts.posts)}, 0 repeated`,
    holds: () => sent.posts === counts.posts && sent.twice === 0,
    seen: () => `${requestCount(sent.posts)} journaled, ${sent.twice} repeated`,
  })
}
