/** An inviter's mailbox in the simulated storage. It has the storage's speed and faults. */

import type { Clock } from "../../../src/core/ports/clock.ts"
import {
  type ObjectVersion,
  StorageError,
  type WitnessStorage,
} from "../../../src/core/ports/witness-storage.ts"
import { LATE_MS, type SimulatedStorage } from "./witness-storage.ts"
import type { World } from "./world.ts"

export class SimulatedMailbox {
  /** Set it to null to delete the object. */
  object: ObjectVersion | null = null
  calls = 0
  readonly #world: World
  readonly #storage: SimulatedStorage

  constructor(world: World, storage: SimulatedStorage) {
    this.#world = world
    this.#storage = storage
  }

  /** @param clock of the calling process. Once it has stopped, a request still arrives. */
  open(clock: Clock): WitnessStorage {
    return {
      read: () => this.call(clock, "read", () => this.object),
      swap: (from, bytes) => {
        const revision = String(this.calls)
        return this.call(clock, "write", () => {
          if ((this.object?.revision ?? null) !== from) return null
          this.object = { revision, bytes }
          return revision
        })
      },
    }
  }

  call<T>(clock: Clock, call: "read" | "write", act: () => T): Promise<T> {
    const { scheduler } = this.#world
    const { callMs } = this.#storage
    this.calls += 1
    const fault = this.#storage.fault()
    const refusal = this.#storage.refusal(call)
    const error = refusal ?? (fault && new StorageError("unreachable", fault))
    return new Promise((resolve, reject) => {
      if (error !== null) clock.timer(clock.nowMs() + callMs, () => reject(error))
      if (refusal !== null || fault === "request lost") return
      scheduler.schedule(scheduler.nowMs + (fault === "late" ? LATE_MS : callMs / 2), () => {
        const result = act()
        if (error === null) clock.timer(clock.nowMs() + callMs / 2, () => resolve(result))
      })
    })
  }
}
