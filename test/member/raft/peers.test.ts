import { expect, test } from "vitest"

import { initialClusterState } from "../../../src/core/refresh/state/apply.ts"
import { LEVEL_MAX } from "../../../src/core/refresh/state/levels.ts"
import { Peers } from "../../../src/member/raft/peers.ts"
import { memberClock, virtualScheduler } from "../../../cluster/simulate/world/clock.ts"
import { memoryDisk } from "../../../cluster/simulate/world/storage.ts"
import { member } from "../../core/refresh/fixtures.ts"

const CONFIG = { voters: ["a.1", "b.1", "c.1"], learners: [] }
const state = initialClusterState(
  "c",
  CONFIG.voters.map((id) => member(id)),
)
const { auditLog } = state

test("a device whose release reads less of the log than another's is outdated, also after that other one restarts", () => {
  const disk = memoryDisk()
  const open = () => new Peers("a.1", memberClock(virtualScheduler()), disk.openStorage(), "0.2.0")
  const before = open()
  expect(before.outdated(state)).toEqual([])
  before.rememberProgram("b.1", { release: "0.1.0", level: 0 })
  before.save(CONFIG.voters, auditLog)

  const peers = open()

  expect(peers.outdated(state)).toEqual(["b.1"])
  expect(peers.incompatible(state)).toEqual([])
  expect(peers.list(state, CONFIG).map(({ release }) => release)).toEqual([
    "0.2.0",
    "0.1.0",
    undefined,
  ])

  peers.rememberProgram("c.1", { release: "9.0.0", level: LEVEL_MAX + 1 })

  expect(peers.outdated(state)).toEqual(["a.1", "b.1"])
})

test("when an absent device was there last is still known after a restart", () => {
  const disk = memoryDisk()
  const scheduler = virtualScheduler()
  const open = () => new Peers("a.1", memberClock(scheduler), disk.openStorage(), "0.2.0")
  const before = open()
  before.rememberProgram("b.1", { release: "0.2.0", level: 2 })
  before.heard("b.1")
  const heardMs = memberClock(scheduler).wallMs()
  before.save(CONFIG.voters, auditLog)

  scheduler.runFor(86_400_000)

  expect(open().list(state, CONFIG)).toMatchObject([
    {},
    { connected: false, lastSeen: heardMs },
    { connected: false, lastSeen: null },
  ])
})

test.each([
  // Only this member has a new ID then.
  ["a member that was let in again", ["a.2", "b.1"]],
  ["a member that has recovered the cluster", ["a.2", "b.2", "c.2"]],
])("%s still knows when the others were there last, and with which program", (_, members) => {
  const disk = memoryDisk()
  const open = (self: string) =>
    new Peers(self, memberClock(virtualScheduler()), disk.openStorage(), "0.2.0")
  const before = open("a.1")
  before.rememberProgram("b.1", { release: "0.1.0", level: 1 })
  before.heard("b.1")
  before.save(CONFIG.voters, auditLog)

  open("a.2").save(members, auditLog)

  const state = initialClusterState(
    "c",
    members.map((id) => member(id)),
  )
  const [, other, never] = open("a.2").list(state, CONFIG)
  expect(other).toMatchObject({ lastSeen: expect.any(Number), release: "0.1.0" })
  expect(other).not.toHaveProperty("knowsOnly")
  expect(never?.lastSeen ?? null).toBeNull()
})

test("a peer is listed without a route until another dial or a connection says otherwise", () => {
  const peers = new Peers("a.1", memberClock(virtualScheduler()), memoryDisk().openStorage())
  const noRoute = (): unknown => peers.list(state, CONFIG).map((one) => one.noRoute ?? false)
  for (const key of ["b", "c"]) peers.dialFailed(key, ["ETIMEDOUT", "EHOSTUNREACH"])
  expect(noRoute()).toEqual([false, true, true])

  peers.dialFailed("b", ["ECONNREFUSED"])
  peers.set("c.1", true)
  peers.set("c.1", false)

  expect(noRoute()).toEqual([false, false, false])
})
