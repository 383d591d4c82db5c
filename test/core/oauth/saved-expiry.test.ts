// All readers of token files count a lifetime from the same start.

import { expect, test } from "vitest"

import { parseTokenImport } from "../../../src/core/oauth/import.ts"
import { readBorrowedToken } from "../../../packages/remote/src/follow/token.ts"
import { readFileTokens } from "../../../packages/refresh-once/src/token-file/token-fields.ts"

const HOUR = 3_600_000
const SAVED = Date.UTC(2030, 0, 20, 12)
const RECENT = SAVED - HOUR / 3
const YESTERDAY = SAVED - 24 * HOUR
const iso = (ms: number): string => new Date(ms).toISOString()
const jwt = (expMs: number): string =>
  `e30.${Buffer.from(JSON.stringify({ exp: expMs / 1_000 })).toString("base64url")}.sig`

/** Returns the start of the lifetime for the readers that can refresh, and for `follow`. */
function starts(fields: object): { refreshFile: number; import: number; follow: number } {
  const saved = { access_token: "at-0", refresh_token: "rt-0", expires_in: 3_600, ...fields }
  const imported = parseTokenImport(JSON.stringify(saved), SAVED)
  if (!imported.ok) throw new Error(imported.problem)
  const { expiry } = imported.value
  return {
    refreshFile: readFileTokens(JSON.stringify(saved), SAVED, {})!.endsAtMs! - HOUR,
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
