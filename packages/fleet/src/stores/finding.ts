/** Creates findings about a store. */

import type { StoreFinding } from "./fleet-store.ts"

/** What a setting means, and what the operator should do. Without a hint, the setting is sound. */
export type Verdict = readonly [detail: string, hint?: string]

/** @param verdicts by the names of the settings, in the order in which users see them. */
export function findingsOf(verdicts: Readonly<Record<string, Verdict>>): readonly StoreFinding[] {
  return Object.entries(verdicts).map(([name, [detail, hint = null]]) => ({
    name,
    isSound: hint === null,
    detail,
    hint,
  }))
}
