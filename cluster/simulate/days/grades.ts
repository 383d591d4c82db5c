/**
 * How much a finding weighs. That depends only on the rule that was broken, and for how long.
 *
 * - `safety`: a reuse, a lost login, a token for the wrong party, or a false success. So is every
 *   finding whose rule names no grade, which includes all invariants.
 * - `progress`: no token or result although one is owed, and anything that stays wrong for 15 s
 *   past its deadline.
 * - `presentation`: a banner that is briefly wrong, or a deadline that is missed by seconds.
 *
 * Findings are texts in the reports of `quorate/testing`, so the grade is a part of the text.
 */

export type Grade = "safety" | "progress" | "presentation"

const BRIEF_MS = 15_000
/** The time between two looks at a banner. */
export const LOOK_MS = 1_000
/** The name under which such days are counted. */
export const PRESENTATION_DAYS = "days with a finding of presentation"
const PRESENTATION_SHARE_MAX = 0.02

export const progress = (finding: string): string => `${finding} [progress]`
export const presentation = (finding: string): string => `${finding} [presentation]`

/** Grades a missed deadline. */
export function overdue(byMs: number, finding: string): string {
  return byMs < BRIEF_MS ? presentation(finding) : progress(finding)
}

export function gradeOf(finding: string): Grade {
  if (finding.includes("[progress]")) return "progress"
  return finding.includes("[presentation]") ? "presentation" : "safety"
}

/** True if the finding ends its day, and blocks a release from any seed. */
export function isBlocking(finding: string): boolean {
  return gradeOf(finding) !== "presentation"
}

/** The first finding that blocks, or else the first one. */
export function worstOf(results: readonly (string | null)[]): string | null {
  const findings = results.filter((one) => one !== null)
  return findings.find(isBlocking) ?? findings[0] ?? null
}

/** Returns a filter for consecutive looks at one banner, which raises a finding that lasts. */
export function gradeByDuration(): (finding: string | null) => string | null {
  let wrongMs = 0
  return (finding) => {
    wrongMs = finding === null ? 0 : wrongMs + LOOK_MS
    if (finding === null || wrongMs < BRIEF_MS) return finding
    return finding.replace("[presentation]", progress(`for ${wrongMs} ms`))
  }
}

/** The limit for a fixed set of days. @returns how they exceed it, or null. */
export function excessOfPresentation(counts: Readonly<Record<string, number>>): string | null {
  const { days = 0, [PRESENTATION_DAYS]: found = 0 } = counts
  if (found <= PRESENTATION_SHARE_MAX * days) return null
  return `${found} of ${days} days have a finding of presentation, which is over ${100 * PRESENTATION_SHARE_MAX} %`
}
