/** The stand-in for git. The repository is `Surroundings.objects`. */

import { StorageError, type WitnessStorage } from "../../../../src/core/ports/witness-storage.ts"
import { SimulatedProcess } from "./process.ts"

/** How long git takes to find that there is no network. */
const OFFLINE_MS = 50

export function gitStorage(_url: string, name: string, end: () => AbortSignal): WitnessStorage {
  const process = SimulatedProcess.current
  const { around, machine } = process
  /** A call takes effect halfway, even if its process has ended or given up by then. */
  const call = <T>(act: () => T): Promise<T> =>
    new Promise((resolve, reject) => {
      const signal = end()
      const fail = (): void => reject(new StorageError("unreachable"))
      if (signal.aborted) return fail()
      if (!machine.isOnline) return void process.after(OFFLINE_MS, fail)
      signal.addEventListener("abort", fail, { once: true })
      const { scheduler, storageCallMs } = around
      scheduler.schedule(scheduler.nowMs + storageCallMs / 2, () => {
        const result = act()
        process.after(storageCallMs / 2, () => {
          signal.removeEventListener("abort", fail)
          resolve(result)
        })
      })
    })
  return {
    read: () => call(() => around.objects.get(name) ?? null),
    swap: (from, bytes) => call(() => around.swap(name, from, bytes)),
  }
}
