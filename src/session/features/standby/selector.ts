/**
 * Serves the tokens of the login that the switch has chosen, and keeps all processes of a profile
 * on that one.
 */

import { tryOrNull } from "../../../core/base/errors.ts"
import type { Coordinator, CurrentToken } from "../../../core/ports/coordinator.ts"
import type { Epoch } from "../../../core/refresh/types.ts"
import type { LoginKind } from "../../../core/standby/switch.ts"
import { isValid } from "../../../member/remote/ipc-client.ts"
import type { RunningStandby, StandbyOptions } from "./login.ts"
import type { Selection } from "../../profile/standby/types.ts"
import {
  continueGenerationNumbers,
  publicGeneration,
  withPublicVersion,
} from "../../profile/standby/versions.ts"

export interface Choice {
  readonly login: LoginKind
  readonly standby: RunningStandby | null
  readonly epoch: Epoch
  /** What {@link Selector.latest} returned for this epoch. */
  readonly current: Selection | null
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
      const { isOwn } = this.#options.shared.token() ?? own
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

  /** Returns the last switch that any process of the profile has made in this epoch. */
  latest(epoch: Epoch): Selection | null {
    const known = [this.#selection, this.#options.store.readSelection()]
    const ofEpoch = known.filter((one) => one?.epoch === epoch)
    return ofEpoch.toSorted((a, b) => (b?.first ?? 0) - (a?.first ?? 0))[0] ?? null
  }

  /** @param last the newest token that this process has announced. */
  serve({ current, epoch, login, standby }: Choice, last: CurrentToken | null): void {
    const { shared, store } = this.#options
    const active = login === "standby" ? standby : null
    const id = active?.id ?? null
    const lastGeneration = last?.epoch === epoch ? last.generation : 0
    const isFollowed =
      current?.first === this.#selection?.first && id === (this.#active?.id ?? null)
    // Another process may have switched before it saw the token that was last announced here.
    const isUsable = isFollowed || current === null || current.first > lastGeneration
    if ((current?.standby ?? null) === id && isUsable) return this.#select(current, active)
    const own = (active?.coordinator ?? shared).token()?.generation ?? 0
    const highest = Math.max(lastGeneration, this.#highestOf(current, standby))
    const sharedGeneration = shared.token()?.generation ?? 0
    const selection = {
      epoch,
      standby: id,
      sharedGeneration,
      ...continueGenerationNumbers(own, highest),
    }
    this.#options.log?.info(`switches to the ${id === null ? "shared" : "standby"} login`)
    // If the disk is full, this process still switches, and the others decide for themselves.
    tryOrNull(() => store.writeSelection(selection))
    this.#select(selection, active)
  }

  /** The standby login's files are gone, so tokens have their own versions again. */
  clear(): void {
    this.#select(null, null)
  }

  /** The highest generation that any process can have announced under this selection. */
  #highestOf(current: Selection | null, standby: RunningStandby | null): number {
    const { shared } = this.#options
    if (current === null) return shared.token()?.generation ?? 0
    if (current.standby === null) return publicGeneration(shared.token()?.generation ?? 0, current)
    const left = [standby, this.#active].find((one) => one?.id === current.standby)
    return publicGeneration(left?.coordinator.token()?.generation ?? 0, current)
  }

  #select(selection: Selection | null, active: RunningStandby | null): void {
    if (selection?.first !== this.#selection?.first || active !== this.#active) this.#mapped = null
    this.#selection = selection
    this.#active = active
  }
}
