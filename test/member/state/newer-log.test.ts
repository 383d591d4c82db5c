// A newer release may raise the level of the log when all members can read it. If a user then goes
// back to an older program, that program must stop. With an old state it could use a refresh token
// that another member has already used.

import { createHash } from "node:crypto"
import { expect, test } from "vitest"
import { newestPosition } from "../../../src/core/refresh/state/audit-log.ts"
import { lastIndexOf } from "../../../src/core/raft/durability.ts"
import { termOf } from "../../../cluster/simulate/world/persisted.ts"
import type { Capability } from "../../../src/core/refresh/types.ts"
import { identityFrom } from "../../../src/io/crypto/identity.ts"
import { nodeCrypto } from "../../../src/io/crypto/node-crypto.ts"
import { signEntry } from "../../../src/member/state/signed-entries.ts"
import { CLUSTER } from "../../../cluster/simulate/world/world.ts"
import { encodeState } from "../../../src/io/wire/entries.ts"
import { pack, unpack } from "../../../src/io/wire/pack.ts"
import { speakFor, sendAs } from "../../helpers/liar.ts"
import { Scenario } from "../../../cluster/simulate/scenario/scenario.ts"

/** Returns an entry that raises the level, signed by this member's newer program. */
function levelEntry(cluster: Scenario, at: number, level: number, signer = at): Uint8Array {
  const { auditLog, level: known } = cluster.state(at)
  const told = {
    by: cluster.member(at).id,
    atMs: 1_800_000_000_000,
    after: newestPosition(auditLog),
  }
  const mark = known === undefined ? told : { ...told, level: known }
  const identity = identityFrom(createHash("sha512").update(`member ${signer}`).digest())
  return signEntry({ type: "level", level }, mark, CLUSTER, { crypto: nodeCrypto, identity })
}

/**
 * Becomes the leader and has the others commit the entry. The member at `at` is gone from then on.
 */
async function commit(cluster: Scenario, at: number, id: string, data: Uint8Array): Promise<void> {
  await cluster.runFor(2_000)
  const newer = await speakFor(cluster, at)
  const { persisted } = cluster.member(0).disk.content
  if (persisted === null) throw new Error("it never ran")
  const prevIndex = lastIndexOf(persisted)
  const prevTerm = termOf(persisted, prevIndex) ?? 0
  const term = persisted.hard.term + 1
  const [index, entry] = [prevIndex + 1, { type: "app", term, id, data } as const]
  const entries = [{ ...entry, index }]
  const message = { type: "append", term, prevIndex, prevTerm, entries, commit: index } as const
  sendAs(cluster, newer, { type: "raft", message })
  await cluster.runFor(3_000)
}

test("members stop at a log level that they cannot read, say why, and do not start again", async () => {
  const cluster = await Scenario.loggedIn()
  await cluster.runFor(5_000)

  await commit(cluster, 2, "level.3.x", levelEntry(cluster, 2, 3))

  expect(cluster.stages()).toEqual(["ready outdated", "ready outdated"])
  cluster.demand(0, true)
  await cluster.runFor(60_000)
  expect(cluster.world.server.counts.refreshes).toBe(0)
  for (const at of [0, 1]) {
    cluster.member(at).crash()
    expect(() => cluster.member(at).start()).toThrow(/a newer quorate/)
  }
})

test.each<[string, string, number, number]>([
  ["of a level that does not follow", "level.3.x", 3, 2],
  ["under a name that hides it", "x", 2, 2],
  ["that another member signed", "level.2.x", 2, 1],
])("a log level entry %s is ignored", async (_, id, level, signer) => {
  const cluster = await Scenario.loggedIn({ hasAbsentFounder: true })

  await commit(cluster, 2, id, levelEntry(cluster, 2, level, signer))
  cluster.demand(0, true)

  await cluster.until("the others refresh", () => cluster.all("1.2"))
  expect(cluster.stages()).toEqual(cluster.running.map(() => "ready"))
})

test("a member that does not hold the login cannot raise the log level", async () => {
  const cluster = await Scenario.loggedIn({ hasAbsentFounder: true })
  const at = await cluster.admit(0, "witness")
  await cluster.runFor(5_000)

  await commit(cluster, at, "level.2.x", levelEntry(cluster, at, 2))
  cluster.demand(0, true)

  await cluster.until("the others refresh", () => cluster.all("1.2"))
  expect(cluster.stages()).toEqual(cluster.running.map(() => "ready"))
})

test.each<[Capability, string]>([
  ["full", "ready outdated"],
  ["witness", "ready"],
])(
  "after a snapshot with a newer level from a %s member, the others report %s",
  async (capability, stage) => {
    const cluster = await Scenario.loggedIn({ members: 2 })
    const at = await cluster.admit(0, capability)
    await cluster.runFor(5_000)
    const newer = await speakFor(cluster, at)
    const image = unpack(encodeState(cluster.state(0))) as object
    const term = cluster.raft(0).term + 1
    const config = { voters: [cluster.member(0).id], learners: [] }
    const data = pack({ ...image, level: 3, songs: ["a field of that level"] })
    const snapshot = { index: 1_000, term, config, data }

    sendAs(cluster, newer, { type: "raft", message: { type: "snapshot", term, snapshot } })
    await cluster.runFor(5_000)

    expect(cluster.stages()[0]).toBe(stage)
    expect(cluster.status(0).distrusted).toBeUndefined()
  },
)
