/**
 * Runs the simulator and checks the run against the model: what is recorded, which rules apply in
 * its world, and the result.
 */

import type { ReplayPolicy } from "../../src/core/oauth/types.ts"
import type { MemberId } from "../../src/core/refresh/types.ts"
import type { Plan } from "../../cluster/simulate/story/plan.ts"
import { type Listener, runSeed } from "../../cluster/simulate/story/story.ts"
import type { World } from "../../cluster/simulate/world/world.ts"
import { IDEMPOTENT_FOREVER, REJECT } from "./cases.ts"
import type { TraceEvent } from "./events.ts"
import type { Setting } from "./moment.ts"
import { EVENTS, type LimitedEvent, type Rules, SAFE } from "./rules.ts"
import { at } from "./state.ts"
import { Follower } from "./trace.ts"
import { Recorder } from "./watch.ts"
import { Forbidden } from "./possible-states.ts"

/** The record of one run. */
export interface Recorded {
  readonly seed: number
  readonly plan: Plan
  readonly members: readonly MemberId[]
  readonly events: readonly TraceEvent[]
  /**
   * What ended the trace early, because the model has no step for it. Null if the trace covers all
   * faults of the run.
   */
  readonly ends: string | null
}

export interface Followed {
  /** The highest number of states in which the model could be at the same time. */
  readonly ways: number
  /**
   * Null if the model accepts the run. Otherwise the last events, why the next one is forbidden,
   * and the last states.
   */
  readonly refusal: string | null
}

export async function record(seed: number): Promise<Recorded> {
  const heard: { plan: Plan; recorder: Recorder; world: () => World }[] = []
  const listen: Listener["listen"] = (plan, world) => {
    const recorder = new Recorder(plan, world)
    heard.push({ plan, recorder, world })
    return recorder.watch
  }
  await runSeed(seed, { listen })
  const { plan, recorder, world } = at(heard, 0)
  const founders = world().members.slice(0, plan.voters + plan.learners)
  const members = founders.map(({ id }) => id)
  return { seed, plan, members, events: recorder.finish(), ends: recorder.ends }
}

/** Checks whether the model allows the recorded run. */
export function follow({
  plan,
  members,
  events,
}: Pick<Recorded, "plan" | "members" | "events">): Followed {
  const follower = new Follower(settingOf(plan), members)
  try {
    for (const event of events) follower.take(event)
  } catch (error) {
    if (!(error instanceof Forbidden)) throw error
    return { ways: follower.ways, refusal: error.message }
  }
  return { ways: follower.ways, refusal: null }
}

/** Sets no limit to how often anything may happen. */
const UNBOUNDED = Object.fromEntries(EVENTS.map((event) => [event, Infinity])) as Record<
  LimitedEvent,
  number
>

/** Returns the model's rules and bounds for one simulated world. */
function settingOf({ voters, learners, policy, lastResort }: Plan): Setting {
  const members = voters + learners
  const asks = policy.type === "strict" && lastResort === "ask"
  return {
    rules: {
      ...SAFE,
      ...rulesOf(policy),
      ...(asks ? { resend: "never" } : {}),
      restart: "knows-snapshot",
      connections: "unseen",
      // A run doesn't show when a member has asked for a quorum.
      confirms: false,
    },
    bounds: {
      ...UNBOUNDED,
      consent: 0,
      overrule: 0,
      members,
      voters: (1 << voters) - 1,
      generations: Infinity,
      later: Infinity,
    },
  }
}

function rulesOf(policy: ReplayPolicy): Partial<Rules> {
  switch (policy.type) {
    case "strict":
      return {}
    case "reject":
      return REJECT
    case "multi-use":
      return { ...IDEMPOTENT_FOREVER, policy: "multi-use" }
    case "idempotent":
      return { ...IDEMPOTENT_FOREVER, policy: "idempotent-specified" }
    case "confirm":
      return { policy: "confirm" }
    case "grace":
      return { policy: policy.answers === "same" ? "grace-same" : "grace-new" }
    default:
      return policy satisfies never
  }
}
