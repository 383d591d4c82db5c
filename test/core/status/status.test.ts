import * as fc from "fast-check"
import { describe, expect, test } from "vitest"

import { initialClusterState } from "../../../src/core/refresh/state/apply.ts"
import { auditLine, withLine } from "../../../src/core/refresh/state/audit-log.ts"
import { possibleTokenSenders } from "../../../src/core/refresh/state/members.ts"
import { deriveStage, isWaiting, type StageView } from "../../../src/core/status/status.ts"
import { type ClusterState, expiresAtMs } from "../../../src/core/refresh/types.ts"
import {
  DOUBT,
  LOGIN,
  MEMBERS,
  pair,
  provider,
  REJECTED,
  report,
  result,
  state,
  lock,
  UNSPENT,
} from "../refresh/fixtures.ts"

const ENDS = expiresAtMs(pair(1))

function viewOf(of: ClusterState, changes: Partial<StageView> = {}): StageView {
  return {
    state: of,
    wallMs: ENDS - 1,
    quorum: true,
    caughtUp: true,
    needsRefresh: false,
    stopped: false,
    trouble: null,
    lockSinceMs: ENDS,
    heldUntilMs: null,
    mayResend: false,
    reachable: () => true,
    ...changes,
  }
}

function stage(of: ClusterState, changes: Partial<StageView> = {}): string {
  const derived = deriveStage(viewOf(of, changes))
  return derived.cause === null ? derived.stage : `${derived.stage} ${derived.cause}`
}

const expired = { wallMs: ENDS }
const refused = (of: ClusterState): ClusterState => ({
  ...of,
  refused: { cause: "invalid_grant", atMs: 1, suspects: ["b"] },
})
const MISCONFIGURED = { type: "misconfigured", cause: "invalid_client", atMs: 1 } as const
const INVALID = { ...MISCONFIGURED, cause: "invalid_request" }
const nobody = { reachable: (id: string) => id === "a" }

describe("the stage while the token is valid", () => {
  test.each<[string, ClusterState, Partial<StageView>, string]>([
    ["at rest", state(LOGIN), {}, "ready"],
    ["while a lock is open", state(LOGIN, lock()), {}, "refreshing"],
    ["without quorum", state(LOGIN), { quorum: false }, "ready no_quorum"],
    [
      "without quorum, and with a device that is too old",
      state(LOGIN),
      { quorum: false, hasOutdated: true },
      "ready outdated_member",
    ],
    ["in doubt", state(LOGIN, lock(), report(2, DOUBT)), {}, "ready in_doubt"],
    [
      "in doubt after an answer that says why",
      state(LOGIN, lock(), report(2, { ...DOUBT, cause: "invalid_target", spent: true })),
      {},
      "ready invalid_target",
    ],
    ["after the store failed", state(LOGIN), { stopped: true }, "ready store_failed"],
    [
      "after it met a newer log",
      state(LOGIN),
      { stopped: true, isOutdated: true },
      "ready outdated",
    ],
    [
      "after the store failed in a lock",
      state(LOGIN, lock()),
      { stopped: true },
      "ready store_failed",
    ],
    [
      "with a refused client",
      state(LOGIN, lock(), report(2, MISCONFIGURED)),
      {},
      "ready invalid_client",
    ],
    [
      "after another member may have used the refresh token",
      refused(state(LOGIN)),
      {},
      "ready spent_elsewhere",
    ],
    [
      "after a failure, while somebody waits for the next attempt",
      state(LOGIN, lock(), report(2, UNSPENT)),
      { needsRefresh: true },
      "ready ECONNREFUSED",
    ],
    ["after a failure that is history", state(LOGIN, lock(), report(2, UNSPENT)), {}, "ready"],
    [
      "in the attempt after a failure",
      state(LOGIN, lock(), report(2, UNSPENT), lock()),
      {},
      "refreshing ECONNREFUSED",
    ],
    [
      "after the login has ended, without a quorum to confirm it",
      state(LOGIN, lock(), report(2, REJECTED)),
      { quorum: false },
      "ready no_quorum",
    ],
  ])("a valid token is shown as ready or refreshing %s", (_, of, changes, expected) => {
    expect(stage(of, changes)).toBe(expected)
  })
})

