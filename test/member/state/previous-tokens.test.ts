// A member that has the keys can sign anything. Even so, the last working pair must not be lost
// (attack 9).
import { createHash } from "node:crypto"
import { expect, test } from "vitest"
import type { ReplayPolicy } from "../../../src/core/oauth/types.ts"
import { resultStatement } from "../../../src/core/refresh/state/signed-text.ts"
import type { ResultEntry, TokenPair } from "../../../src/core/refresh/types.ts"
import { identityFrom } from "../../../src/io/crypto/identity.ts"
import { nodeCrypto } from "../../../src/io/crypto/node-crypto.ts"
import { encryptTokenPair } from "../../../src/member/state/encrypted-tokens.ts"
import { StateMachine } from "../../../src/member/state/state-machine.ts"
import { ServerClock } from "../../../src/member/time/server-clock.ts"
import { memberClock, virtualScheduler } from "../../../cluster/simulate/world/clock.ts"
import { refreshTokenOf } from "../../../cluster/simulate/world/server.ts"
import { memoryStorage } from "../../../cluster/simulate/world/storage.ts"
import { CLUSTER } from "../../../cluster/simulate/world/world.ts"
import { Scenario } from "../../../cluster/simulate/scenario/scenario.ts"

const LIAR = 2

/** Member 2 with everything that it knows, but with another program than ours. */
class Liar {
  readonly #cluster: Scenario
  readonly #stateMachine: StateMachine
  readonly #identity = identityFrom(createHash("sha512").update(`member ${LIAR}`).digest())

