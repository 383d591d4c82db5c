/** Decides whether a search has caught a seeded bug. */

export interface Verdict {
  /** The seed that broke a rule. Null if none did. */
  readonly seed: number | null
  readonly rule: string
}

/** Runs the seeds from `first` to `last`, until one breaks a rule. */
export type Search = (first: number, last: number) => Verdict

/**
 * Returns a seed that fails with the bug and passes without it. A seed that fails in both says
 * nothing about the bug, so it is passed to `alsoFails` and the search goes on.
 */
export function catchBug(
  withBug: Search,
  withoutBug: Search,
  last: number,
  alsoFails: (verdict: Verdict) => void,
): Verdict {
  for (let first = 1; first <= last;) {
    const found = withBug(first, last)
    if (found.seed === null) return found
    const control = withoutBug(found.seed, found.seed)
    if (control.seed === null) return found
    alsoFails(control)
    first = Math.max(first, found.seed) + 1
  }
  return { seed: null, rule: "" }
}