describe("the stage after the token has ended", () => {
  const fail = (times: number, cause = "ECONNREFUSED"): ClusterState => ({
    ...state(LOGIN),
    failures: times,
    lastFailure: cause,
  })

  test.each<[string, ClusterState, Partial<StageView>, string]>([
    ["ready if no caller waits", state(LOGIN), {}, "ready"],
    ["refreshing during the first attempt", state(LOGIN, lock()), {}, "refreshing"],
    ["refreshing if a caller waits", state(LOGIN), { needsRefresh: true }, "refreshing"],
    [
      "retrying after one failure",
      state(LOGIN, lock(), report(2, UNSPENT)),
      {},
      "retrying ECONNREFUSED",
    ],
    ["retrying after two failures", fail(2), {}, "retrying ECONNREFUSED"],
    ["connecting after three failures", fail(3), {}, "connecting ECONNREFUSED"],
    [
      "connecting after one failure that no other attempt mends",
      fail(1, "SELF_SIGNED_CERT_IN_CHAIN"),
      {},
      "connecting SELF_SIGNED_CERT_IN_CHAIN",
    ],
    ["retrying after a conflict", fail(1, "http_409"), {}, "retrying http_409"],
    ["connecting at once after a 429", fail(1, "http_429"), {}, "connecting http_429"],
    ["connecting at once after a 503", fail(1, "http_503"), {}, "connecting http_503"],
    [
      "connecting at once after the error slow_down",
      fail(1, "slow_down"),
      {},
      "connecting slow_down",
    ],
    [
      "connecting with the last cause during the next attempt",
      { ...fail(1, "http_429"), lock: state(LOGIN, lock()).lock },
      {},
      "connecting http_429",
    ],
    ["connecting without a quorum", state(LOGIN), { quorum: false }, "connecting no_quorum"],
    [
      "connecting, naming the outdated device, without a quorum",
      state(LOGIN),
      { quorum: false, hasOutdated: true },
      "connecting outdated_member",
    ],
    [
      "connecting after the store failed",
      state(LOGIN),
      { stopped: true },
      "connecting store_failed",
    ],
    [
      "connecting with a refused client",
      state(LOGIN, lock(), report(2, MISCONFIGURED)),
      {},
      "connecting invalid_client",
    ],
    [
      "connecting if the first refresh of a login is an invalid request",
      state(LOGIN, lock(), report(2, INVALID)),
      {},
      "connecting invalid_request",
    ],
    [
      "ended if the server refuses a request that it has taken before",
      state(LOGIN, lock(), result(2), lock("a", 2), report(4, INVALID)),
      { wallMs: expiresAtMs(pair(2)) },
      "relogin invalid_request",
    ],
    [
      "connecting if no member in reach may refresh",
      { ...state(LOGIN), members: MEMBERS.map((one) => ({ ...one, capability: "owner-only" })) },
      { needsRefresh: true },
      "connecting no_full_member",
    ],
    [
      "connecting while an earlier request of the same token may be under way",
      state(LOGIN),
      { needsRefresh: true, heldUntilMs: ENDS + 9 },
      "connecting earlier_request",
    ],
  ])("an expired token is shown as %s", (_, of, changes, expected) => {
    expect(stage(of, { ...expired, ...changes })).toBe(expected)
  })

  test("a doubt is shown as connecting for ten minutes, and then the user is asked", () => {
    const doubt = state(LOGIN, lock(), report(2, DOUBT))

    expect(stage(doubt, expired)).toBe("connecting in_doubt")
    expect(stage(doubt, { wallMs: ENDS + 599_999 })).toBe("connecting in_doubt")
    expect(stage(doubt, { wallMs: ENDS + 600_000 })).toBe("relogin stuck")
  })

  test("a doubt that a second request may still end asks for no login", () => {
    const doubt = state(LOGIN, lock(), report(2, DOUBT))

    expect(stage(doubt, { wallMs: ENDS + 600_000, mayResend: true })).toBe("connecting in_doubt")
  })

  test("a token that another member may have used is shown as connecting for ten minutes, and then the user is asked", () => {
    expect(stage(refused(state(LOGIN)), expired)).toBe("connecting spent_elsewhere")
    expect(stage(refused(state(LOGIN)), { wallMs: ENDS + 600_000 })).toBe("relogin stuck")
  })

  test.each<[string, Partial<StageView>, string]>([
    ["the suspect is away", {}, "relogin may_be_revoked"],
    ["the suspect has yet to respond", { reachable: () => true }, "connecting spent_elsewhere"],
    ["a peer has shown a newer pair", { hasShownPair: true }, "connecting spent_elsewhere"],
    ["this member has a newer pair", { isCommitting: true }, "connecting spent_elsewhere"],
    ["there is no quorum", { quorum: false }, "connecting spent_elsewhere"],
  ])("a rejection under `reject`, while %s", (_, view, expected) => {
    const rejected = refused(state(provider({ type: "reject" }), LOGIN))

    expect(stage(rejected, { ...expired, ...nobody, ...view })).toBe(expected)
  })

  test("an attempt is silent for fifteen seconds, counted from its start", () => {
    const open = state(LOGIN, lock())
    const late = { lockSinceMs: ENDS + 3_600_000 }

    expect(stage(open, { wallMs: ENDS + 14_999 })).toBe("refreshing")
    expect(stage(open, { wallMs: ENDS + 15_000 })).toBe("connecting slow_answer")
    expect(stage(open, { ...late, wallMs: ENDS + 3_614_999 })).toBe("refreshing")
    expect(stage(open, { ...late, wallMs: ENDS + 3_615_000 })).toBe("connecting slow_answer")
    // As long as the holder is connected, the others wait for it, however long that takes. It will
    // report a response, or that its refresh worker has ended.
    expect(stage(open, { wallMs: ENDS + 900_000 })).toBe("connecting slow_answer")
  })

  test("an election through the storage is shown if a token is needed, or after 14 s", () => {
    const electing = { ...expired, quorum: false, isElectingThroughStorage: true }
    const after = (ms: number) => stage(state(LOGIN), { ...electing, waitSinceMs: ENDS - ms })

    expect(isWaiting(viewOf(state(LOGIN), electing), false)).toBe(true)
    expect([13_999, 14_000].map(after)).toEqual(["retrying no_quorum", "connecting no_quorum"])
    expect(stage(state(LOGIN), { ...electing, needsRefresh: true })).toBe("connecting no_quorum")
  })

  test("a slow attempt replaces the cause of the last one, unless that failed to connect", () => {
    const retried = (lastFailure: string) => ({ ...state(LOGIN, lock()), failures: 1, lastFailure })

    expect(stage(retried("http_409"), { wallMs: ENDS + 9_999 })).toBe("retrying http_409")
    expect(stage(retried("http_409"), { wallMs: ENDS + 10_000 })).toBe("connecting slow_answer")
    expect(stage(retried("ETIMEDOUT"), { wallMs: ENDS + 15_000 })).toBe("connecting ETIMEDOUT")
  })

  test("an absent holder is named at once if its lock was overdue when this member first saw it", () => {
    const open = { ...state(LOGIN, lock("b")), askedAtMs: ENDS + 60_000 }
    const seenAfter = (ms: number, more: Partial<StageView> = nobody): string =>
      stage(open, { ...more, lockSinceMs: ENDS + 60_000 + ms, wallMs: ENDS + 60_000 + ms })

    expect(seenAfter(14_999)).toBe("refreshing")
    expect(seenAfter(15_000)).toBe("connecting holder_away")
    expect(seenAfter(15_000, { ...nobody, caughtUp: false })).toBe("refreshing")
    expect(seenAfter(15_000, { reachable: () => true })).toBe("refreshing")
  })

  test("an absent holder of the refresh lock is named after fifteen seconds", () => {
    const open = state(LOGIN, lock("b"))

    expect(stage(open, { ...nobody, wallMs: ENDS + 14_999 })).toBe("refreshing")
    expect(stage(open, { ...nobody, wallMs: ENDS + 15_000 })).toBe("connecting holder_away")
    expect(stage(open, { ...nobody, wallMs: ENDS + 600_000 })).toBe("relogin stuck")
    expect(stage(open, { ...nobody, wallMs: ENDS + 600_000, mayResend: true })).toBe(
      "connecting holder_away",
    )
  })
})

