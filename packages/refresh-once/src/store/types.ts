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
  /** Present if the store may tell whether a holder is slow or gone. */
  readonly [CONNECTIONS]?: Connections
}

/** Both methods reject if the store doesn't tell. */
export interface Connections {
  /** Names a connection that stays open while this instance holds a claim. It has no space. */
  readonly own: () => Promise<string | undefined>
  readonly isOpen: (name: string) => Promise<boolean>
}

/** Symbols, so that no method of an application's own store is mistaken for them. */
export const RESERVE: unique symbol = /* @__PURE__ */ Symbol("reserve")
export const CONNECTIONS: unique symbol = /* @__PURE__ */ Symbol("connections")
