// @module-tag long

import { expect, test } from "vitest"

import { HELD_LOCKS, runHeldLock } from "../../cluster/simulate/safe-to-close.ts"

test.each(HELD_LOCKS)(
  "with a storage witness, a lock holder names no successor: $cause",
  async (held) => {
    await expect(runHeldLock(held)).resolves.toBeUndefined()
  },
)