test.each<[string, number, Partial<StageView>, string]>([
  ["is history when the next attempt is due", 60_000, {}, "refreshing"],
  [
    "isn't blamed for another hold",
    60_000,
    { heldUntilMs: ENDS + 9 },
    "connecting earlier_request",
  ],
  [
    "is named while it delays the attempt",
    60_000,
    { isHeldByFailure: true },
    "connecting invalid_client",
  ],
  [
    "is named in the wait in which it came",
    60_000,
    { waitSinceMs: ENDS - 61_000 },
    "connecting invalid_client",
  ],
  ["is named when it has just come", 1_000, {}, "connecting invalid_client"],
  [
    "is named while no token is wanted",
    60_000,
    { needsRefresh: false },
    "connecting invalid_client",
  ],
])("a rejection %s", (_, agoMs, changes, expected) => {
  const entry = report(2, MISCONFIGURED)
  const failed = state(LOGIN, lock(), entry)
  const text = auditLine(entry, { by: "a", atMs: ENDS - agoMs, after: failed.auditLog.start }, "")
  const auditLog = withLine(failed.auditLog, { text, hash: "", signature: new Uint8Array() })

  expect(stage({ ...failed, auditLog }, { ...expired, needsRefresh: true, ...changes })).toBe(
    expected,
  )
})

