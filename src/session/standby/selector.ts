/** Selects the login whose tokens callers get, and keeps all processes of a profile on that one. */

import { attempt } from "../../core/base/errors.ts"
import type { ClusterStatus, Coordinator, CurrentToken } from "../../core/ports/coordinator.ts"
import { isValid } from "../../member/remote/guest.ts"
import type { RunningStandby, StandbyOptions } from "./login.ts"
import { canRefresh, isCutOff } from "./status.ts"
import type { Selection } from "./types.ts"
import { continueAfter, publicGeneration, withPublicVersion } from "./versions.ts"

export interface SelectorView {
  readonly status: ClusterStatus
  readonly standby: RunningStandby | null
  /** The shared epoch to which the standby login is or was bound. */
  readonly epoch: number
  /** True if callers should no longer wait for the cluster. */
  readonly fallsBack: boolean
}

export class Selector {
  readonly #options: StandbyOptions
  /** Null until the first switch in the current epoch. Tokens then keep their own versions. */
  #selection: Selection | null = null
  #active: RunningStandby | null = null
  #mapped: { readonly of: CurrentToken; readonly token: CurrentToken } | null = null

  constructor(options: StandbyOptions) {
    this.#options = options
  }

  get selection(): Selection | null {
    return this.#selection
  }

  /** The standby login, while callers get its tokens. */
  get active(): RunningStandby | null {
    return this.#active
  }

  get #selected(): Coordinator {
    return this.#active?.coordinator ?? this.#options.shared
  }

  /** Returns the same object until the token changes, because callers compare objects. */
  token(): CurrentToken | null {
    const [own, selection] = [this.#selected.token(), this.#selection]
    if (own === null || selection === null) return own
    if (this.#active === null && own.epoch !== selection.epoch) return own
    if (this.#mapped?.of !== own) {
      // A logout asks the token whether the shared login may be revoked.
      const { isOwn } = this.#options.shared.token() ?? {}
      this.#mapped = { of: own, token: { ...withPublicVersion(own, selection), isOwn } }
    }
    return this.#mapped.token
  }

  /**
   * True if the shared token is valid, and newer than the one that callers gave up at the switch.
   */
  hasFreshSharedToken(selection: Selection | null = this.#selection): boolean {
    const { clock, shared } = this.#options
    const token = shared.token()
    if (token === null || token.epoch !== selection?.epoch) return false
    return isValid(token, clock) && token.generation > selection.sharedGeneration
  }

  /** @param last the newest token that this process has announced. */
  update(view: SelectorView, last: CurrentToken | null): void {
    const { shared, store } = this.#options
    const epoch = Math.max(view.epoch, view.status.epoch)
    const known = [this.#selection, store.readSelection()].filter((one) => one?.epoch === epoch)
    const current = known.toSorted((a, b) => (b?.first ?? 0) - (a?.first ?? 0))[0] ?? null
    const active = this.#prefersStandby(view, current) ? view.standby : null
    const id = active?.id ?? null
    const lastGeneration = last?.epoch === epoch ? last.generation : 0
    const isFollowed =
      current?.first === this.#selection?.first && id === (this.#active?.id ?? null)
    // Another process may have switched before it saw the token that was last announced here.
    const isUsable = isFollowed || current === null || current.first > lastGeneration
    if ((current?.standby ?? null) === id && isUsable) return this.#select(current, active)
    const own = (active?.coordinator ?? shared).token()?.generation ?? 0
    const highest = Math.max(lastGeneration, this.#highestOf(current, view))
    const sharedGeneration = shared.token()?.generation ?? 0
    const selection = { epoch, standby: id, sharedGeneration, ...continueAfter(own, highest) }
    this.#options.log?.info(`switches to the ${id === null ? "shared" : "standby"} login`)
    // If the disk is full, this process still switches, and the others decide for themselves.
    attempt(() => store.writeSelection(selection))
    this.#select(selection, active)
  }

  /** The highest generation that any process can have announced under this selection. */
  #highestOf(current: Selection | null, { standby }: SelectorView): number {
    const { shared } = this.#options
    if (current === null) return shared.token()?.generation ?? 0
    if (current.standby === null) return publicGeneration(shared.token()?.generation ?? 0, current)
    const left = [standby, this.#active].find((one) => one?.id === current.standby)
    return publicGeneration(left?.coordinator.token()?.generation ?? 0, current)
  }

  /** Switches as rarely as possible, and to the standby login only if its token is valid. */
  #prefersStandby(
    { fallsBack, standby, status }: SelectorView,
    current: Selection | null,
  ): boolean {
    if (standby === null) return false
    const hasValidToken = isValid(standby.coordinator.token(), this.#options.clock)
    // The standby login never hides that the shared login needs the user.
    if (status.stage === "relogin" && !isCutOff(status)) return false
    if (current?.standby == null) return fallsBack && hasValidToken
    if (!this.hasFreshSharedToken(current)) return true
    return !status.quorum && (hasValidToken || canRefresh(standby.coordinator.status()))
  }

  #select(selection: Selection | null, active: RunningStandby | null): void {
    if (selection?.first !== this.#selection?.first || active !== this.#active) this.#mapped = null
    this.#selection = selection
    this.#active = active
  }
}
