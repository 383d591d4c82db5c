import { expect, test } from "vitest"

import { requireProfile } from "../../../../packages/cli/src/with-session.ts"
import { atRest } from "../../../../src/io/crypto/at-rest.ts"
import type { ClusterStatus, CurrentToken } from "../../../../src/core/ports/coordinator.ts"
import {
  decryptCachedToken,
  readCachedToken,
  updateTokenCache,
  type CacheStorage,
} from "../../../../src/session/profile/state/cached-token.ts"
import { pretend } from "../../../helpers/portable.ts"

const sealed = atRest(new Uint8Array(32).fill(7))

function token(epoch: number, generation: number): CurrentToken {
  const accessToken = `${epoch}.${generation}`
  return {
    accessToken,
    epoch,
    generation,
    expiresAtMs: 1_000,
    lifetimeMs: 60,
    endsAtUptimeMs: 500,
    scope: null,
  } as unknown as CurrentToken
}

/**
 * The cached token after several hosts have written one after the other, each of which knew only
 * the given login and generation. Undefined if nothing was written, and null after a logout.
 */
function cachedAfter(
  ...heads: readonly (readonly [
    epoch: number,
    generation: number,
    out?: "out" | undefined,
    member?: string,
  ])[]
) {
  let written: Uint8Array | null = null
  const storage: CacheStorage = {
    readBlob: () => written,
    writeBlob: (_, bytes) => void (written = bytes),
  }
  for (const [epoch, generation, out, id = "key.7"] of heads) {
    const status = { epoch, generation, cause: null, members: [{ id }] } as unknown as ClusterStatus
    const current = out === "out" ? null : token(epoch, generation)
    updateTokenCache({ status: () => status, token: () => current }, storage, sealed)
  }
  return written === null ? undefined : (decryptCachedToken(written, sealed)?.accessToken ?? null)
}

test("the cached token is the newest one that a primary process has written", () => {
  expect(cachedAfter([0, 0, "out"])).toBeUndefined()
  expect(cachedAfter([1, 1], [1, 2], [2, 1])).toBe("2.1")
})

// The nemesis found this: a primary process was killed right after a commit, and the next primary
// process did not know of that commit yet.
test("a primary process with an older log does not replace the cached token", () => {
  expect(cachedAfter([1, 2], [1, 1])).toBe("1.2")
  expect(cachedAfter([2, 1], [1, 9])).toBe("2.1")
  expect(cachedAfter([2, 1], [1, 9, "out"])).toBe("2.1")
  expect(cachedAfter([1, 2], [1, 1], [1, 3])).toBe("1.3")
})

test("the token of a recovered cluster replaces the cached one, whatever its version", () => {
  const recovered = (epoch: number, generation: number) =>
    [epoch, generation, undefined, "key.1000000000042"] as const

  expect(cachedAfter([3, 1], recovered(2, 5))).toBe("2.5")
  expect(cachedAfter([3, 1], recovered(2, 5), recovered(2, 4))).toBe("2.5")
})

test("a logout deletes the cached token, even one without a quorum", () => {
  expect(cachedAfter([1, 2], [2, 0, "out"])).toBeNull()
  expect(cachedAfter([1, 2], [1, 2, "out"])).toBeNull()
})

// On Windows it takes many seconds to look for a directory on a server that cannot be reached.
test("a profile on a Windows network share is rejected without looking for it", async () => {
  pretend("win32")

  const share = String.raw`\\away\share\quorate`
  await expect(readCachedToken(share)).rejects.toThrow(/is on a network share/)
  expect(() => requireProfile(share)).toThrow(/is on a network share/)
})
