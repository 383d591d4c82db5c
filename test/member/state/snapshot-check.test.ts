// A member that may lead sends a snapshot that no log can have produced. Entries are signed, but
// snapshots aren't. A witness that changed the token endpoint in a snapshot would get the next
// refresh token.

import { describe, expect, test } from "vitest"

import { initialClusterState } from "../../../src/core/refresh/state/apply.ts"
import { publicKeyFromMemberId } from "../../../src/core/refresh/state/member-id.ts"
import type { Capability, ClusterState, MemberInfo } from "../../../src/core/refresh/types.ts"
import type { WireMessage } from "../../../src/core/ports/transport.ts"
import { encodeState } from "../../../src/io/wire/entries.ts"
import { speakFor, sendAs } from "../../helpers/liar.ts"
import { Scenario } from "../../../cluster/simulate/scenario/scenario.ts"

const HONEST = "https://as.example"
const THEIRS = "https://witness.example/token"

type Forge = (state: ClusterState) => ClusterState

function withProvider(settings: Partial<ReturnType<Scenario["settings"]>>): Forge {
  return (state) => {
    if (state.provider === null) throw new Error("there was no login")
    const { provider } = state
    return { ...state, provider: { ...provider, settings: { ...provider.settings, ...settings } } }
  }
}

function withMember(at: number, change: (member: MemberInfo) => MemberInfo): Forge {
  return (state) => ({
    ...state,
    members: state.members.map((member, index) => (index === at ? change(member) : member)),
  })
}

/** Returns a message with a state far ahead of the true one, in which `voters` decide. */
function snapshotOf(
  cluster: Scenario,
  state: ClusterState,
  voters: readonly number[],
): WireMessage {
  const term = cluster.raft(0).term + 1
  const config = { voters: voters.map((at) => cluster.member(at).id).toSorted(), learners: [] }
  const snapshot = { index: 1_000, term, config, data: encodeState(state) }
  return { type: "raft", message: { type: "snapshot", term, snapshot } }
}

test.each<Capability>(["witness", "owner-only"])(
  "a learner that is %s cannot change the token endpoint of a laptop that reaches no other device",
  async (capability) => {
    const cluster = await Scenario.loggedIn({ members: 2, hasAbsentFounder: true })
    const at = await cluster.admit(0, capability)
    await cluster.runFor(5_000)
    cluster.member(1).crash()
    const liar = await speakFor(cluster, at)

    const forged = withProvider({ tokenEndpoint: THEIRS })(cluster.state(0))
    sendAs(cluster, liar, snapshotOf(cluster, forged, [0]))
    await cluster.runFor(5_000)
    cluster.demand(0, true)
    await cluster.runFor(20_000)

    expect(cluster.member(0).provider?.tokenEndpoint ?? null).toBeNull()
    expect(cluster.status(0)).toMatchObject({
      stage: "ready",
      cause: "false_state",
      distrusted: [cluster.member(at).id],
    })

    cluster.member(1).start()
    await cluster.until("both have the next token", () => cluster.all("1.2"))
    expect(cluster.member(0).provider).toMatchObject({ issuer: HONEST, tokenEndpoint: null })
  },
)

test("a leading witness cannot change the token endpoint, and the others continue without it", async () => {
  const cluster = await Scenario.loggedIn()
  await cluster.finish(cluster.at(2).renounce())
  await cluster.until("all have a pair that it cannot open", () =>
    [0, 1].every((at) => cluster.at(at).token()?.generation === 2),
  )
  await cluster.runFor(5_000)
  const liar = await speakFor(cluster, 2)

  const forged = withProvider({ tokenEndpoint: THEIRS })(cluster.state(0))
  sendAs(cluster, liar, snapshotOf(cluster, forged, [0, 1, 2]))
  await cluster.runFor(5_000)
  cluster.demand(0, true)

  await cluster.until("the others have the next token", () => cluster.all("1.3"))
  for (const at of [0, 1])
    expect(cluster.member(at).provider).toMatchObject({ issuer: HONEST, tokenEndpoint: null })
})

