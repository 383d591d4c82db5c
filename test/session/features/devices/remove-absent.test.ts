import { expect, test } from "vitest"

import type { Coordinator, MemberStatus } from "../../../../src/core/ports/coordinator.ts"
import { INITIAL_CLUSTER_STATUS } from "../../../../src/io/wire/status-fields.ts"
import { removeAbsent } from "../../../../src/session/features/devices/remove-absent.ts"
import type { RecoverOptions, RecoverPreview } from "../../../../src/session/contracts/types.ts"

const member = (name: string, capability: MemberStatus["capability"] = "full"): MemberStatus => ({
  id: `${name}.0`,
  name,
  capability,
  self: name === "desk",
  connected: name === "desk",
  role: "learner",
  generation: null,
  lastSeen: null,
})
const members = [
  member("desk"),
  member("laptop"),
  member("tv", "owner-only"),
  member("pi", "witness"),
]
const RECOVERY: RecoverPreview = {
  type: "possible",
  best: "desk.0",
  holder: null,
  survivors: [{ id: "desk.0", epoch: 1, generation: 1, term: 1, index: 1 }],
}

test.for<[string, RecoverOptions, readonly string[]]>([
  ["no_quorum", { newLogin: true }, []],
  ["no_quorum", { keep: ["tv.0"] }, ["laptop.0"]],
  ["restored", {}, []],
  ["restored", { newLogin: true }, ["laptop.0", "tv.0"]],
  ["restored", { newLogin: true, keep: ["laptop.0"] }, ["tv.0"]],
])("a recovery with the cause %s and the options %j removes %j", async ([cause, options, ids]) => {
  const removed: unknown[] = []
  const restarted = {
    status: () => ({ ...INITIAL_CLUSTER_STATUS, leader: "desk.1", members }),
    run: (_: string, argument: { member: string }) =>
      Promise.resolve(removed.push(argument.member)),
  } as unknown as Coordinator
  // The log of the storage witness has a removal that this device has missed.
  const before = { ...INITIAL_CLUSTER_STATUS, cause, members: [...members, member("removed")] }

  await removeAbsent(restarted, RECOVERY, before, options, new AbortController().signal)

  expect(removed).toEqual(ids)
})