test("a device that wakes without a quorum asks for a login after ten minutes of its own", () => {
  const doubt = state(LOGIN, lock(), report(2, DOUBT))
  const wokeMs = ENDS + 86_400_000
  const after = (ms: number) =>
    stage(doubt, { quorum: false, unconfirmedSinceMs: wokeMs, wallMs: wokeMs + ms })

  expect([599_999, 600_000].map(after)).toEqual(["connecting in_doubt", "relogin stuck"])
})

describe("the stage without a login", () => {
  const dead = state(LOGIN, lock(), report(2, REJECTED))

  test("a login that has ended asks for a new one, even while the access token is valid", () => {
    expect(stage(dead)).toBe("relogin invalid_grant")
    expect(stage(dead, expired)).toBe("relogin invalid_grant")
  })

  test("a member that still searches for a quorum does not claim that the login has ended", () => {
    expect(stage(dead, { ...expired, quorum: false })).toBe("connecting no_quorum")
  })

  test("a cluster before its first login, or after a logout, asks for a login", () => {
    expect(stage(initialClusterState("c", MEMBERS))).toBe("relogin never_logged_in")
    expect(stage(state(LOGIN, { type: "logout", epoch: 1 }))).toBe("relogin logged_out")
  })

  test.each<[string, ClusterState]>([
    ["that nobody has logged in", initialClusterState("c", MEMBERS)],
    ["that somebody has logged out", state(LOGIN, { type: "logout", epoch: 1 })],
    ["that the grant is dead", dead],
    ["that a doubt is stuck", state(LOGIN, lock(), report(2, DOUBT))],
  ])("a member that has heard nothing yet, or has stopped, does not claim %s", (_, of) => {
    const later = { wallMs: ENDS + 600_000 }

    expect(stage(of, { ...later, caughtUp: false })).toMatch(/^connecting /)
    expect(stage(of, { ...later, stopped: true })).toBe("connecting store_failed")
    expect(stage(of, later)).toMatch(/^relogin /)
  })
})

describe("the time at which a stage changes by itself", () => {
  const doubt = state(LOGIN, lock(), report(2, DOUBT))
  const held = { needsRefresh: true, heldUntilMs: ENDS + 9 }
  const busy = { ...state(LOGIN), failures: 1, lastFailure: "http_429" }

  test.each<[string, ClusterState, Partial<StageView>, number | null]>([
    ["when a valid token ends", state(LOGIN), {}, ENDS],
    ["when a token that is being refreshed ends", state(LOGIN, lock()), {}, ENDS],
    ["fifteen seconds into a silent attempt", state(LOGIN, lock()), expired, ENDS + 15_000],
    ["never while an answer is slow", state(LOGIN, lock()), { wallMs: ENDS + 15_000 }, null],
    ["ten minutes into a doubt", doubt, expired, ENDS + 600_000],
    [
      "never in a doubt that a second request may end",
      doubt,
      { ...expired, mayResend: true },
      null,
    ],
    ["never if the login may be lost", doubt, { wallMs: ENDS + 600_000 }, null],
    ["when a delayed attempt may begin", state(LOGIN), { ...expired, ...held }, ENDS + 9],
    ["never after a failure, since the next attempt changes it", busy, expired, null],
    ["never without a quorum", state(LOGIN), { ...expired, quorum: false }, null],
    [
      "ten minutes after the holder went away",
      state(LOGIN, lock("b")),
      { ...nobody, wallMs: ENDS + 15_000 },
      ENDS + 600_000,
    ],
  ])("the stage changes by itself %s", (_, of, changes, expected) => {
    expect(deriveStage(viewOf(of, changes)).untilMs).toBe(expected)
  })
})

