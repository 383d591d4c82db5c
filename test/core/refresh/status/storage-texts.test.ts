import { expect, test } from "vitest"

import {
  describeStorageFailure,
  describeStorageProblem,
} from "../../../../src/core/refresh/status/storage-texts.ts"

test.each([undefined, "ok", "pending"])("a storage witness that is %s hasn't failed", (state) => {
  expect(describeStorageFailure({ storageWitness: state })).toBeNull()
})

test("a failure gives its cause and fix as sentences in the user's language", () => {
  const status = { storageWitness: "unreachable" }

  expect(describeStorageFailure(status)).toBe(
    "This device can't use the storage witness: the storage doesn't respond. Check the network and the URL.",
  )
  expect(describeStorageFailure(status, "zh-Hans")).toBe(
    "此设备无法使用存储见证节点：存储没有响应。请检查网络和 URL。",
  )
})

test.each(["over_quota", "constructor"])("the unknown problem %s calls for an update", (code) => {
  expect(describeStorageProblem(code)).toEqual([code, "update quorate on this device"])
})
