import { expect, test } from "vitest"

import {
  keyHelperPath,
  keyHolderName,
  isStoredKeyLocation,
  isKeyLocation,
  keyLocationText,
} from "../../../src/core/base/key-location.ts"

test("users can name the keychain, a file or a program as the key's place", () => {
  const said = ["keychain", "file", "helper:/opt/h", String.raw`helper:C:\h.exe`]
  const wrong = ["", "helper:h", "helper:/a\nb", "held:electron", 1, null]

  expect(said.filter(isKeyLocation)).toEqual(said)
  expect(wrong.filter(isKeyLocation)).toEqual([])
})

test.each([
  ["keychain", "in the keychain"],
  ["file", "in a file"],
  ["helper:/opt/h", "by /opt/h"],
  ["held:electron", "by the application itself (electron)"],
] as const)("the key's place %s is told as: %s", (place, text) => {
  expect(isStoredKeyLocation(place)).toBe(true)
  expect(keyLocationText(place)).toBe(text)
  expect([keyHelperPath(place), keyHolderName(place)].filter((one) => one !== null)).toHaveLength(
    place.includes(":") ? 1 : 0,
  )
})