test("the suspects are the members that may have used a rejected token, or else the holder of the open refresh lock", () => {
  expect(possibleTokenSenders(refused(state(LOGIN, lock("a"))))).toEqual(["b"])
  expect(possibleTokenSenders(state(LOGIN, lock("a")))).toEqual(["a"])
  expect(possibleTokenSenders(state(LOGIN))).toEqual([])
})

test("a witness is ready whatever happens to the token, but reports a login that ended and its own faults", () => {
  const witness = { ...expired, isWitness: true }

  expect(stage(state(LOGIN), { ...witness, needsRefresh: true })).toBe("ready")
  expect(stage(state(LOGIN, lock("b")), { ...witness, ...nobody })).toBe("ready")
  expect(stage(state(LOGIN), { ...witness, quorum: false })).toBe("ready no_quorum")
  expect(stage(state(LOGIN, lock(), report(2, REJECTED)), witness)).toBe("relogin invalid_grant")
  expect(stage(state(LOGIN), { ...witness, stopped: true })).toBe("connecting store_failed")
})

test("a member without a quorum reports why its own attempt failed", () => {
  const own = { ...expired, trouble: "ENETUNREACH" }

  expect(stage(state(LOGIN), { ...own, quorum: false })).toBe("connecting ENETUNREACH")
  expect(stage(state(LOGIN), own)).toBe("ready")
})

test("an attempt that has yielded to an election at the storage isn't shown as a failure", () => {
  const yielded = { ...expired, quorum: false, trouble: "too_late" }

  expect(stage(state(LOGIN), { ...yielded, causeWithoutQuorum: "token_pending" })).toBe(
    "connecting token_pending",
  )
})

test("a doubt is blamed on the quorum once a later outcome can't be committed", () => {
  const doubt = state(LOGIN, lock(), report(2, DOUBT))
  const alone = { ...expired, isCommitting: true, quorum: false }

  expect(stage(doubt, alone)).toBe("connecting no_quorum")
  expect(stage(doubt, { ...alone, isCommitting: false })).toBe("connecting in_doubt")
  expect(stage(doubt, { ...alone, isElectingThroughStorage: true })).toBe("connecting in_doubt")
  expect(stage(doubt, { ...alone, quorum: true })).toBe("connecting in_doubt")
})

test("a cause that only resembles a busy server's status is retried in silence", () => {
  for (const cause of ["http_4290", "a_http_503", "http_5xx", "http_50"]) {
    const of = { ...state(LOGIN), failures: 1, lastFailure: cause }
    expect(stage(of, expired)).toBe(`retrying ${cause}`)
  }
})

describe("the stage in any situation", () => {
  const cause = fc.constantFrom("ECONNREFUSED", "http_429", "http_503", "TIMEOUT", "http_409")
  const transient = fc.oneof(
    cause.map((code) => ({ type: "unspent", cause: code }) as const),
    cause.map(
      (code) => ({ type: "retry-later", cause: code, notBeforeMs: ENDS, delayMs: 60_000 }) as const,
    ),
    fc.constant(MISCONFIGURED),
  )
  const view: fc.Arbitrary<Partial<StageView>> = fc.record({
    wallMs: fc.integer({ min: ENDS - 600_000, max: ENDS + 9_000_000 }),
    quorum: fc.boolean(),
    settled: fc.boolean(),
    needsRefresh: fc.boolean(),
    stopped: fc.boolean(),
    lockSinceMs: fc.integer({ min: ENDS - 600_000, max: ENDS + 9_000_000 }),
    heldUntilMs: fc.constantFrom(null, ENDS + 60_000),
    mayResend: fc.boolean(),
  })

  test("a transient failure is never shown as a logout, however often it happens", async () => {
    await fc.assert(
      fc.property(fc.array(transient, { maxLength: 12 }), fc.boolean(), view, (told, open, at) => {
        const failures = told.flatMap((one, n) => {
          const before = told[n - 1]
          const waitedMs = before?.type === "retry-later" ? before.notBeforeMs : null
          return [lock("a", 1, null, false, waitedMs), report(3 + 2 * n, one)]
        })
        const tried = state(provider({ type: "strict" }), LOGIN, ...failures)
        const of = open ? { ...tried, lock: state(LOGIN, lock()).lock } : tried

        expect(deriveStage(viewOf(of, at)).stage).not.toBe("relogin")
      }),
    )
  })

  test("an expired token is shown as connecting after the third failed attempt", async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 3, max: 99 }), cause, view, (failures, lastFailure, at) => {
        const of = { ...state(LOGIN), failures, lastFailure }
        const late = { ...at, wallMs: ENDS + 1 }

        expect(deriveStage(viewOf(of, late)).stage).toBe("connecting")
      }),
    )
  })

  test("the time at which a stage changes by itself is in the future", async () => {
    await fc.assert(
      fc.property(fc.boolean(), view, (doubtful, at) => {
        const of = doubtful ? state(LOGIN, lock(), report(2, DOUBT)) : state(LOGIN, lock())
        const seen = viewOf(of, { ...at, heldUntilMs: null })
        const { untilMs } = deriveStage(seen)

        expect(untilMs ?? Infinity).toBeGreaterThan(seen.wallMs)
      }),
    )
  })
})

