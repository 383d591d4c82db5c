// What a member may write into the log if it may not refresh, even with another program than ours.
// No rule of the log lets it share the login, end it, or decide who belongs to the cluster. Also
// tests the errors that an honest member returns to its user.

import { createHash } from "node:crypto"
import { beforeEach, describe, expect, test } from "vitest"
import { newestPosition } from "../../../src/core/refresh/state/audit-log.ts"
import { publicKeyFromMemberId } from "../../../src/core/refresh/state/member-id.ts"
import type { Capability, ClusterState, LogEntry } from "../../../src/core/refresh/types.ts"
import { identityFrom } from "../../../src/io/crypto/identity.ts"
import { nodeCrypto } from "../../../src/io/crypto/node-crypto.ts"
import { signEntry } from "../../../src/member/state/signed-entries.ts"
import { nextKeys } from "../../../src/member/state/token-keys.ts"
import { CLUSTER } from "../../../cluster/simulate/world/world.ts"
import { Scenario } from "../../../cluster/simulate/scenario/scenario.ts"

/** Sends the leader an entry that this member signed, and waits for the result. */
async function says(cluster: Scenario, at: number, entry: LogEntry): Promise<void> {
  const { id: by } = cluster.member(at)
  const { auditLog, level } = cluster.state(at)
  const identity = identityFrom(createHash("sha512").update(`member ${at}`).digest())
  const mark = { by, atMs: 1_800_000_000_000, after: newestPosition(auditLog), level }
  const data = signEntry(entry, mark, CLUSTER, { crypto: nodeCrypto, identity })
  cluster.member(at).crash()
  const transport = cluster.world.network.transport(by)
  await transport.start({ message: () => {}, peer: () => {} })
  await cluster.runFor(1_000)
  const message = { type: "forward", term: cluster.raft(0).term, id: "lie", data } as const
  transport.send(cluster.status(0).leader ?? "", { type: "raft", message })
  await cluster.runFor(3_000)
}

const membersOf = (cluster: Scenario): readonly string[] =>
  cluster.status(0).members.map(({ capability, id }) => `${id} ${capability}`)

test.each<Capability>(["witness", "owner-only"])(
  "a member that is %s goes on although it can't read the client's secret",
  async (capability) => {
    const cluster = await Scenario.loggedIn()
    const at = await cluster.admit(0, capability)
    const settings = { ...cluster.settings(), clientAuthentication: "client_secret_basic" } as const
    await cluster.finish(cluster.at(0).configure(settings, "secret"))
    await cluster.runFor(5_000)

    cluster.member(at).crash()
    cluster.member(at).start()
    await cluster.runFor(5_000)

    expect(cluster.status(at)).toMatchObject({ cause: null, leader: expect.any(String) })
  },
)

describe.each<Capability>(["witness", "owner-only"])("a member that is %s", (capability) => {
  let cluster: Scenario
  let at: number
  let self: string
  let state: ClusterState

  beforeEach(async () => {
    cluster = await Scenario.loggedIn()
    at = await cluster.admit(0, capability)
    await cluster.runFor(5_000)
    self = cluster.member(at).id
    state = cluster.state(at)
  })

  test("a member with limited rights cannot replace the cluster's keys", async () => {
    const before = state.keys.at(-1)?.number

    await says(cluster, at, { type: "keys", keys: nextKeys(state, nodeCrypto) })
    cluster.demand(1)
    await cluster.until("they refresh", () => cluster.all("1.2"))

    expect(cluster.state(0).pair?.refreshBox.key).toBe(before)
  })

  test.each<[string, (state: ClusterState, self: string) => LogEntry]>([
    [
      "makes itself a full one",
      ({ keys, members }, id) => {
        const [me] = members.filter((one) => one.id === id)
        const wraps = [{ key: keys.at(-1)?.number ?? 0, access: null, refresh: null }]
        const member = { ...me!, id: `${publicKeyFromMemberId(id)}.2`, capability: "full" as const }
        return { type: "admit", member, wraps, replaces: id, atMs: 1 }
      },
    ],
    [
      "removes another one",
      ({ members }) => ({ type: "remove", member: members[1]!.id, holderIsGone: true }),
    ],
    ["ends the login", ({ epoch }) => ({ type: "logout", epoch })],
    [
      "puts a login of its own in its place",
      ({ epoch, pair }, by) => ({
        type: "login",
        pair: { ...pair!, epoch: epoch + 1, generation: 1, parent: null, by },
      }),
    ],
    [
      "hands in a pair that it cannot have received",
      ({ pair }, by) => {
        const { lineage: parent } = pair!
        const forged = { ...pair!, generation: 2, parent, lineage: "junk", by }
        return { type: "result", pair: forged, lock: null, signature: new Uint8Array(64) }
      },
    ],
    [
      "changes how the provider is asked",
      ({ provider }) => {
        const settings = { ...provider!.settings, replayPolicy: { type: "multi-use" as const } }
        return { type: "provider", settings, secretBox: null }
      },
    ],
  ])("a member with limited rights never %s", async (_, lie) => {
    const before = membersOf(cluster)

    await says(cluster, at, lie(state, self))

    expect(membersOf(cluster)).toEqual(before)
    expect(cluster.all("1.1")).toBe(true)
    expect(cluster.at(0).provider()?.replayPolicy.type).toBe("strict")
  })

  test("a member with limited rights names the members on which a rejected command can be run", async () => {
    const [laptop] = state.members
    const { newcomer } = cluster.world.arrive()

    for (const [act, asked] of [
      ["remove it", cluster.at(at).remove(laptop!.id, true)],
      ["invite", cluster.at(at).admit(newcomer)],
      ["log out", cluster.at(at).logout()],
    ] as const) {
      const hint = `${act} on m0 or m1 or m2`
      await expect(asked).rejects.toMatchObject({ code: "DECLINED", kind: "refused", hint })
    }
  })

  test("a member with limited rights may leave", async () => {
    await cluster.finish(cluster.at(at).leave())

    expect(cluster.status(0).members).toHaveLength(3)
  })
})
