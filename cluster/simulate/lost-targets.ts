/**
 * A lock holder dies during a refresh for one API, and a member that needs another API replaces it.
 * That member has seen the lock, so it must repeat the lost request.
 *
 * The invariants can't require this. They excuse any request after a takeover or a removal, because
 * its sender may not have seen the lock.
 */

import type { ReplayPolicy } from "../../src/core/oauth/types.ts"
import { Scenario, SETTLED_MS } from "./scenario/scenario.ts"
import { ALL_POLICIES } from "./sequences.ts"
import { IGNORE_ALL, type Sending } from "./world/watch.ts"

const LOST = { resource: "https://notes.example" }
const NEEDED = { resource: "https://photos.example" }

export interface LostTarget {
  readonly policy: ReplayPolicy
  readonly removesHolder: boolean
}

export const LOST_TARGETS: readonly LostTarget[] = ALL_POLICIES.flatMap((policy) =>
  [false, true].map((removesHolder) => ({ policy, removesHolder })),
)

/** @throws Error if a rule is broken. */
export async function runLostTarget({ policy, removesHolder }: LostTarget): Promise<void> {
  const apis: Sending["api"][] = []
  const day = await Scenario.loggedIn({
    policy,
    targets: [LOST, NEEDED],
    watch: { ...IGNORE_ALL, leaves: ({ api }) => void apis.push(api) },
  })
  const [successor, holder] = [day.member(0), day.member(1)]
  const demand = { epoch: 1, generation: 0, force: false }
  day.world.setRoute({ requestLost: 1 })
  day.at(holder).demand({ ...demand, target: LOST })
  await day.until("the request leaves", () => apis.length > 0)
  await day.runFor(1_000)
  holder.crashMachine()
  day.world.setRoute({ requestLost: 0 })

  if (removesHolder) await day.remove(successor, holder)
  day.at(successor).demand({ ...demand, target: NEEDED })
  await day.runFor(SETTLED_MS)
  if (apis.length === 1) await day.takeOver(successor)
  await day.until("the token is sent again", () => apis.length > 1)
  if (apis[1] !== LOST.resource)
    throw new Error(`a request for ${LOST.resource} is repeated for ${apis[1] ?? "the first API"}`)
}
