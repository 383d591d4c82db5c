import { expect, test } from "vitest"

import { describeStorageProblem } from "../../../src/core/status/storage-texts.ts"

test.each(["over_quota", "constructor", "unknown"])(
  "the unknown problem %s calls for an update",
  (code) => {
    expect(describeStorageProblem(code)).toEqual([code, "update quorate on this device"])
  },
)
