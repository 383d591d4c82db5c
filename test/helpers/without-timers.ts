/** For tests that expect an idle simulated member to have no timer at all. */

import type { ScenarioOptions } from "../../cluster/simulate/scenario/scenario.ts"
import { TODAY } from "../../cluster/simulate/world/member-release.ts"

/** By default, a timer refreshes an unused login before its refresh token expires. */
export const NO_KEEP_ALIVE: ScenarioOptions = { idleLimitMs: 0 }

const coordinator: typeof TODAY.coordinator = (options) =>
  Object.assign(TODAY.coordinator(options), { subscribe: () => () => {} })

/**
 * A member with a subscriber also has a timer for the expiry of its token. So here the checkers
 * can't subscribe: they see requests, messages and disks, but no token or status events.
 */
export const NO_SUBSCRIBER: ScenarioOptions = {
  ...NO_KEEP_ALIVE,
  programs: [{ ...TODAY, coordinator }],
}