describe("while a caller waits to replace a valid token", () => {
  const SINCE = ENDS - 3_000_000
  const waiting = (waitedMs: number, changes: Partial<StageView> = {}): Partial<StageView> => ({
    callerWait: { sinceMs: SINCE, untilMs: Infinity },
    lockSinceMs: SINCE + waitedMs,
    needsRefresh: true,
    wallMs: SINCE + waitedMs,
    ...changes,
  })
  const locked = state(LOGIN, lock("b"))
  const inDoubt = (spent: boolean): ClusterState => {
    const doubt = { cause: "no_response", spent, sinceMs: SINCE, sentAtMs: null, sends: 1 }
    return { ...locked, lock: locked.lock && { ...locked.lock, doubt } }
  }

  test("the stage is silent for 5 s, and then blames the server only if a request may be there", () => {
    expect(deriveStage(viewOf(state(LOGIN), waiting(0)))).toMatchObject({
      stage: "refreshing",
      untilMs: SINCE + 5_000,
    })
    expect(stage(state(LOGIN), waiting(5_000))).toBe("connecting token_pending")
    expect(stage(locked, waiting(14_000))).toBe("connecting slow_answer")
    expect(stage(locked, waiting(14_000, { reachable: () => false }))).toBe(
      "connecting token_pending",
    )
    expect(stage(state(LOGIN), waiting(0, { quorum: false }))).toBe("connecting no_quorum")
  })

  test("a takeover is advised from its time on, by a member that reaches the holder", () => {
    const advised = (waitedMs: number, changes: Partial<StageView> = {}) => {
      const planned = { mayResend: true, takeoverFromMs: SINCE + 150_000, ...changes }
      return deriveStage(viewOf(inDoubt(false), waiting(waitedMs, planned)))
    }

    expect(advised(6_000)).toEqual({
      stage: "connecting",
      cause: "in_doubt",
      untilMs: SINCE + 150_000,
    })
    expect(advised(150_000).takeoverAdvised).toBe(true)
    expect(advised(150_000, { quorum: false }).takeoverAdvised).toBeUndefined()
    expect(advised(150_000, { reachable: () => false }).takeoverAdvised).toBeUndefined()
  })

  test("a login is asked for before the expiry only if the next pair is certainly lost", () => {
    expect(stage(inDoubt(false), waiting(700_000))).toBe("connecting in_doubt")
    expect(stage(inDoubt(true), waiting(700_000))).toBe("relogin stuck")
  })
})

describe("the stage while a shown pair is awaited", () => {
  const awaited = { by: "b", sinceMs: ENDS, seenAtMs: ENDS }
  const late = { ...awaited, sinceMs: ENDS + 60_000, seenAtMs: ENDS + 60_000 }

  test.each<[string, number, Partial<StageView>, string]>([
    ["with a valid token", -1, nobody, "ready"],
    ["before its holder is overdue", 14_999, nobody, "refreshing"],
    ["when it is overdue", 15_000, nobody, "connecting holder_away"],
    ["if it was at first sight", 60_000, { ...nobody, awaited: late }, "connecting holder_away"],
    ["while a connected holder may still commit", 149_999, {}, "refreshing"],
    ["when that one hasn't", 150_000, {}, "connecting holder_away"],
    ["after ten minutes, despite a resend", 600_000, { mayResend: true }, "relogin stuck"],
  ])("%s", (_, afterMs, changes, expected) => {
    const view = { awaited, wallMs: ENDS + afterMs, ...changes }

    expect(stage(state(LOGIN), view)).toBe(expected)
    expect(deriveStage(viewOf(state(LOGIN), view)).takeoverAdvised).toBe(false)
  })
})
