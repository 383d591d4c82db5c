/** Gathers the facts for the switch from both logins, and builds the status that callers see. */

import { omitUndefined } from "../../../core/base/defined.ts"
import { expiryDateMs } from "../../../core/base/expiry.ts"
import { serverOfSettings } from "../../../core/oauth/servers/find.ts"
import type { ClusterStatus } from "../../../core/ports/coordinator.ts"
import { advise } from "../../../core/status/advice.ts"
import { allowsStandbyLogin } from "../../../core/status/alone.ts"
import { canRefresh, clusterFacts, isCutOff } from "../../../core/standby/cluster-state.ts"
import { assessStandbyRisk, type StandbyAssessment } from "../../../core/standby/second-login.ts"
import {
  decideLoginSwitch,
  type Decision,
  type StandbyFacts,
} from "../../../core/standby/switch.ts"
import { isValid } from "../../../member/remote/ipc-client.ts"
import type { OpenDemands } from "./demands.ts"
import type { StandbyLogin, StandbyOptions } from "./login.ts"
import type { Selector } from "./selector.ts"
import { mergedStatus } from "./status.ts"
import type { Selection } from "../../profile/standby/types.ts"

export interface Observed {
  readonly standby: StandbyLogin
  readonly selector: Selector
  readonly demands: OpenDemands
}

export class Observer {
  readonly #options: StandbyOptions
  readonly #parts: Observed
  #noQuorumSince: { readonly wallMs: number; readonly nowMs: number } | null = null

  constructor(options: StandbyOptions, parts: Observed) {
    this.#options = options
    this.#parts = parts
  }

  /** True if this device has peers, and the last status that was noted had no quorum. */
  get lacksQuorum(): boolean {
    return this.#noQuorumSince !== null
  }

  noteQuorum({ members, quorum }: ClusterStatus): void {
    const { clock } = this.#options
    if (quorum || members.length < 2) this.#noQuorumSince = null
    else this.#noQuorumSince ??= { wallMs: clock.wallMs(), nowMs: clock.nowMs() }
  }

  /** @param selection the last switch. Another process may have made it. */
  decide(
    status: ClusterStatus,
    selection: Selection | null = this.#parts.selector.selection,
    isUrgent = false,
  ): Decision {
    const { clock, hasNetwork, isEnabled, shared } = this.#options
    const { demands, selector } = this.#parts
    const cluster = clusterFacts(status)
    const waitedMs = demands.waitedMs()
    const { members, storageWitness } = status
    const isAllowed = allowsStandbyLogin({ members, storageWitness, ...this.#verdict(status) })
    const isPossible = isEnabled && status.epoch > 0 && isAllowed
    return decideLoginSwitch(selection?.standby == null ? "shared" : "standby", {
      cluster,
      noQuorumMs: this.#noQuorumSince && clock.nowMs() - this.#noQuorumSince.nowMs,
      hasSharedToken: shared.token() !== null,
      hasFreshSharedToken: selector.hasFreshSharedToken(selection),
      standby: this.#standbyFacts(status),
      wait: demands.isEmpty ? null : { waitedMs, hasFailed: demands.hasFailed },
      lacksToken: !this.hasValidToken() || demands.rejectsToken,
      isUrgent,
      // Listing the interfaces takes time, so a healthy cluster doesn't do it.
      mayOffer: isPossible && (!isCutOff(cluster) || hasNetwork(status.server)),
    })
  }

  /** A server that has rejected the standby login has usually revoked its access token too. */
  hasValidToken(): boolean {
    const { selector } = this.#parts
    const isRejected = selector.active?.coordinator.status().stage === "relogin"
    return !isRejected && isValid(selector.token(), this.#options.clock)
  }

  /** Returns the status that callers see while the cluster has this one. */
  status(shared: ClusterStatus): ClusterStatus {
    this.noteQuorum(shared)
    const { demands, selector, standby } = this.#parts
    const served = selector.token()
    const token = served && { ...served, expiresAtMs: expiryDateMs(served, this.#options.clock) }
    const status = mergedStatus({
      shared,
      standby: standby.usable(shared)?.coordinator.status() ?? null,
      isActive: selector.active !== null,
      renumbered: token?.epoch === selector.selection?.epoch ? token : null,
      hasValidToken: this.hasValidToken(),
      isWaiting: !demands.isEmpty,
      decision: this.decide(shared),
    })
    const noQuorumSince = this.#noQuorumSince?.wallMs
    // Callers would otherwise fail a moment before the standby login can serve them again.
    const report =
      status.stage === "relogin" && standby.mayFollow(shared) ? "ready" : status.standby
    return {
      ...status,
      ...this.#advice(status),
      ...omitUndefined({ noQuorumSince, standby: report }),
    }
  }

  #standbyFacts(status: ClusterStatus): StandbyFacts | null {
    const { standby } = this.#parts
    const running = standby.usable(status)?.coordinator
    if (running === undefined) return null
    const own = running.status()
    return {
      canRefresh: canRefresh(own),
      hasValidToken: own.stage !== "relogin" && isValid(running.token(), this.#options.clock),
      isOnlyLogin: standby.binding?.isAfterLogout === true,
    }
  }

  #verdict({ members }: ClusterStatus): StandbyAssessment {
    const { shared } = this.#options
    const token = shared.token()
    const settings = token?.client ?? shared.provider()
    const devices = members.filter(({ capability }) => capability === "full").length
    return assessStandbyRisk(
      (settings && serverOfSettings(settings)) ?? token,
      this.#parts.standby.finding,
      devices,
    )
  }

  #advice(status: ClusterStatus): Partial<ClusterStatus> {
    const { isEnabled, shared } = this.#options
    const verdict = this.#verdict(status)
    const hasLogin = shared.token() !== null && status.stage !== "relogin"
    const hasStandby =
      ["ready", "active"].includes(status.standby ?? "") || this.#parts.standby.isOpening(status)
    // At such a server every device refreshes the shared login by itself.
    const isMultiUse =
      shared.token()?.client === undefined && shared.provider()?.replayPolicy.type === "multi-use"
    const lacksFallback = isEnabled && hasLogin && !hasStandby && !isMultiUse
    const { precautions } = advise({ ...status, ...verdict }, { lacksFallback })
    const advised = precautions.find((one) => "allowsStandby" in one)
    if (advised === undefined || (advised.type === "stay-near" && !advised.allowsStandby))
      return verdict
    return { ...verdict, fallbackAdvice: advised.allowsStandby ? "standby-login" : "witness" }
  }
}
