// All readers of token files use one rule for the expiry.

import { afterEach, expect, test, vi } from "vitest"

import { parseTokenImport } from "../../../src/core/oauth/import.ts"
import { readBorrowedToken } from "../../../packages/remote/src/follow/token.ts"
import { readFileTokens } from "../../../packages/refresh-once/src/token-file/token-fields.ts"

const HOUR = 3_600_000
const SAVED = Date.UTC(2030, 0, 20, 12)
const RECENT = SAVED - HOUR / 3
const YESTERDAY = SAVED - 24 * HOUR
const iso = (ms: number): string => new Date(ms).toISOString()
const zoneless = (ms: number): string => iso(ms).slice(0, 19)
const jwt = (expMs: number, iatMs = NaN): string =>
  `e30.${Buffer.from(JSON.stringify({ exp: expMs / 1_000, iat: iatMs / 1_000 })).toString("base64url")}.sig`

afterEach(() => void vi.unstubAllEnvs())

/** Returns the start of the lifetime for the readers that can refresh, and for `follow`. */
function starts(
  fields: object,
  nowMs = SAVED,
): { refreshFile: number; import: number; follow: number } {
  const saved = { access_token: "at-0", refresh_token: "rt-0", expires_in: 3_600, ...fields }
  const imported = parseTokenImport(JSON.stringify(saved), SAVED, nowMs)
  if (!imported.ok) throw new Error(imported.problem)
  const { expiry } = imported.value
  return {
    refreshFile: readFileTokens(JSON.stringify(saved), SAVED, {}, nowMs)!.endsAtMs! - HOUR,
    import: expiry.type === "at" ? expiry.unixSeconds * 1_000 - HOUR : SAVED,
    follow: readBorrowedToken(saved, SAVED)!.expiresAtMs - HOUR,
  }
}

test.each<[object, number]>([
  [{ created: YESTERDAY / 1_000 }, YESTERDAY],
  [{ IssuedUtc: iso(YESTERDAY) }, YESTERDAY],
  [{ creation_timestamp: String(YESTERDAY) }, YESTERDAY],
  [{ ".issued": new Date(YESTERDAY).toUTCString() }, YESTERDAY],
  [{ created: 0 }, 0],
  [{ email: "ada@example.com", updatedAt: iso(RECENT) }, RECENT],
  [{ saved_at: SAVED, date_created: iso(RECENT) }, RECENT],
  [{ Issued: iso(RECENT - 5 * HOUR).slice(0, 19), IssuedUtc: iso(RECENT) }, RECENT],
  [{ issued_at: SAVED + 9 * HOUR }, SAVED],
  [{ saved_at: SAVED, access_token: jwt(RECENT + HOUR) }, RECENT],
  [{ email: "ada@example.com", created: YESTERDAY, access_token: jwt(RECENT + HOUR) }, RECENT],
  [{ created: YESTERDAY, expires_at: RECENT + HOUR }, RECENT],
  [{ exp_time: (RECENT + HOUR) / 1_000 }, RECENT],
  [{ tokenExpAt: iso(RECENT + HOUR) }, RECENT],
  [{ user_id: 1_234_567_890, created: true, last_refresh: null }, SAVED],
])("the lifetime in %j starts at %i for all readers", (fields, start) => {
  expect(starts(fields)).toEqual({ refreshFile: start, import: start, follow: start })
})

test.each<[object, number]>([
  [{ email: "ada@example.com", created: YESTERDAY }, YESTERDAY],
  [{ issued_at: "Saturday, January 19, 2030" }, 0],
  [{ issued_at: { seconds: YESTERDAY / 1_000 } }, 0],
])("the doubtful start in %j costs a refresh, but `follow` keeps its token", (fields, start) => {
  expect(starts(fields)).toEqual({ refreshFile: start, import: start, follow: SAVED })
})

/** Returns for how many minutes after the file's time `refreshFile`, imports and `follow` use it. */
const minutes = (fields: object, nowMs?: number): number[] =>
  Object.values(starts(fields, nowMs)).map((startMs) => (startMs + HOUR - SAVED) / 60_000)
const QUARTER = HOUR / 4

test.each<[string, string, number[]]>([
  ["ends earlier", jwt(SAVED + QUARTER, SAVED), [15, 15, 15]],
  ["ends earlier and has no `iat`", jwt(SAVED + QUARTER), [15, 15, 15]],
  ["ends later", jwt(SAVED + 2 * HOUR, SAVED), [60, 60, 60]],
  ["was saved by a fast clock", jwt(SAVED - HOUR, SAVED - HOUR - QUARTER), [15, -60, 15]],
  ["was saved by a fast clock and has no `iat`", jwt(SAVED - HOUR), [60, -60, 60]],
  ["is newer than its file", jwt(SAVED + 2 * QUARTER, SAVED + QUARTER), [15, 30, 30]],
])("a stated hour beside a JWT that %s", (_, token, expected) => {
  expect(minutes({ access_token: token, expires_at: SAVED + HOUR })).toEqual(expected)
})

test.each([{ expires_at: SAVED + HOUR }, { issued_at: SAVED }, {}])(
  "a file from the future with %j has expired for the readers that can refresh",
  (fields) => {
    expect(starts(fields, SAVED - 5 * HOUR)).toEqual({
      refreshFile: -HOUR,
      import: -HOUR,
      follow: SAVED,
    })
    expect(minutes(fields, SAVED - 30_000)).toEqual([60, 60, 60])
  },
)

test.each([
  [{ access_token: "at-0", expires_at: SAVED + HOUR }, SAVED + HOUR],
  [{ access_token: "at-0", refresh_token: "rt-0" }, null],
])("a file from the future with %j gains nothing by a refresh", (saved, endsAtMs) => {
  expect(readFileTokens(JSON.stringify(saved), SAVED, {}, YESTERDAY)).toMatchObject({ endsAtMs })
})

test.each<[string, string, number, number, number[]]>([
  ["Asia/Tokyo", "expires_at", 10, 0, [60, 60, 60]],
  ["Asia/Tokyo", "expires_at", 8, 0, [-60, -60, -60]],
  ["Asia/Tokyo", "expires_at", 1, 0, [60, 60, 60]],
  ["Asia/Tokyo", "expires_at", 1, 5, [65, 65, 65]],
  ["Asia/Tokyo", "expires_at_utc", 8, 0, [60, 60, 480]],
  ["Asia/Tokyo", "issued_at", 8, 30, [30, 30, 30]],
  ["America/New_York", "expires_at", -4, 0, [60, 60, 60]],
  ["America/New_York", "issued_at", -5, 0, [60, 60, 60]],
  ["America/New_York", "expires_at", -4, -30, [-270, -270, -270]],
  ["America/New_York", "expires_at", 1, 0, [60, 60, 60]],
  ["UTC", "expires_at", 10, 0, [60, 60, 600]],
])(
  "in %s, %s without a zone, %i h %i min after the file's time",
  (zone, name, h, min, expected) => {
    vi.stubEnv("TZ", zone)

    expect(minutes({ [name]: zoneless(SAVED + h * HOUR + min * 60_000) })).toEqual(expected)
  },
)
