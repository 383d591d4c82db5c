/** Builds the session of a device with its standby login, for a profile and for the simulator. */

import {
  givenPolicyOptions,
  type RefreshPolicyOptions,
} from "../../core/refresh/planner/refresh-policy.ts"
import { refreshesWithoutQuorum } from "../../core/status/fail-fast.ts"
import { keepAliveDuring } from "../../io/machine/keep-alive.ts"
import { effectiveReplayPolicy } from "../features/provider/replay-policy.ts"
import { AskFirst, type AskFirstParts } from "../features/tokens/ask-first.ts"
import { ClusterSession, type SessionDependencies } from "./session.ts"
import { StandbySwitch } from "../features/standby/coordinator.ts"
import type { StandbyOptions } from "../features/standby/login.ts"

export type StandbyPolicy = RefreshPolicyOptions & { readonly lastResort: "ask" }
/** Returns a store that opens each standby login with these options. */
export type StandbyStoreFactory = (options: StandbyPolicy) => StandbyOptions["store"]

interface DeviceParts
  extends
    Omit<SessionDependencies, "askFirst" | "coordinator">,
    Pick<AskFirstParts, "hasStorageChanged">,
    Pick<StandbyOptions, "hasNetwork" | "log" | "shared"> {
  readonly options: RefreshPolicyOptions
  readonly standbyStore: StandbyStoreFactory
  /** Without them, the session never asks the other devices. */
  readonly askNotes: AskFirstParts["askNotes"] | undefined
}

type Assembly = Readonly<{ session: ClusterSession; fallback: StandbySwitch }>

export async function assembleSession({ options, ...parts }: DeviceParts): Promise<Assembly> {
  const policy = givenPolicyOptions(options)
  // Many servers put both logins on one grant, so a replay here could revoke the shared login.
  const store = parts.standbyStore({ ...policy, fallback: "proof", lastResort: "ask" })
  const isEnabled = policy.fallback !== "never"
  const fallback = new StandbySwitch({ ...parts, ...policy, store, isEnabled })
  const canRefresh = (): boolean =>
    refreshesWithoutQuorum(policy.fallback, effectiveReplayPolicy(parts.shared, parts.applications))
  try {
    await keepAliveDuring(fallback.start())
    const own = { coordinator: fallback.coordinator, fallback, refreshesWithoutQuorum: canRefresh }
    const askFirst = parts.askNotes && new AskFirst({ ...parts, askNotes: parts.askNotes })
    parts.onStartOver?.(() => (fallback.startOver(), askFirst?.startOver()))
    return { session: new ClusterSession({ ...parts, ...own, askFirst }), fallback }
  } catch (error) {
    await fallback.close()
    throw error
  }
}