  constructor(cluster: Scenario) {
    const { id: self } = cluster.member(LIAR)
    cluster.member(LIAR).crash()
    const server = new ServerClock(memberClock(virtualScheduler()), memoryStorage())
    const parts = { self, crypto: nodeCrypto, identity: this.#identity, server }
    this.#cluster = cluster
    this.#stateMachine = new StateMachine(parts, CLUSTER, [])
    this.hears(LIAR)
  }

  /** Learns the state on this member's disk. */
  hears(at: number): void {
    this.#stateMachine.replaceState(this.#cluster.state(at))
  }

  /** Returns a `result` entry that follows the current pair, after `change` has altered it. */
  #lie(
    change: (pair: TokenPair) => TokenPair,
    currentPair = this.#stateMachine.state.pair,
    accessToken = "junk-access",
  ): ResultEntry {
    const { keyring } = this.#stateMachine.secrets
    if (currentPair === null) throw new Error("no head")
    const forged = encryptTokenPair(CLUSTER, keyring, nodeCrypto, {
      epoch: currentPair.epoch,
      generation: currentPair.generation + 1,
      parent: currentPair.lineage,
      refreshToken: "junk-refresh",
      refreshParameters: null,
      tokens: {
        accessToken,
        tokenType: "Bearer",
        refreshToken: "junk-refresh",
        expiresInSeconds: 600,
        refreshExpiresInSeconds: null,
        scope: null,
        subject: null,
      },
      issuedAtMs: currentPair.issuedAtMs,
      resent: false,
      by: currentPair.by,
    })
    const pair = change({ ...forged, by: this.#cluster.member(LIAR).id })
    const signature = this.#identity.sign(Buffer.from(resultStatement(CLUSTER, pair, null), "utf8"))
    return { type: "result", pair, lock: null, signature }
  }

  /** Sends the entry to the leader. */
  says(change: (pair: TokenPair) => TokenPair, currentPair?: TokenPair | null): void {
    const lie = this.#lie(change, currentPair)
    const data = this.#stateMachine.sign(lie)
    const leader = this.#cluster.status(0).leader ?? ""
    const { network } = this.#cluster.world
    const transport = network.transport(this.#cluster.member(LIAR).id)
    const term = this.#cluster.raft(0).term
    const message = { type: "forward", term, id: `lie ${lie.pair.generation}`, data } as const
    void transport.start({ message: () => {}, peer: () => {} })
    this.#cluster.world.scheduler.schedule(this.#cluster.nowMs + 1_000, () => {
      transport.send(leader, { type: "raft", message })
    })
  }

  /** Sends the entry to the member that says that this one was removed. */
  surrenders(change: (pair: TokenPair) => TokenPair, accessToken?: string): void {
    const lie = this.#lie(change, undefined, accessToken)
    const transport = this.#cluster.world.network.transport(this.#cluster.member(LIAR).id)
    void transport.start({
      message: () => {},
      peer: () => {},
      dismissed: () => Promise.resolve([lie]),
    })
  }
}

async function lied(
  policy: ReplayPolicy,
  change: (pair: TokenPair) => TokenPair,
): Promise<Scenario> {
  const cluster = await Scenario.loggedIn({ policy })
  await cluster.runFor(1_000)
  new Liar(cluster).says(change)
  return cluster
}

const STRICT = { type: "strict" } as const
const junk = { algorithm: "A256GCM", key: 1, bytes: new Uint8Array(60) }

test.each<[string, (pair: TokenPair) => TokenPair]>([
  ["a refresh token that does not open", (pair) => ({ ...pair, refreshBox: junk })],
  ["an access token that does not open", (pair) => ({ ...pair, accessBox: junk })],
  ["another refresh token than it names", (pair) => ({ ...pair, lineage: "somebody else's" })],
  ["boxes of another place", (pair) => ({ ...pair, refreshBox: pair.accessBox })],
])(
  "a committed pair with %s is replaced by the previous pair, which is refreshed",
  async (_, change) => {
    const cluster = await lied(STRICT, change)
    const token = cluster.at(0).token()?.accessToken

    await cluster.until("the former pair is back", () => cluster.all("1.3"))
    expect(cluster.at(0).token()?.accessToken).toBe(token)
    cluster.demand(1)
    await cluster.until("it is refreshed", () => cluster.all("1.4"))

    expect(cluster.world.server.counts).toMatchObject({ posts: 1, refreshes: 1, sentTwice: 0 })
  },
)

test("two invalid pairs in a row do not displace the last good pair", async () => {
  const cluster = await Scenario.loggedIn()
  await cluster.runFor(1_000)
  const liar = new Liar(cluster)
  liar.says((pair) => ({ ...pair, refreshBox: junk }))
  await cluster.until("the former pair is back", () => cluster.all("1.3"))
  liar.hears(0)
  liar.says((pair) => ({ ...pair, accessBox: junk }))
  await cluster.until("it is back again", () => cluster.all("1.5"))

  cluster.demand(0)
  await cluster.until("it is refreshed", () => cluster.all("1.6"))

  expect(cluster.world.server.counts).toMatchObject({ refreshes: 1, sentTwice: 0 })
})

const asIs = (pair: TokenPair): TokenPair => pair

test.each([
  ["a rejection", false],
  ["a takeover that is rejected too", true],
])("%s leaves room for the newer pairs of an absent member", async (_, takesOver) => {
  const cluster = await Scenario.loggedIn({ policy: { type: "idempotent" }, fallback: "eager" })
  const [a = "", b = "", absent = ""] = cluster.members.map(({ id }) => id)
  cluster.demand(2, true)
  await cluster.until("the others keep the previous pair", () => cluster.all("1.2"))
  cluster.world.network.partition([[a, b], [absent]])
  for (const head of ["1.3", "1.4"]) {
    cluster.demand(2, true)
    await cluster.until("it has refreshed alone", () => cluster.heads()[2] === head, 60_000)
  }
  const working = cluster.at(2).token()?.accessToken
  cluster.demand(0, true)
  await cluster.until("the others are rejected", () => cluster.status(0).stage === "relogin")
  if (takesOver) await cluster.finish(cluster.at(0).takeOver(false))
  await cluster.runFor(5_000)
  expect(cluster.world.server.counts.rejected).toBe(takesOver ? 2 : 1)

  cluster.world.network.heal()

  await cluster.until("all have the newest pair", () => cluster.all("1.4"), 120_000)
  expect(cluster.at(0).token()?.accessToken).toBe(working)
})

test("two false pairs in a row that look like tokens do not displace the last good pair", async () => {
  const cluster = await Scenario.loggedIn({ policy: { type: "multi-use" } })
  await cluster.runFor(1_000)
  const liar = new Liar(cluster)
  liar.says(asIs)
  await cluster.until("all have the first", () => cluster.all("1.2"))
  liar.hears(0)
  liar.says(asIs)
  await cluster.until("all have the second", () => cluster.all("1.3"))

  cluster.demand(0, true)
  await cluster.until("the server rejects it", () => cluster.status(0).stage === "relogin")
  await cluster.finish(cluster.at(0).takeOver(false))
  await cluster.until("the good pair was refreshed", () => cluster.all("1.4"))

  expect(cluster.world.server.counts).toMatchObject({ refreshes: 1 })
})

test("under strict the user decides whether the previous pair is used again, and is told the risk", async () => {
  const cluster = await rejectedForgery()
  await cluster.runFor(60_000)
  expect(cluster.world.server.counts.posts).toBe(1)

  const holder = cluster.member(LIAR).id
  expect(await cluster.finish(cluster.at(1).takeOver(true))).toEqual({
    type: "risky",
    because: "refused",
    holder,
  })
  await cluster.finish(cluster.at(1).takeOver(false))
  await cluster.until("the former pair was refreshed", () => cluster.all("1.3"))

  expect(cluster.world.server.counts).toMatchObject({ refreshes: 1, sentTwice: 0 })
})

/** The server has rejected a forged pair, and members 0 and 1 have the previous one. */
async function rejectedForgery(): Promise<Scenario> {
  const cluster = await lied(STRICT, asIs)
  cluster.waive(7, "a forged pair has displaced the valid one, and only the user may go back")
  await cluster.until("all have the junk", () => cluster.all("1.2"))
  cluster.demand(0, true)
  await cluster.until("nobody can log in", () =>
    cluster.stages().every((stage) => stage === "relogin invalid_grant"),
  )
  return cluster
}

test("a takeover never commits the previous token, which it has used", async () => {
  const cluster = await rejectedForgery()
  const seen = new Set()
  cluster.at(0).subscribe((event) => {
    if (event.type === "token") seen.add(refreshTokenOf(cluster.at(0).token()?.accessToken ?? ""))
  })

  await cluster.finish(cluster.at(1).takeOver(false))
  await cluster.runFor(5_000)

  expect(seen).toEqual(new Set([cluster.world.server.currentOf(1)]))
})

test("the pair from a takeover with the previous token survives a crash before its commit", async () => {
  const cluster = await rejectedForgery()
  const { network, server } = cluster.world
  network.partition(cluster.members.map(({ id }) => [id]))
  // A leader would have the entry on its disk.
  const follower = cluster.status(0).role === "leader" ? 1 : 0
  await cluster.finish(cluster.at(follower).takeOver(false))
  await cluster.runFor(20_000)
  expect(server.counts.refreshes).toBe(1)

  cluster.member(follower).crash()
  network.heal()
  cluster.member(follower).start()
  await cluster.runFor(60_000)

  expect(cluster.stages()).toEqual(["ready", "ready"])
  cluster.demand(0, true)
  await cluster.until("the login goes on", () => server.counts.refreshes === 2, 600_000)
  expect(server.counts).toMatchObject({ sentTwice: 0, revoked: 0 })
})

test("if the server keeps the previous token, the new pair has that token", async () => {
  const cluster = await rejectedForgery()
  const { server } = cluster.world
  server.setFaults({ keepsToken: true })
  await cluster.finish(cluster.at(1).takeOver(false))
  await cluster.runFor(5_000)

  cluster.demand(0, true)

  await cluster.until("the login goes on", () => server.counts.refreshes === 2, 600_000)
  expect(server.counts.rejected).toBe(1)
})

test("once the previous token was rejected too, the next takeover sends the current one", async () => {
  const cluster = await Scenario.loggedIn({ fallback: "eager" })
  const { server } = cluster.world
  cluster.demand(2, true)
  await cluster.until("the others keep the previous pair", () => cluster.all("1.2"))
  cluster.waive(7, "the server rejects a token that it still counts as valid")
  server.setFaults({ isWrong: true })
  cluster.demand(0, true)
  await cluster.until("the server rejects it", () => cluster.status(0).stage === "relogin")
  await cluster.finish(cluster.at(0).takeOver(false))
  await cluster.runFor(5_000)
  server.setFaults({ isWrong: false, keepsToken: true })

  await cluster.finish(cluster.at(0).takeOver(false))

  await cluster.until("the current pair was refreshed", () => cluster.all("1.3"))
  expect(server.counts).toMatchObject({ refreshes: 2, revoked: 0 })
  // The rejection of the previous token must not count against the one that the server has kept.
  for (const at of [1, 2]) cluster.member(at).crash()
  cluster.demand(0, true)
  await cluster.until("it refreshes alone", () => cluster.all("1.4"), 600_000)
})

const foreign = { ...junk, key: 7 }
test.each<[string, boolean, (pair: TokenPair) => TokenPair, string?]>([
  ["that cannot have spent the token", false, asIs],
  ["with another refresh token than it names", true, (pair) => ({ ...pair, lineage: "another" })],
  [
    "under keys that nobody has",
    true,
    (pair) => ({ ...pair, accessBox: foreign, refreshBox: foreign }),
  ],
  ["with more than the log has room for", true, asIs, "long".repeat(15_500)],
])("a pair from a removed device %s is not accepted", async (_, isHolder, change, accessToken) => {
  const cluster = await Scenario.loggedIn()
  await cluster.runFor(1_000)
  // No member can refresh for a while. What the member knows about the lineage still counts.
  cluster.world.setRoute({ refused: isHolder ? 0 : 1, requestLost: 1 })
  if (isHolder) {
    cluster.demand(LIAR, true)
    await cluster.until("it has a turn", () => cluster.status(0).holder === cluster.member(LIAR).id)
  }
  const liar = new Liar(cluster)
  await cluster.finish(cluster.at(0).remove(cluster.member(LIAR).id, true))

  liar.surrenders(change, accessToken)
  await cluster.runFor(30_000)

  expect(cluster.heads()).toEqual(["1.1", "1.1"])
  expect(cluster.status(0).quorum).toBe(true)
})

test("a member deletes the previous pair a minute after its callers began to use the new one", async () => {
  const cluster = await Scenario.loggedIn()
  await cluster.runFor(1_000)
  const boxes = [cluster.state(0).pair?.refreshBox.bytes]
  const isKept = (at: number): readonly boolean[] => {
    const { persisted } = cluster.member(at).disk.content
    const disk = Buffer.concat([
      persisted?.snapshot.data ?? new Uint8Array(),
      ...(persisted?.entries ?? []).map((entry) =>
        entry.type === "app" ? entry.data : new Uint8Array(),
      ),
    ])
    return boxes.map((encrypted) => disk.includes(Buffer.from(encrypted ?? "no pair")))
  }
  const refresh = async (by: number, currentPair: string): Promise<void> => {
    cluster.demand(by)
    await cluster.until("it is refreshed", () => cluster.all(currentPair))
    boxes.push(cluster.state(by).pair?.refreshBox.bytes)
    await cluster.runFor(1_000)
  }

  await refresh(1, "1.2")
  expect([isKept(0), isKept(1)]).toEqual([
    [true, true],
    [false, true],
  ])
  await refresh(2, "1.3")
  expect([isKept(0), isKept(2)]).toEqual([
    [false, true, true],
    [false, false, true],
  ])
  cluster.at(0).used()
  await cluster.runFor(59_000)
  cluster.at(0).used()
  await cluster.runFor(1_000)
  expect(isKept(0)).toEqual([false, true, true])
  cluster.at(0).used()
  await cluster.runFor(1_000)
  expect(isKept(0)).toEqual([false, false, true])
})

test("a pair under keys that a removed member knows is encrypted again with the new keys", async () => {
  const cluster = await Scenario.loggedIn()
  const removed = await cluster.admit(0)
  await cluster.until("it has the token", () => cluster.all("1.1"))
  const { id } = cluster.status(removed).members.find(({ self }) => self) ?? { id: "" }
  // This member's program never learns the new keys.
  const liar = new Liar(cluster)
  await cluster.finish(cluster.at(0).remove(id, false))
  await cluster.until("they refreshed", () => cluster.heads()[0] === "1.2")

  liar.says(asIs, cluster.state(0).pair)
  await cluster.until("it is encrypted again", () => cluster.heads()[0] === "1.4")

  const { keys, pair } = cluster.state(0)
  expect([keys.at(-1)?.number, pair?.accessBox.key, pair?.refreshBox.key]).toEqual([3, 3, 3])
})
