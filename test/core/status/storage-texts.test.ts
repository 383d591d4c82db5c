import { expect, test } from "vitest"

import {
  describeStorageProblem,
  STORAGE_EN,
  STORAGE_ZH,
} from "../../../src/core/status/storage-texts.ts"

test.each(["over_quota", "constructor", "unknown"])(
  "the unknown problem %s calls for an update",
  (code) => {
    expect(describeStorageProblem(code)).toEqual([code, "update quorate on this device"])
  },
)

test.each([
  ["S3: HTTP 403 AccessDenied: with an explicit deny in a resource-based policy"],
  ["S3: HTTP 403 AccessDenied: Access Denied"],
  [""],
])("the fix for the denial %j names policies, which new keys don't cure", (detail) => {
  expect(describeStorageProblem("denied", STORAGE_EN, detail)[1]).toContain("policy")
  expect(describeStorageProblem("denied", STORAGE_ZH, detail)[1]).toContain("策略")
})
