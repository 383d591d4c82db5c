/** The options of a scenario. Those of the refresh policy have the product's defaults. */

import type { Random } from "../../../src/core/base/random.ts"
import type { ReplayPolicy, TokenResponse } from "../../../src/core/oauth/types.ts"
import type { LoginTokens } from "../../../src/core/ports/commands.ts"
import type { RefreshPolicyOptions } from "../../../src/core/refresh/planner/refresh-policy.ts"
import type { Capability } from "../../../src/core/refresh/types.ts"
import type { DeviceOptions } from "../availability/device.ts"
import type { Judge } from "../story/judge.ts"
import type { Observer } from "../story/tally.ts"
import type { World, WorldOptions } from "../world/world.ts"

export interface ScenarioOptions
  extends
    RefreshPolicyOptions,
    Pick<
      WorldOptions,
      | "clocks"
      | "hasAbsentFounder"
      | "hasStorageWitness"
      | "learners"
      | "programs"
      | "real"
      | "watch"
    > {
  /** How many voters found the cluster. @defaultValue 3 */
  readonly members?: number
  /** @defaultValue 1 */
  readonly seed?: number
  /** Replaces the seed, for a story that draws from the same numbers. */
  readonly random?: Random
  /** @defaultValue strict */
  readonly policy?: ReplayPolicy
  /** @defaultValue 600 */
  readonly lifetimeSeconds?: number
  /** See `WorldOptions`. @defaultValue true */
  readonly courierSurvives?: boolean
  /** The account of the logins, as ID tokens name it. @defaultValue they name none */
  readonly subject?: string | null
  /** The APIs that the logins name besides the first. @defaultValue none */
  readonly targets?: LoginTokens["targets"]
  /** The name of each member's machine. @defaultValue only devices report a machine */
  readonly machines?: readonly string[]
  /**
   * When each of these machines started, in minutes. Null if the member runs in a container there.
   *
   * @defaultValue 0
   */
  readonly starts?: readonly (number | null)[]
  /** With this, each member runs on a `Device`, below the session of an application. */
  readonly application?: ApplicationOptions
  /**
   * How long `until` and `finish` wait, in ms.
   *
   * @defaultValue 20 s, which is enough for an election and everything that follows it
   */
  readonly patienceMs?: number
  /** Also checks that a member without a token has a next step. @defaultValue false */
  readonly checksNextSteps?: boolean
  /** Gets the trace and the counts of the checkers. */
  readonly observer?: Observer | undefined
  /** It is told of each shared login. */
  readonly judge?: Judge
}

export type ApplicationOptions = Partial<
  Pick<DeviceOptions, "adapt" | "hasCommitter" | "providerOf">
>

export interface DevicesOptions
  extends Omit<ScenarioOptions, "application" | "learners" | "members">, ApplicationOptions {
  /** The devices that the first one invites. */
  readonly invited: readonly Capability[]
  /** Called before the first device starts. */
  readonly prepare?: (world: World) => void
}

/** How a login differs from the scenario's usual one. */
export type LoginChanges = Partial<TokenResponse> & Pick<LoginTokens, "targets" | "terms">
