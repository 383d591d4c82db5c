import { expect, test } from "vitest"

import {
  type LogoutRecord,
  loginVerdict,
  NO_LOGOUT,
  withCurrentRanges,
  withLogout,
} from "../../../src/core/refresh/logout-record.ts"
import { recoveryCount } from "../../../src/core/refresh/state/member-id.ts"
import { nextRecovery } from "../../../src/core/refresh/state/recover.ts"
import type { TokenPair } from "../../../src/core/refresh/types.ts"

const login = (epoch: number) => ({ epoch, pair: { epoch } as TokenPair })

const recovered = (epoch: number, resumed: number, incarnation = 1) => ({
  ...login(epoch),
  incarnation,
  resumedFrom: { epoch: resumed, generation: 1 },
})

const record = (ends: number, withholds: number): LogoutRecord => ({
  ends: { incarnation: 0, upTo: ends },
  withholds: { incarnation: 0, upTo: withholds },
  revokes: false,
})

test.each([
  ["the login that was logged out", record(3, 0), login(3), "end"],
  ["an earlier login", record(3, 4), login(1), "end"],
  ["a login that the logout had missed", record(3, 4), login(4), "withhold"],
  ["a later login", record(3, 4), login(5), "serve"],
  ["any login until the logout is ordered", record(3, Infinity), login(9), "withhold"],
  ["no login", record(3, Infinity), { epoch: 2, pair: null }, "serve"],
  ["the login that a recovery has resumed", record(3, 4), recovered(1, 1), "end"],
  ["an inherited login that the logout had missed", record(3, 4), recovered(4, 4), "withhold"],
  ["a login since the recovery", record(3, 4), recovered(2, 1), "serve"],
  ["that login, if the logout isn't ordered", record(3, Infinity), recovered(2, 1), "withhold"],
] as const)("the verdict on %s", (_, known, state, verdict) => {
  expect(loginVerdict(known, state)).toBe(verdict)
})

test("a logout in a recovered log counts, although its epoch is lower than an old one", () => {
  const state = recovered(2, 1)

  const known = withLogout(record(5, 0), state, { epoch: 2, revokes: false })

  expect(loginVerdict(known, state)).toBe("end")
  expect(loginVerdict(known, recovered(4, 1))).toBe("serve")
})

test("a revocation holds for a repeated logout, but not for the next login", () => {
  const revoked = withLogout(NO_LOGOUT, login(1), { epoch: 1, revokes: true })

  expect(withLogout(revoked, login(1), { epoch: 1, revokes: false }).revokes).toBe(true)
  expect(withLogout(revoked, login(3), { epoch: 3, revokes: false }).revokes).toBe(false)
})

test("a range covers an inherited login, but none that was made between two recoveries", () => {
  const waiting = withCurrentRanges(record(3, 3), recovered(1, 1))
  const moved = withCurrentRanges(waiting, recovered(2, 1))

  expect(loginVerdict(waiting, recovered(3, 3))).toBe("end")
  expect(loginVerdict(moved, recovered(2, 2, 2))).toBe("serve")
})

test("a range stays as it is in its own log, and without a recovery", () => {
  const own = withLogout(NO_LOGOUT, recovered(2, 1), { epoch: 2, revokes: false })

  expect(withCurrentRanges(own, recovered(4, 1))).toEqual(own)
  expect(withCurrentRanges(record(3, 3), login(5))).toEqual(record(3, 3))
  expect(withLogout(own, recovered(2, 1), { epoch: 1, revokes: true })).toBe(own)
  expect(withLogout(own, recovered(2, 1), { epoch: 2, revokes: true }).revokes).toBe(true)
})

test.each([
  [[], 0],
  [["key.0", "key.17", "fleet"], 0],
  [[`key.${nextRecovery(0, () => 0.5)}`], 1],
  [
    [
      "key.3",
      `key.${
        nextRecovery(
          nextRecovery(0, () => 0.9),
          () => 0,
        ) + 5
      }`,
    ],
    2,
  ],
])("the IDs %j show %i recoveries", (ids, count) => {
  expect(recoveryCount(ids.map((id) => ({ id })))).toBe(count)
})
