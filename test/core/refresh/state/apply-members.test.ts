// Log entries about members, encryption keys and the provider: what remains when a member is
// removed, and when old data is dropped.

import { describe, expect, test } from "vitest"
import { apply } from "../../../../src/core/refresh/state/apply.ts"
import { REMOVED_MAX } from "../../../../src/core/refresh/state/members.ts"
import { KEY_SETS_MAX } from "../../../../src/core/refresh/state/token-keys.ts"
import type { LogEntry } from "../../../../src/core/refresh/types.ts"
import { keySet, LOGIN, provider, refusal, state, lock } from "../fixtures.ts"

const STRICT = provider({ type: "strict" })

describe("members, keys and provider", () => {
  const removal = (member: string): LogEntry => ({ type: "remove", member, holderIsGone: true })

  test("removing the holder of a refresh lock ends the refresh lock, and records that it may have sent the token", () => {
    const after = state(LOGIN, lock("b"), { type: "remove", member: "b", holderIsGone: true })

    expect(after).toMatchObject({ lock: null, spenders: ["b"], removed: ["b"] })
    expect(after.members.map(({ id }) => id)).toEqual(["a", "c"])
  })

  test("the holder of a refresh lock is removed only if the user says that it is gone, or if a second use is harmless", () => {
    const unasked: LogEntry = { type: "remove", member: "b", holderIsGone: false }

    expect(refusal(state(LOGIN, lock("b")), unasked)).toBe("holds-lock")
    expect(state(LOGIN, unasked).removed).toEqual(["b"])
    expect(state(provider({ type: "reject" }), LOGIN, lock("b"), unasked).removed).toEqual(["b"])
  })

  test("removing another member than the holder leaves the refresh lock open, and removing an unknown peer is rejected", () => {
    expect(
      state(LOGIN, lock("b"), { type: "remove", member: "c", holderIsGone: true }).lock?.holder,
    ).toBe("b")
    expect(state(LOGIN, { type: "remove", member: "c", holderIsGone: true })).toMatchObject({
      lock: null,
      spenders: [],
    })
    expect(refusal(state(LOGIN), { type: "remove", member: "z", holderIsGone: true })).toBe(
      "not-a-member",
    )
  })

  test("encryption keys are numbered without a gap, and the second of two with one number is ignored", () => {
    const keys = (number: number): LogEntry => ({ type: "keys", keys: { number, wraps: [] } })
    const after = state(keys(1), keys(2))

    expect(after.keys.map(({ number }) => number)).toEqual([1, 2])
    expect(refusal(after, keys(2))).toBe("stale-keys")
    expect(refusal(after, keys(4))).toBe("stale-keys")
  })

  // If the state grew further, no member could read its snapshot.
  test("the state stops growing at the limits of a snapshot", () => {
    const sets = Array.from({ length: KEY_SETS_MAX }, (_, at) => keySet(at + 1))
    const gone = Array.from({ length: REMOVED_MAX - 1 }, (_, at) => `gone${at}`)
    const almost = { ...state(LOGIN), keys: sets, removed: gone }
    const after = (entry: LogEntry) => apply(almost, entry, { index: 9, signed: true }).state
    const next: LogEntry = { type: "keys", keys: keySet(KEY_SETS_MAX + 1) }

    const full = { ...almost, removed: after(removal("c")).removed }

    expect(after(next).keys.length).toBeLessThan(KEY_SETS_MAX)
    expect(after(next).keys.at(-1)).toEqual(next.keys)
    expect(full.removed.length).toBe(REMOVED_MAX)
    expect(refusal(full, removal("b"))).toBe("too-many")
  })

  test("new settings of the same client are accepted, and those of another account are rejected", () => {
    const changed = state(STRICT, provider({ type: "reject" }))

    expect(changed.provider?.settings.replayPolicy.type).toBe("reject")
    expect(refusal(state(STRICT), provider({ type: "strict" }, "other"))).toBe("not-allowed")
    const { settings } = provider({ type: "strict" }) as Extract<LogEntry, { type: "provider" }>
    for (const change of [{ issuer: null }, { tokenEndpoint: "https://as.example/token" }]) {
      const other = { ...settings, ...change }
      expect(refusal(state(STRICT), { type: "provider", secretBox: null, settings: other })).toBe(
        "not-allowed",
      )
    }
  })
})