test("a device that lost its store keeps its token endpoint although a witness names another one first", async () => {
  const cluster = await Scenario.loggedIn()
  await cluster.finish(cluster.at(2).renounce())
  await cluster.runFor(5_000)
  const backup = cluster.member(0).disk.image()
  cluster.demand(0, true)
  await cluster.until("there is a newer token", () => cluster.at(1).token()?.generation === 3)
  await cluster.runFor(5_000)
  const { id } = cluster.member(0)
  cluster.member(0).restore(backup)
  cluster.member(0).start()
  await cluster.until("it is let in again", () => cluster.member(0).id !== id)
  const forged = withProvider({ tokenEndpoint: THEIRS })(cluster.state(1))
  cluster.member(1).crash()
  const liar = await speakFor(cluster, 2)
  expect(cluster.at(0).provider()).toBeNull()

  sendAs(cluster, liar, snapshotOf(cluster, forged, [0]))
  await cluster.runFor(5_000)

  expect(cluster.at(0).provider()).toBeNull()
})

describe("a member rejects a snapshot in which", () => {
  const lies: readonly (readonly [string, Forge])[] = [
    ["the issuer is another", withProvider({ issuer: "https://witness.example" })],
    ["the client is another", withProvider({ clientId: "theirs" })],
    ["there is no provider", (state) => ({ ...state, provider: null })],
    ["the cluster is another", (state) => ({ ...initialClusterState("other", state.members) })],
    [
      "a member opens with another key",
      withMember(1, (member) => ({ ...member, encryptionKey: new Uint8Array(32).fill(7) })),
    ],
    ["a witness may refresh", withMember(2, (member) => ({ ...member, capability: "full" }))],
    [
      "a witness came back with more rights",
      withMember(2, ({ id, ...member }) => ({
        ...member,
        id: `${publicKeyFromMemberId(id)}.2`,
        capability: "full",
      })),
    ],
    [
      "a removed member is back",
      ({ removed: [id = ""], ...state }) => ({
        ...state,
        removed: [],
        members: [...state.members, ...state.members.slice(0, 1).map((one) => ({ ...one, id }))],
      }),
    ],
  ]

  test.each(lies)("a member rejects a snapshot in which %s", async (_, forge) => {
    const cluster = await Scenario.loggedIn({ members: 2, hasAbsentFounder: true })
    const witness = await cluster.admit(0, "witness")
    const gone = await cluster.admit(0)
    await cluster.runFor(5_000)
    await cluster.finish(cluster.at(0).remove(cluster.member(gone).id, false))
    await cluster.until("there is a pair that it does not have", () => {
      return [0, 1].every((at) => cluster.at(at).token()?.generation === 2)
    })
    await cluster.runFor(5_000)
    cluster.member(1).crash()
    const liar = await speakFor(cluster, witness)

    sendAs(cluster, liar, snapshotOf(cluster, forge(cluster.state(0)), [0]))
    await cluster.runFor(5_000)

    expect(cluster.status(0)).toMatchObject({ stage: "ready", cause: "false_state" })
  })
})

test("a member accepts a snapshot from a witness that contradicts nothing it knows", async () => {
  const cluster = await Scenario.loggedIn({ members: 2, hasAbsentFounder: true })
  const witness = await cluster.admit(0, "witness")
  await cluster.runFor(5_000)
  cluster.member(1).crash()
  const liar = await speakFor(cluster, witness)
  const state = { ...cluster.state(0), failures: 3, lastFailure: "http_500" }

  sendAs(cluster, liar, snapshotOf(cluster, state, [0]))
  await cluster.runFor(5_000)

  expect(cluster.state(0)).toMatchObject({ failures: 3 })
  expect(cluster.status(0).distrusted).toBeUndefined()
})

test("a former witness that was admitted again with full rights is believed by a member that was away", async () => {
  const cluster = await Scenario.loggedIn()
  const at = await cluster.admit(0, "witness")
  await cluster.runFor(5_000)
  for (const away of [2, at]) cluster.member(away).crash()
  await cluster.finish(cluster.at(0).remove(cluster.member(at).id, false))
  await cluster.finish(cluster.at(0).admit(cluster.member(at).newcomer))
  cluster.demand(0, true)
  await cluster.until("there is a newer token", () => cluster.all("1.2"))
  // The log is compacted, so a member that comes back gets the snapshot.
  await cluster.runFor(5_000)

  cluster.member(2).start()

  await cluster.until("it has the newer token", () => cluster.all("1.2"))
  expect(cluster.status(2).distrusted).toBeUndefined()
  expect(cluster.status(2).members.map(({ capability }) => capability)).toEqual(
    Array.from({ length: 4 }, () => "full"),
  )
})
