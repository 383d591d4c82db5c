import { describe, expect, test } from "vitest"

import { apply, initialClusterState } from "../../../../src/core/refresh/state/apply.ts"

import type { LogEntry } from "../../../../src/core/refresh/types.ts"
import {
  DOUBT,
  LOGIN,
  member,
  MEMBERS,
  pair,
  provider,
  refusal,
  REJECTED,
  report,
  result,
  state,
  lock,
  UNSPENT,
} from "../fixtures.ts"

const STRICT = provider({ type: "strict" })

describe("login and logout", () => {
  test("a login names the epoch that it replaces, and becomes generation 1", () => {
    const after = state(LOGIN)

    expect(after).toMatchObject({ epoch: 1, pair: { generation: 1 }, lock: null, dead: null })
  })

  test("the second of two concurrent logins is ignored", () => {
    expect(refusal(state(LOGIN), { type: "login", pair: pair(1, { lineage: "other" }) })).toBe(
      "wrong-epoch",
    )
  })

  test.each<[string, LogEntry, string]>([
    [
      "an epoch that is not the next",
      { type: "login", pair: pair(1, { epoch: 3 }) },
      "wrong-epoch",
    ],
    [
      "a generation above 1",
      { type: "login", pair: pair(2, { parent: null }) },
      "wrong-generation",
    ],
    ["a parent", { type: "login", pair: pair(1, { parent: "x" }) }, "wrong-parent"],
    ["a stranger", { type: "login", pair: pair(1, { by: "z" }) }, "not-a-member"],
  ])("a login with %s is rejected", (_, entry, why) => {
    expect(refusal(initialClusterState("cluster", MEMBERS), entry)).toBe(why)
  })

  test("a login clears the failures of the one before", () => {
    const dead = state(LOGIN, lock(), report(2, REJECTED))

    const { state: after } = apply(
      dead,
      { type: "login", pair: pair(1, { epoch: 2 }) },
      { index: 9, signed: true },
    )

    expect(dead.dead).not.toBeNull()
    expect(after).toMatchObject({ epoch: 2, dead: null, lock: null, failures: 0, retry: null })
  })

  test("a logout ends the epoch, and a later refresh result of it is rejected", () => {
    const after = state(LOGIN, lock(), { type: "logout", epoch: 1 })

    expect(after).toMatchObject({ epoch: 2, pair: null, lock: null })
    expect(refusal(after, result(2))).toBe("no-pair")
    expect(refusal(after, lock())).toBe("no-pair")
  })

  test("a logout of another epoch, or without a login, is rejected", () => {
    expect(refusal(state(LOGIN), { type: "logout", epoch: 2 })).toBe("wrong-epoch")
    expect(refusal(initialClusterState("cluster", MEMBERS), { type: "logout", epoch: 0 })).toBe(
      "no-pair",
    )
  })

  test("a refresh result from before a new login is rejected", () => {
    const after = state(LOGIN, lock(), { type: "login", pair: pair(1, { epoch: 2 }) })

    expect(refusal(after, result(2))).toBe("wrong-epoch")
  })
})

