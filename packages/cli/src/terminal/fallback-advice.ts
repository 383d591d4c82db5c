/** The commands for the fallback that `core/standby/advice.ts` advises. */

import { describeStage } from "#api/describe"
import type { ClusterStatus } from "#api/types"

type Advice = NonNullable<ClusterStatus["fallbackAdvice"]>

const STEPS: Readonly<Record<Advice, string>> = {
  "standby-login": "To create one: quorate login --standby",
  witness:
    "To use a private git repository or a bucket: quorate witness URL. To use an always-on machine: quorate invite --witness",
}

/** Returns null if the device needs no fallback. */
export function fallbackAdviceOf(
  status: ClusterStatus,
): { readonly text: string; readonly step: string } | null {
  const { fallbackAdvice } = status
  const text = describeStage({ ...status, standby: undefined }).advice?.text
  if (fallbackAdvice === undefined || text === undefined) return null
  return { text, step: STEPS[fallbackAdvice] }
}

/** Returns the advice and its command, or no lines. */
export function fallbackLines(status: ClusterStatus): readonly string[] {
  const advice = fallbackAdviceOf(status)
  return advice === null ? [] : [advice.text, advice.step]
}
