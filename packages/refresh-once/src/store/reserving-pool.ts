/**
 * Runs queries on the application's `pg` pool. While any claim is held, one connection stays
 * checked out, and takes the queries that would otherwise wait behind the application's.
 */

import type { Reservation } from "./types.ts"

export interface Result {
  readonly rows: readonly { readonly value: string }[]
  readonly rowCount: number | null
}

type Query = (text: string, values?: readonly unknown[]) => Promise<Result>

interface Client {
  readonly processID?: number | null
  query: Query
  on(event: "error", listener: () => void): unknown
  off(event: "error", listener: () => void): unknown
  release(isBroken: boolean): void
}

/** A single client has `query` and `connect` too, but none of the counters. */
export interface PostgresPool {
  query: Query
  connect(): Promise<Client>
  readonly processID?: number | null
  readonly options?: { readonly max?: number }
  readonly totalCount?: number
  readonly idleCount?: number
  readonly waitingCount?: number
  readonly ending?: boolean
}

export class ReservingPool {
  readonly #pool: PostgresPool
  #reservations = 0
  #connecting: Promise<void> | undefined
  #client: Client | undefined
  #isBusy = false
  #isBroken = false
  /** Queries that wait for the reserved connection, or for a free one of the pool. */
  readonly #waiting: (() => void)[] = []

  constructor(pool: PostgresPool) {
    this.#pool = pool
  }

  async query(text: string, values?: readonly unknown[]): Promise<Result> {
    while (this.#client && this.#isBusy && this.#isFull())
      await new Promise<void>((resolve) => this.#waiting.push(resolve))
    const client = this.#isFull() ? this.#client : undefined
    if (client) this.#isBusy = true
    try {
      return await (client ?? this.#pool).query(text, values)
    } finally {
      if (client) this.#isBusy = false
      this.#releaseIfUnused()
      this.#waiting.shift()?.()
    }
  }

  /**
   * The server's process for the reserved connection. A pooler makes this number up, so its shared
   * connections are never taken for a holder's.
   */
  get processId(): number | null | undefined {
    return (this.#client ?? this.#pool).processID
  }

  reserve(): Reservation {
    this.#reservations += 1
    return {
      ready: () => (this.#connecting ??= this.#connect()),
      release: () => {
        this.#reservations -= 1
        this.#releaseIfUnused()
      },
    }
  }

  #isFull(): boolean {
    const { ending, idleCount = 0, options, totalCount = 0, waitingCount = 0 } = this.#pool
    return ending === true || waitingCount >= idleCount + (options?.max ?? 0) - totalCount
  }

  async #connect(): Promise<void> {
    if (this.#pool.totalCount === undefined) return
    const client = await this.#pool.connect().catch((error: unknown) => {
      this.#connecting = undefined
      throw error
    })
    // The pool doesn't listen for the errors of a client that is checked out.
    client.on("error", this.#onError)
    this.#client = client
    this.#releaseIfUnused()
  }

  readonly #onError = (): void => {
    this.#isBroken = true
    this.#releaseIfUnused()
  }

  #releaseIfUnused(): void {
    const client = this.#client
    if (!client || this.#isBusy || (this.#reservations > 0 && !this.#isBroken)) return
    const isBroken = this.#isBroken
    this.#client = this.#connecting = undefined
    this.#isBroken = false
    client.release(isBroken)
    client.off("error", this.#onError)
    for (const resume of this.#waiting.splice(0)) resume()
  }
}
