import type { RefreshStore } from "../types.ts"

/** A connection that is kept free while a claim is held. */
export interface Reservation {
  /** Resolves when the connection is open. After a failure, the next call tries again. */
  readonly ready: () => Promise<unknown>
  readonly release: () => void
}

export interface Store extends RefreshStore {
  /** Present if calls may queue behind the application's own, which would delay a heartbeat. */
  readonly [RESERVE]?: () => Reservation
}

/** A symbol, so that no method of an application's own store is mistaken for it. */
export const RESERVE: unique symbol = /* @__PURE__ */ Symbol("reserve")
