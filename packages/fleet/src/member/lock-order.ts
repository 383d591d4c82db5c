/**
 * Decides which process of a fleet asks for a refresh lock first. The process that refreshed last
 * goes first, because its connection is warm. The others follow, each at its own moment. Holding
 * back only delays a request. No process waits for a particular other one.
 */

import type { QueueRank } from "#internal/core/refresh/planner/types"
import type { EntryOf, TokenPair } from "#internal/core/refresh/types"
import { pause } from "#base/wait"
import type { RecordLog } from "./record-log.ts"
import type { FleetLoginOptions } from "./types.ts"

interface LoginOrderOptions extends Pick<FleetLoginOptions, "claimant" | "clock" | "lockOrder"> {
  readonly log: Pick<RecordLog, "claim" | "canBeTaken">
  readonly read: () => Promise<void>
}

/** The rank of this process among the processes that share one login. */
export class LoginLockRank {
  readonly #options: LoginOrderOptions
  /** True if a caller waits for a newer token than the current one. */
  isAwaited = false
  #drawn: { readonly of: TokenPair | null; readonly rank: QueueRank } | null = null

  constructor(options: LoginOrderOptions) {
    this.#options = options
  }

  /** True if this process was the last one to refresh the login. */
  get refreshedLast(): boolean {
    return this.#options.log.claim?.run === this.#options.claimant.run
  }

  /** Returns when this process refreshes the pair. It is drawn once for each pair. */
  rank(pair: TokenPair | null): QueueRank {
    if (this.#drawn?.of !== pair)
      this.#drawn = { of: pair, rank: this.#options.lockOrder.rank(this.refreshedLast) }
    return this.#drawn.rank
  }

  /**
   * Holds back, so that other processes can ask for the refresh lock first.
   *
   * @returns false if another process has the refresh lock now.
   */
  async letOthersAsk(entry: EntryOf<"lock">): Promise<boolean> {
    const { clock, log, read, lockOrder } = this.#options
    const pauseMs = this.refreshedLast ? 0 : lockOrder.pauseMs()
    if (this.refreshedLast || (this.isAwaited && pauseMs === 0)) return true
    if (pauseMs > 0) await pause(clock, pauseMs)
    // Processes are always notified when a refresh lock ends, but not always when it starts. To
    // look first costs one request to the store, and to ask without success costs four.
    await lockOrder.oneAfterTheOther(async () => {
      if (log.canBeTaken(entry)) await read()
    })
    const isOpen = log.canBeTaken(entry)
    if (!isOpen) lockOrder.lockRequested(true)
    return isOpen
  }
}
