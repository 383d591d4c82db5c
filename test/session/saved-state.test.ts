// When a status has everything that the profile's disk says about the members.

import { expect, test } from "vitest"

import { STORAGE_WITNESS_KEY } from "../../src/core/refresh/state/member-id.ts"
import { INITIAL_CLUSTER_STATUS } from "../../src/io/wire/status-fields.ts"
import type { ClusterStatus } from "../../src/session/contracts/types.ts"
import { hasLoadedSavedState } from "../../src/session/features/status/wait-for-status.ts"

test.for([
  ["a device that was admitted again", ["desk.1", "laptop.1", "laptop.2"], true],
  ["a storage witness that was replaced", ["desk.1", `${STORAGE_WITNESS_KEY}.1`], true],
  ["a device whose admission isn't applied", ["desk.1", "tower.1"], false],
] as const)("with %s on the disk (%j), the status is whole: %s", ([, members, isWhole]) => {
  const listed = ["desk.1", "laptop.2"].map((id) => ({ id }))
  const status = { ...INITIAL_CLUSTER_STATUS, members: listed } as unknown as ClusterStatus
  expect(hasLoadedSavedState(status, { members, epoch: 0 })).toBe(isWhole)
})