describe("refresh locks", () => {
  test("a refresh lock's number is the index of its log entry", () => {
    const after = state(STRICT, LOGIN, lock("b"))

    expect(after.lock).toEqual({
      number: 3,
      epoch: 1,
      generation: 1,
      holder: "b",
      proposal: "",
      replaces: null,
      doubt: null,
    })
  })

  test("no second refresh lock opens while one is open", () => {
    const open = state(STRICT, LOGIN, lock("b"))

    expect(refusal(open, lock("a"))).toBe("lock-held")
    expect(refusal(open, lock("b"))).toBe("lock-held")
  })

  test.each<[string, LogEntry, string]>([
    ["of another epoch", { ...lock(), epoch: 2 } as LogEntry, "wrong-epoch"],
    ["of a generation that is not the head", lock("a", 2), "wrong-generation"],
    ["by a stranger", lock("z"), "not-a-full-member"],
    ["that replaces one which is not open", lock("a", 1, 7), "not-this-lock"],
  ])("a refresh lock %s is rejected", (_, entry, why) => {
    expect(refusal(state(STRICT, LOGIN), entry)).toBe(why)
  })

  test.each(["owner-only", "witness"] as const)(
    "a refresh lock of a member that is %s is rejected",
    (capability) => {
      const members = [...MEMBERS, member("d", capability)]
      const before = apply(initialClusterState("cluster", members), LOGIN, {
        index: 1,
        signed: true,
      }).state

      expect(refusal(before, lock("d"))).toBe("not-a-full-member")
    },
  )

  test.each(["strict", "confirm"] as const)(
    "under %s no open refresh lock is taken over",
    (type) => {
      expect(refusal(state(provider({ type }), LOGIN, lock("a")), lock("b", 1, 3))).toBe(
        "not-allowed",
      )
    },
  )

  test("under grace no open refresh lock is taken over: the first request may still arrive", () => {
    const policy = provider({ type: "grace", windowSeconds: 30, answers: "same" })

    expect(refusal(state(policy, LOGIN, lock("a")), lock("b", 1, 3))).toBe("not-allowed")
  })

  test("without known provider settings no open refresh lock can be taken over", () => {
    expect(refusal(state(LOGIN, lock("a")), lock("b", 1, 2))).toBe("not-allowed")
  })

  test.each(["reject", "multi-use", "idempotent"] as const)(
    "under %s an open refresh lock can be taken over, and its holder is recorded",
    (type) => {
      const after = state(provider({ type }), LOGIN, lock("a"), lock("b", 1, 3))

      expect(after).toMatchObject({
        lock: { number: 4, holder: "b", replaces: 3 },
        spenders: ["a"],
      })
    },
  )

  test("a takeover that names another refresh lock than the open one is rejected", () => {
    const before = state(provider({ type: "reject" }), LOGIN, lock("a"))

    expect(refusal(before, lock("b", 1, 2))).toBe("lock-held")
  })

  test("no refresh lock opens after the login has ended", () => {
    expect(refusal(state(LOGIN, lock(), report(2, REJECTED)), lock())).toBe("dead")
  })

  test("a new refresh lock clears an earlier Retry-After or rejected client", () => {
    const waiting = state(
      LOGIN,
      lock(),
      report(2, { type: "retry-later", cause: "http_429", notBeforeMs: 9, delayMs: 9 }),
      lock("a", 1, null, false, 9),
    )
    const fixed = state(
      LOGIN,
      lock(),
      report(2, { type: "misconfigured", cause: "invalid_client", atMs: 9 }),
      lock(),
    )

    expect(waiting).toMatchObject({ retry: null, lock: { number: 4 } })
    // A caller that waits for the new refresh lock must not get the error of the refresh lock
    // before it.
    expect(fixed).toMatchObject({ misconfigured: null, failures: 0, lastFailure: null })
  })
})

describe("refresh results", () => {
  test("a refresh result becomes the current pair, ends the refresh lock and clears all failures", () => {
    const before = state(STRICT, LOGIN, lock(), report(3, UNSPENT), lock(), report(5, DOUBT))

    const { state: after, verdict } = apply(before, result(2), { index: 9, signed: true })

    expect(verdict).toEqual({ type: "applied" })
    expect(after).toMatchObject({ pair: { generation: 2 }, lock: null, failures: 0, retry: null })
  })

  test("a refresh result is accepted without an open refresh lock, so that no pair is lost", () => {
    expect(refusal(state(LOGIN), result(2))).toBeNull()
  })

  test("a late refresh result revives a login that was taken for ended", () => {
    const dead = state(LOGIN, lock(), report(2, REJECTED))

    expect(apply(dead, result(2), { index: 9, signed: true }).state.dead).toBeNull()
  })

  test.each<[string, LogEntry, string]>([
    ["of another parent", result(2, { parent: "other" }), "wrong-parent"],
    ["of the generation that is the head", result(1, { parent: "1.1" }), "wrong-generation"],
    ["that skips a generation", result(3, { parent: "1.1" }), "wrong-generation"],
    ["of another epoch", result(2, { epoch: 2, parent: "1.1" }), "wrong-epoch"],
    ["of a stranger", result(2, { by: "z" }), "not-a-member"],
  ])("a refresh result %s is rejected", (_, entry, why) => {
    expect(refusal(state(LOGIN), entry)).toBe(why)
  })

  test("a refresh result without its holder's signature is rejected", () => {
    expect(refusal(state(LOGIN), result(2), { signed: false })).toBe("bad-signature")
  })

  test("the second copy of a refresh result has no effect", () => {
    expect(refusal(state(LOGIN, result(2)), result(2))).toBe("wrong-generation")
  })

  test("a refresh result of another or an unnamed account is rejected", () => {
    const named: LogEntry = { type: "login", pair: pair(1, { subject: "ada" }) }

    expect(refusal(state(named), result(2, { subject: "eve" }))).toBe("wrong-identity")
    expect(refusal(state(named), result(2))).toBe("wrong-identity")
    expect(refusal(state(named), result(2, { subject: "ada" }))).toBeNull()
    expect(state(LOGIN, result(2, { subject: "ada" })).pair?.subject).toBe("ada")
  })

  test("a refresh result of a removed member is accepted if it follows from the current pair", () => {
    const after = state(LOGIN, lock("b"), { type: "remove", member: "b", holderIsGone: true })

    expect(refusal(after, result(2, { by: "b" }))).toBeNull()
  })
})

