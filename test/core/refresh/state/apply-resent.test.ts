// How the log records that a refresh token may have been sent twice.

import { describe, expect, test } from "vitest"

import { apply } from "../../../../src/core/refresh/state/apply.ts"
import type { LogEntry } from "../../../../src/core/refresh/types.ts"
import {
  ASKED_MS,
  LOGIN,
  pair,
  provider,
  report,
  result,
  state,
  lock,
  UNSPENT,
} from "../fixtures.ts"

const STRICT = provider({ type: "strict" })

describe("a refresh token that may have been sent twice", () => {
  const REJECT = provider({ type: "reject" })
  const late = 2_000_000

  test("a holder that sent a token twice says so, with the time of the second request", () => {
    const after = state(STRICT, LOGIN, lock(), result(2, { resent: true }))

    expect(after.resentAtMs).toBe(1_000_000)
    expect(state(STRICT, LOGIN, lock(), result(2)).resentAtMs).toBeNull()
  })

  // Found by the model: the replaced holder may be the first to report a result, and it doesn't
  // know that another refresh lock has sent the token too.
  test("a token counts as sent twice if a replaced holder answers first", () => {
    const taken = { ...lock("b", 1, 3), atMs: late } as LogEntry

    expect(state(REJECT, LOGIN, lock("a"), taken, result(2)).resentAtMs).toBe(late)
  })

  test("a token counts as sent twice if a later refresh lock follows a replaced one", () => {
    const again = { ...lock("c"), atMs: late } as LogEntry
    const open = state(REJECT, LOGIN, lock("a"), lock("b", 1, 3), report(4, UNSPENT, "b"), again)

    const after = apply(open, result(2, { by: "c" }), { index: 9, signed: true }).state

    expect(after.resentAtMs).toBe(late)
  })

  test("a token counts as sent twice if the holder of its open refresh lock was removed", () => {
    const gone: LogEntry = { type: "remove", member: "b", holderIsGone: true }

    expect(state(STRICT, LOGIN, lock("b"), gone, lock("a"), result(2)).resentAtMs).toBe(1_000_000)
  })

  test("a token's second use is forgotten with the next pair and with a new login", () => {
    const twice = state(STRICT, LOGIN, lock(), result(2, { resent: true }), lock("a", 2))
    const next = apply(twice, result(3), { index: 9, signed: true }).state
    const login: LogEntry = { type: "login", pair: pair(1, { epoch: 2 }) }

    expect(twice.askedAtMs).toBe(ASKED_MS)
    expect(next).toMatchObject({ resentAtMs: null, askedAtMs: null })
    expect(apply(twice, login, { index: 9, signed: true }).state.resentAtMs).toBeNull()
  })
})
