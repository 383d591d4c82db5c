/**
 * Decides whether an application's client secret replaces the one in the log. Each version of the
 * application offers its own after a rejection, and none can know which is right. So each secret is
 * tried once, and again only when a retry with the log's secret has failed too.
 */

import { isDeepStrictEqual } from "node:util"

import type { ClusterState } from "../../core/refresh/types.ts"

export class SecretOffers {
  readonly #rejected = new Set<string>()
  #last: { readonly request: unknown; readonly rejection: object } | null = null

  /**
   * @param current identifies the credentials in the log.
   * @param offered identifies those of the application.
   */
  accepts(state: ClusterState, current: string, offered: string): boolean {
    const rejection = state.misconfigured ?? state.retry ?? state.lock?.doubt
    // Another version was faster, and its secret hasn't been tried yet.
    if (rejection == null) return false
    const request = [state.provider, state.epoch, state.pair?.generation]
    const isSameRequest = isDeepStrictEqual(this.#last?.request, request)
    if (isSameRequest && !isDeepStrictEqual(this.#last?.rejection, rejection))
      this.#rejected.clear()
    this.#last = { request, rejection }
    return !this.#rejected.add(current).has(offered)
  }
}
