// A device is off while the others admit a new one and then leave. The device has to find the login
// again. Otherwise the user might end the login with `recover`.

import { expect, test } from "vitest"

import type { Capability } from "../../../src/core/refresh/types.ts"
import type { Introductions } from "../../../src/core/ports/transport.ts"
import { nodeCrypto } from "../../../src/io/crypto/node-crypto.ts"
import { decodeSnapshotData } from "../../../src/io/wire/entries.ts"
import { isConfirmedBy, keysOfMembers } from "../../../src/member/state/roster-check.ts"
import { type MemberRelease, TODAY } from "../../../cluster/simulate/world/member-release.ts"
import { Scenario } from "../../../cluster/simulate/scenario/scenario.ts"

const MINUTE_MS = 60_000
const HOUR_MS = 60 * MINUTE_MS

/**
 * The last of `devices` is the old desktop. The others are off until it has admitted `newcomers`
 * and left.
 */
async function replaced(
  devices: number,
  newcomers: readonly Capability[],
  goes: "leaves" | "is removed" = "leaves",
  program = TODAY,
  hasAbsentFounder = false,
): Promise<Scenario> {
  const programs = [program]
  const cluster = await Scenario.loggedIn({
    members: 1,
    lifetimeSeconds: 3_600,
    programs,
    hasAbsentFounder,
  })
  for (let at = 1; at < devices; at += 1) await cluster.admit(0)
  await cluster.until("all have the login", () => cluster.all("1.1"))
  await cluster.runFor(MINUTE_MS)
  const old = devices - 1
  for (let at = 0; at < old; at += 1) {
    await cluster.finish(cluster.at(at).close())
    cluster.member(at).crash()
    await cluster.runFor(5_000)
  }
  // Each device is admitted by the one before it.
  let newest = old
  for (const capability of newcomers) {
    newest = await cluster.admit(newest, capability)
    const isIn = (): boolean => cluster.status(newest).members.some(({ self }) => self)
    await cluster.until("the new one is in", isIn)
    await cluster.runFor(MINUTE_MS)
  }
  if (goes === "leaves") await cluster.finish(cluster.at(old).leave())
  else await cluster.finish(cluster.at(newest).remove(cluster.member(old).id, false))
  await cluster.runFor(MINUTE_MS)
  cluster.member(old).crash()
  return cluster
}

test.each(["leaves", "is removed"] as const)(
  "a laptop that was off finds the new computer after the old one %s",
  async (goes) => {
    const cluster = await replaced(2, ["full"], goes)
    cluster.member(0).start()

    await cluster.runFor(2 * MINUTE_MS)
    cluster.demand(0, true)
    await cluster.runFor(HOUR_MS)

    expect(cluster.stages()).toEqual(["ready", "ready"])
    expect(new Set(cluster.heads()).size).toBe(1)
    expect(cluster.world.server.counts).toMatchObject({ sentTwice: 0, revoked: 0 })
  },
)

test("a laptop that was off finds the new computer of a cluster that isn't hardened", async () => {
  const cluster = await replaced(2, ["full"], "leaves", TODAY, true)
  cluster.member(0).start()

  await cluster.runFor(2 * MINUTE_MS)

  expect(cluster.status(0)).toMatchObject({ stage: "ready", quorum: true })
  expect(cluster.status(0).hardened).toBeUndefined()
  expect(new Set(cluster.heads()).size).toBe(1)
})

test("two devices that were off find the devices that a newcomer has admitted", async () => {
  const cluster = await replaced(3, ["full", "full"])
  cluster.member(0).start()
  cluster.member(1).start()

  await cluster.runFor(2 * MINUTE_MS)

  expect(cluster.stages()).toEqual(["ready", "ready", "ready", "ready"])
  expect(new Set(cluster.heads()).size).toBe(1)
})

test("a newcomer replaces a snapshot that it took before anybody had vouched for it", async () => {
  const cluster = await Scenario.loggedIn()
  const late = cluster.world.arrive()
  late.enter(await cluster.ask(1, (one) => one.admit(late.newcomer)))
  cluster.member(1).crash()

  late.start()
  await cluster.runFor(MINUTE_MS)

  const { state } = decodeSnapshotData(late.disk.content.persisted!.snapshot.data)
  expect(isConfirmedBy(keysOfMembers(state).full, state, nodeCrypto)).toBe(true)
})

test("a device that is away and knows only one of the others is named, so that this one does not go first", async () => {
  const cluster = await Scenario.loggedIn({ members: 1 })
  await cluster.admit(0)
  await cluster.runFor(MINUTE_MS)
  const [old, laptop] = [cluster.member(0).id, cluster.member(1).id]
  cluster.member(1).crash()
  await cluster.runFor(MINUTE_MS)
  const at = await cluster.admit(0)
  await cluster.runFor(MINUTE_MS)
  const known = (by: number) =>
    cluster.status(by).members.flatMap(({ id, knowsOnly }) => (knowsOnly ? [[id, knowsOnly]] : []))

  expect([known(0), known(at)]).toEqual([[[laptop, old]], [[laptop, old]]])
  cluster.member(1).start()
  await cluster.runFor(MINUTE_MS)
  cluster.member(1).crash()
  await cluster.runFor(MINUTE_MS)
  expect([known(0), known(at)]).toEqual([[], []])
})

type Admissions = ReturnType<Introductions["admissions"]>

/** Members that change the proof of who admitted them. */
const showing = (change: (admissions: Admissions) => Admissions): MemberRelease => ({
  ...TODAY,
  coordinator: ({ transport, ...options }) =>
    TODAY.coordinator({
      ...options,
      transport: {
        ...transport,
        introduce: (by) =>
          transport.introduce?.({
            admissions: () => change(by.admissions()),
            hearsCallers: () => by.hearsCallers(),
            called: (caller) => by.called(caller),
          }),
      },
    }),
})
const flipped = (bytes: Uint8Array): Uint8Array =>
  bytes.map((byte, at) => (at === 0 ? ~byte : byte))

test.each([
  ["shows nobody who let it in, as older releases do", showing(() => [])],
  [
    "shows an admission that no member has signed",
    showing((lines) => lines.map((line) => ({ ...line, signature: flipped(line.signature) }))),
  ],
])(
  "an unknown device that %s stays out, and `recover` does not continue while it calls",
  async (_, program) => {
    const cluster = await replaced(2, ["full"], "leaves", program)
    cluster.member(0).start()
    await cluster.runFor(2 * MINUTE_MS)
    const { id } = cluster.member(2)

    expect(cluster.status(0)).toMatchObject({ quorum: false, callers: [id] })
    const recovered = cluster.at(0).recover(false)
    await cluster.finish(recovered)
    expect(await recovered).toMatchObject({ type: "elsewhere", best: id })
    cluster.demand(2, true)
    await cluster.runFor(HOUR_MS)

    expect(cluster.stages()[1]).toBe("ready")
    expect(cluster.world.server.counts).toMatchObject({ sentTwice: 0, revoked: 0 })
  },
)
