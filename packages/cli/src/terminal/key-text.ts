/**
 * Where a profile's key can be kept: the values of `--key`, and how the place is described to the
 * user.
 */

import {
  isKeyPlace,
  KEY_PLACES,
  type KeyPlace,
  placeText,
} from "../../../../src/core/base/key-place.ts"
import type { ProfileDirectory } from "../../../../src/io/machine/profile.ts"
import { keyPlace } from "../../../../src/io/machine/keys/profile-key.ts"
import { usage } from "../failure.ts"

/** Parses `--key`. @throws QuorateError `USAGE`. */
export function keyPlaceOf(typed: string | undefined): KeyPlace | undefined {
  if (typed === undefined || isKeyPlace(typed)) return typed
  throw usage(`--key ${KEY_PLACES}`)
}

export function keyText(directory: ProfileDirectory): string {
  const place = keyPlace(directory)
  if (place === "keychain") return "in the keychain"
  if (place !== null && place !== "file") return `kept ${placeText(place)}`
  const access = process.getuid === undefined ? "as open as its folder" : "mode 0600"
  return `in the file ${directory.keyFile}, ${access}; no keychain used`
}
