import { expect, test } from "vitest"

import { isKeyHolder } from "../../../src/core/ports/key-holder.ts"

const unchanged = (bytes: Uint8Array): Promise<Uint8Array> => Promise.resolve(bytes)
const HOLDER = { name: "app", seal: unchanged, open: unchanged }

test.each(["a", "My-app_2.0", "x".repeat(64)])("a key holder may be named %s", (name) => {
  expect(isKeyHolder({ ...HOLDER, name })).toBe(true)
})

test.each([undefined, "", "my app", "x".repeat(65)])("a key holder can't be named %j", (name) => {
  expect(isKeyHolder({ ...HOLDER, name })).toBe(false)
})

test.each(["seal", "open"])("a key holder needs the method %s", (method) => {
  expect(isKeyHolder({ ...HOLDER, [method]: undefined })).toBe(false)
})

test.each([null, "keychain"])("the key option %j is not a key holder", (key) => {
  expect(isKeyHolder(key)).toBe(false)
})
