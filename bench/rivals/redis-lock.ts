/**
 * Shares a login by a lock in Redis, as many applications do it. The process that gets the lock
 * refreshes, stores the new token and publishes it to the others.
 */

import { once } from "node:events"

import { Redis } from "ioredis"

import { ClientWithoutCluster } from "../bare.ts"
import type { Rival, RivalPlace } from "./rival.ts"

const [LOCK, STATE] = ["plain:lock", "plain:state"]
export const LOCK_MS = 10_000

export class RedisLock implements Rival {
  readonly #place: RivalPlace
  readonly #store: Redis
  /** Emits `message` for each new token. */
  readonly listener: Redis
  #token = ""

  /** @param refreshToken stored if Redis has none yet, so the first process decides. */
  static async open(place: RivalPlace, refreshToken?: string): Promise<RedisLock> {
    const lock = new RedisLock(place)
    if (refreshToken !== undefined) await lock.#store.set(STATE, refreshToken, "NX")
    await lock.listener.subscribe(STATE)
    lock.#token = await lock.#read()
    return lock
  }

  private constructor(place: RivalPlace) {
    this.#place = place
    this.#store = new Redis(place.at)
    this.listener = new Redis(place.at)
    this.listener.on("message", (_, token) => (this.#token = token))
  }

  async refresh(): Promise<void> {
    const refused = this.#token
    const isFirst = (await this.#store.set(LOCK, process.pid, "PX", LOCK_MS, "NX")) !== null
    if (isFirst) await this.#refreshLocked(refused)
    while (this.#token === refused) await once(this.listener, "message")
  }

  close(): void {
    this.#store.disconnect()
    this.listener.disconnect()
  }

  async #read(): Promise<string> {
    return (await this.#store.get(STATE)) ?? ""
  }

  async #refreshLocked(refused: string): Promise<void> {
    this.#token = await this.#read()
    // If the token has changed, another process refreshed just before this one got the lock.
    if (this.#token === refused) {
      const bare = new ClientWithoutCluster(this.#place.tokenUrl, this.#place.clientId, refused)
      await bare.refresh()
      this.#token = bare.refreshToken
      await this.#store.set(STATE, this.#token)
      await this.#store.publish(STATE, this.#token)
    }
    await this.#store.del(LOCK)
  }
}
