import { expect, test } from "vitest"

import { BARRIER, isBarrier } from "../../../src/core/refresh/barrier.ts"
import { LOGIN } from "./fixtures.ts"

test("a real logout or login isn't taken for a barrier", () => {
  const entries = [BARRIER, { type: "logout", epoch: 1 }, LOGIN] as const

  expect(entries.map(isBarrier)).toEqual([true, false, false])
})
