// When a cluster encrypts its token keys to hybrid keys. One old wrap is enough to reveal the token
// keys, so either all wraps of a key set are hybrid or none. The members must also stop renewing
// the keys at some point, in whatever order they publish their hybrid keys.

import * as fc from "fast-check"
import { expect, test } from "vitest"
import {
  applyHybridKey,
  applyKeys,
  hasHybridKeys,
  HYBRID_WRAP_TAG,
  HYBRID_MEMBERS_MAX,
  mustPublishHybridKey,
  usesHybridWraps,
} from "../../../../src/core/refresh/state/token-keys.ts"
import { rosterDigest } from "../../../../src/core/refresh/state/roster.ts"
import type {
  ClusterState,
  KeySet,
  LogEntry,
  MemberInfo,
} from "../../../../src/core/refresh/types.ts"
import { member, refusal, state } from "../fixtures.ts"

const hybridKey = new Uint8Array([5])
const hybridKeyEntry = (id: string): Extract<LogEntry, { type: "hybrid-key" }> => ({
  type: "hybrid-key",
  member: id,
  hybridKey,
})

function hardened(members: readonly MemberInfo[]): ClusterState {
  return { ...state(), level: 2, members }
}

/** Makes the next key set in the same way as `member/state/token-keys.ts`. */
function keysFor(of: ClusterState): KeySet {
  const wrap = Uint8Array.of(usesHybridWraps(of) ? HYBRID_WRAP_TAG : 1)
  const wraps = of.members.map(({ capability, id }) => ({
    member: id,
    access: null,
    refresh: capability === "witness" ? null : wrap,
  }))
  return { number: (of.keys.at(-1)?.number ?? 0) + 1, wraps }
}

function applied(outcome: ClusterState | string): ClusterState {
  if (typeof outcome === "string") throw new Error(outcome)
  return outcome
}

test("members publish their hybrid keys from level 2 of the log on, each once; a witness needs none", () => {
  const founded = hardened([member("a"), member("b"), member("w", "witness")])
  const next = applied(applyHybridKey(founded, hybridKeyEntry("a")))

  expect(refusal({ ...founded, level: undefined }, hybridKeyEntry("a"))).toBe("not-allowed")
  expect(refusal(next, hybridKeyEntry("a"))).toBe("not-allowed")
  expect(refusal(next, hybridKeyEntry("w"))).toBe("not-allowed")
  expect(refusal(next, hybridKeyEntry("x"))).toBe("not-allowed")
  expect(usesHybridWraps(next)).toBe(false)
  expect(usesHybridWraps(applied(applyHybridKey(next, hybridKeyEntry("b"))))).toBe(true)
})

test("a cluster that is too large for hybrid wraps keeps to the old ones", () => {
  const some = (count: number): readonly MemberInfo[] =>
    Array.from({ length: count }, (_, at) => ({ ...member(`m${at}`), hybridKey }))

  expect(usesHybridWraps(hardened(some(HYBRID_MEMBERS_MAX)))).toBe(true)
  const large = hardened([...some(HYBRID_MEMBERS_MAX), member("a")])
  expect(usesHybridWraps(large)).toBe(false)
  expect(mustPublishHybridKey(large, "a")).toBe(false)
})

// Otherwise a witness that is the leader could send a snapshot that has its own key instead of
// another member's.
test("members vouch for each other's hybrid keys", () => {
  const one = (changes: Partial<MemberInfo>): string =>
    rosterDigest(hardened([{ ...member("a"), ...changes }]), (text) => text)

  expect(one({ hybridKey })).not.toBe(one({ hybridKey: new Uint8Array([6]) }))
  expect(one({ hybridKey })).not.toBe(one({}))
})

test("after the last published hybrid key the token keys are renewed once at most, in whatever order the members publish them", async () => {
  const step = fc.oneof(
    fc.constantFrom("a", "b", "c", "d").map((id) => ({ type: "say", id }) as const),
    // Key sets that a member made before others had published their hybrid keys, and that were
    // committed afterwards.
    fc.nat(3).map((late) => ({ type: "keys", late }) as const),
  )
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 20 }), (steps) => {
      const states = [hardened(["a", "b", "c", "d"].map((id) => member(id)))]
      for (const one of steps) {
        const now = states.at(-1) as ClusterState
        const made = keysFor({
          ...(states.at(one.type === "keys" ? -1 - one.late : -1) ?? now),
          keys: now.keys,
        })
        const next =
          one.type === "say" ? applyHybridKey(now, hybridKeyEntry(one.id)) : applyKeys(now, made)
        if (typeof next !== "string") states.push(next)
      }
      const last = states.at(-1) as ClusterState
      const isDue = (of: ClusterState): boolean => usesHybridWraps(of) && !hasHybridKeys(of)
      const renewed = applied(applyKeys(last, keysFor(last)))

      expect(isDue(renewed)).toBe(false)
      expect(hasHybridKeys(renewed)).toBe(usesHybridWraps(last))
    }),
  )
})
