/** What the server was seen to do with a second login of the same user and client. */

import { isJsonObject } from "./json.ts"

/** What a member has observed. Stored and sent, so the names must not change. */
export interface GrantFinding {
  /**
   * - `coexist`: one login was refreshed after the other had been made.
   * - `suspected`: the shared login was never refreshed again, and the standby login outlived it.
   * - `single`: a new login revoked the other one.
   */
  readonly type: "coexist" | "suspected" | "single"
  /** The server's time of the observation, in ms since 1970. */
  readonly atMs: number
}

export function isGrantFinding(value: unknown): value is GrantFinding {
  if (!isJsonObject(value) || !Number.isFinite(value["atMs"])) return false
  return ["coexist", "suspected", "single"].some((type) => type === value["type"])
}
