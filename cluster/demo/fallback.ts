/**
 * The scene in which the cluster loses its quorum. The last member goes through the stages,
 * refreshes its standby login locally, and returns to the shared login.
 */

import { describeStage } from "../../src/index.ts"
import type { AuthorizationServer } from "../authorization-server/start.ts"
import type { Member } from "../harness/child.ts"
import { leaderOf, requestCount, type Scene, SOON_MS, tokenOf } from "./scenes.ts"

/**
 * The lifetime of the last shared token, in seconds. It is refreshed after 60 % of that, so even a
 * busy machine must have killed the other members by then.
 */
const SHORT_LIFE_SECONDS = 12
/** The lifetime of the first standby token, in seconds. The scene waits for its refresh. */
const STANDBY_LIFE_SECONDS = 5
/** How often the application asks for its token, in ms. */
const USE_EVERY_MS = 300
/** How long the application waits for a token that it can't get, in ms. */
const TIMEOUT_MS = 500
/** The limit for a step that includes an expiry or an election, in ms. */
const STEP_MS = SHORT_LIFE_SECONDS * 1_000 + SOON_MS

export async function quorumLost(scene: Scene): Promise<void> {
  const { world, story } = scene
  story.scene("6. Quorum lost: local fallback")
  const { server } = world.account
  if (server === null) return story.tell("Skipped: a standby login at this server needs a user.")
  const leader = await leaderOf(scene)
  const [survivor = leader] = world.others(leader.name)
  const usualLife = server.knobs.accessTokenTtlSeconds
  server.knobs.accessTokenTtlSeconds = SHORT_LIFE_SECONDS
  await loseQuorum(scene, survivor)
  const use = setInterval(() => void world.get(survivor, "need").catch(() => {}), USE_EVERY_MS)
  try {
    await degrade(scene, survivor)
    await fallBack(scene, survivor, server, usualLife)
    await rejoin(scene, survivor)
  } finally {
    clearInterval(use)
  }
}

async function loseQuorum({ world, story }: Scene, survivor: Member): Promise<void> {
  const others = world.others(survivor.name)
  const generation = world.generation(survivor) + 1
  await story.doing("a short-lived token", world.get(survivor, "force"))
  await story.until("every member to have it", () => world.all(generation), SOON_MS)
  await story.doing("two members to exit", Promise.all(others.map((one) => one.kill())))
  story.tell(
    `Access tokens now expire after ${SHORT_LIFE_SECONDS} s. kill -9 ${namesOf(others)}: ` +
      "1 of 3 voters is left, and a quorum is 2.",
  )
  const served = await story.doing("the cached token", world.get(survivor, "need"))
  await story.check(`${survivor.name} serves its cached access token`, {
    expected: `generation ${generation}`,
    holds: () => typeof served !== "string" && served.generation === generation,
    seen: () => tokenOf(served),
  })
}

async function degrade({ world, story }: Scene, survivor: Member): Promise<void> {
  const before = world.counts().posts
  await story.check("quorum lost, and the token has expired", {
    expected: "stage connecting, cause no_quorum",
    holds: () => survivor.seen?.stage === "connecting" && survivor.seen.cause === "no_quorum",
    seen: () => stageOf(survivor),
    withinMs: STEP_MS,
  })
  const served = await story.doing("a timeout", world.get(survivor, "need", TIMEOUT_MS))
  await story.check("the shared refresh token is not sent without a quorum", {
    expected: "0 requests, and TIMEOUT",
    holds: () => world.counts().posts === before && served === "TIMEOUT",
    seen: () => `${requestCount(world.counts().posts - before)}; getToken: ${tokenOf(served)}`,
  })
}

async function fallBack(
  { world, story }: Scene,
  survivor: Member,
  server: AuthorizationServer,
  usualLife: number,
): Promise<void> {
  await story.until("the button", () => survivor.seen?.standby === "needed", STEP_MS)
  story.tell(`The user sees "${titleOf(survivor, world.members)}".`)
  story.tell(`The user creates a standby login: a second grant that only ${survivor.name} holds.`)
  const before = world.counts().posts
  server.knobs.accessTokenTtlSeconds = STANDBY_LIFE_SECONDS
  await story.doing("the standby login", survivor.ask({ type: "standby-login" }))
  server.knobs.accessTokenTtlSeconds = usualLife
  const refreshes = (): number => survivor.seen?.fallbackRefreshes ?? 0
  await story.until("a local refresh", () => refreshes() > 0, STEP_MS)
  const [status] = (await story.doing("an API request", world.use([survivor]))) ?? []
  await story.check(`local fallback: ${survivor.name} refreshes its standby login`, {
    expected: "1 request for each local refresh and HTTP 200, without a quorum",
    holds: () =>
      survivor.seen?.standby === "active" &&
      !survivor.seen.quorum &&
      world.counts().posts === before + refreshes() &&
      status === 200,
    seen: () =>
      `${requestCount(world.counts().posts - before)}, HTTP ${status}, ${stageOf(survivor)}`,
    withinMs: SOON_MS,
  })
}

async function rejoin({ world, story }: Scene, survivor: Member): Promise<void> {
  const others = world.others(survivor.name)
  await story.doing("two members to restart", Promise.all(others.map((one) => one.start())))
  story.tell(`${namesOf(others)} restart.`)
  await story.check("quorum restored", {
    expected: "a leader, and a quorum at every member",
    holds: () => world.leader() !== null && world.members.every(({ seen }) => seen?.quorum),
    seen: () => world.leadership(),
    withinMs: STEP_MS,
  })
  const isBack = (): boolean => survivor.seen?.standby === "ready"
  await story.until(`${survivor.name} to return to the shared login`, isBack, STEP_MS)
  const tokens = await story.doing(
    "a token at every member",
    Promise.all(world.members.map((one) => world.get(one, "need"))),
  )
  // A member's generation also counts the tokens of its standby login, so compare the hashes.
  const hashes = tokens.flatMap((token) => (typeof token === "string" ? [] : [token.hash]))
  const same = hashes.filter((hash) => hash === hashes[0]).length
  await story.check(`${survivor.name} rejoins the shared login`, {
    expected: "the same access token at all members",
    holds: () => same === world.members.length,
    seen: () => `${same} members have the same access token`,
  })
}

function namesOf(members: readonly Member[]): string {
  return members.map(({ name }) => name).join(" and ")
}

function stageOf({ seen }: Member): string {
  if (seen === null) return "not running"
  return seen.cause === null ? `stage ${seen.stage}` : `stage ${seen.stage} (${seen.cause})`
}

function titleOf({ name: own, seen }: Member, all: readonly Member[]): string {
  const members = all.map(({ name }) => ({ id: name, name, self: name === own, connected: false }))
  return seen === null ? "" : describeStage({ ...seen, members, suspects: [] }).title
}
