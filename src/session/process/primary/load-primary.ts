/** Loads what a primary process needs, except for the network. See `load-in-steps.ts`. */

import { loadStep, yieldToEventLoop } from "../loading/load-in-steps.ts"
import type * as PrimaryPart from "./primary.ts"

/** @param pause is awaited before and after each step. */
export async function loadPrimaryCode(
  pause: () => Promise<void> = yieldToEventLoop,
): Promise<typeof PrimaryPart> {
  await loadStep(() => import("../../../io/wire/options/session.ts"), pause)
  await loadStep(() => import("../../../member/coordinator.ts"), pause)
  const primary = await loadStep(() => import("./primary.ts"), pause)
  await pause()
  return primary
}