describe("reports of locks without a result", () => {
  test("a report of an unspent token ends the refresh lock and counts as a failure", () => {
    expect(state(LOGIN, lock(), report(2, UNSPENT))).toMatchObject({ lock: null, failures: 1 })
  })

  test("a refresh lock that was asked for before the server was known to be busy is rejected", () => {
    const told = { type: "retry-later", cause: "http_429", notBeforeMs: 77, delayMs: 7 } as const
    const busy = [LOGIN, lock(), report(2, told)]

    expect(refusal(state(...busy), lock("c"))).toBe("too-early")
    expect(refusal(state(...busy), lock("c", 1, null, false, 76))).toBe("too-early")
    expect(state(...busy, lock("c", 1, null, false, 77)).lock?.holder).toBe("c")
    expect(state(...busy, lock("c", 1, null, true)).lock?.holder).toBe("c")
  })

  test("a report of a busy server delays the whole cluster until the same time", () => {
    const told = { type: "retry-later", cause: "http_429", notBeforeMs: 77, delayMs: 7 } as const

    expect(state(LOGIN, lock(), report(2, told))).toMatchObject({
      lock: null,
      failures: 1,
      retry: { notBeforeMs: 77, delayMs: 7, cause: "http_429" },
    })
  })

  test("a report of a doubt keeps the refresh lock open", () => {
    const after = state(LOGIN, lock(), report(2, DOUBT))

    expect(after.lock).toMatchObject({
      number: 2,
      doubt: { cause: "TIMEOUT", spent: false, sinceMs: 5 },
    })
    expect(refusal(after, lock("b"))).toBe("lock-held")
  })

  test("a report of a rejected token ends the login if only the holder can have used it", () => {
    expect(state(LOGIN, lock(), report(2, REJECTED))).toMatchObject({
      lock: null,
      dead: { epoch: 1, generation: 1, cause: "invalid_grant", atMs: 5 },
    })
  })

  test("a report of a rejected token after a takeover does not end the login", () => {
    const before = state(provider({ type: "reject" }), LOGIN, lock("a"), lock("b", 1, 3))

    const after = apply(before, report(4, REJECTED, "b"), { index: 9, signed: true }).state

    expect(after).toMatchObject({ dead: null, refused: { cause: "invalid_grant" }, lock: null })
  })

  test("no refresh lock opens while another member may have used the rejected token", () => {
    const before = state(provider({ type: "reject" }), LOGIN, lock("a"), lock("b", 1, 3))
    const refused = apply(before, report(4, REJECTED, "b"), { index: 9, signed: true }).state

    expect(refusal(refused, lock("a"))).toBe("not-allowed")
    expect(refusal(refused, result(2))).toBeNull()
  })

  test("a report of a rejected client stops refreshes without ending the login", () => {
    const told = { type: "misconfigured", cause: "invalid_client", atMs: 3 } as const

    expect(state(LOGIN, lock(), report(2, told))).toMatchObject({
      lock: null,
      dead: null,
      misconfigured: { cause: "invalid_client", atMs: 3 },
    })
  })

  test("a report about another refresh lock, or by another member than its holder, is rejected", () => {
    const open = state(LOGIN, lock("a"))

    expect(refusal(open, report(7, UNSPENT))).toBe("not-this-lock")
    expect(refusal(open, report(2, UNSPENT, "b"))).toBe("not-the-holder")
    expect(refusal(state(LOGIN), report(2, UNSPENT))).toBe("not-this-lock")
  })
})
