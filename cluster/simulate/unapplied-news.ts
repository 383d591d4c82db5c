/**
 * Stories in which the storage shows a device a new login that it can't apply at once. Invariant 14
 * excuses a device whose storage is slow, so each story checks its outcome itself.
 */

import { StorageError } from "../../src/core/ports/witness-storage.ts"
import { MINUTE_MS, Scenario } from "./scenario/scenario.ts"
import type { SimulatedStorage } from "./world/witness-storage.ts"

export interface LaptopBehind {
  readonly home: Scenario
  readonly storage: SimulatedStorage
  /** Runs a short command on the laptop. */
  readonly command: () => Promise<{ readonly epoch: number; readonly waitedMs: number }>
}

/** The laptop has missed a login. It needs an election to apply it, but the storage takes no write. */
export async function laptopBehind(): Promise<LaptopBehind> {
  const home = await Scenario.withDevices({
    invited: ["full"],
    hasStorageWitness: true,
    lifetimeSeconds: 7 * 86_400,
  })
  const [desk, laptop, { storage }] = [home.device(0), home.device(1), home.world]
  if (storage === null) throw new Error("there is no storage")
  laptop.exit()
  await home.login(desk)
  laptop.place = "away"
  await home.runFor(6 * MINUTE_MS)
  storage.refusal = (call) => (call === "write" ? new StorageError("unavailable") : null)
  const command: LaptopBehind["command"] = async () => {
    await home.finish(laptop.start())
    home.connect()
    const startMs = home.nowMs
    const { epoch } = await home.getToken(laptop)
    const waitedMs = home.nowMs - startMs
    laptop.losePower()
    return { epoch, waitedMs }
  }
  return { command, home, storage }
}

/** Each throws an error if a rule is broken. */
export const UNAPPLIED_NEWS: Readonly<Record<string, () => Promise<void>>> = {
  "an attempt without a response doesn't make a device forget the news": async () => {
    const { command, home, storage } = await laptopBehind()
    const { callMs } = storage
    await command()
    storage.callMs = 20_000
    await command()
    storage.callMs = callMs
    storage.refusal = () => null
    await home.runFor(MINUTE_MS)

    if ((await command()).epoch !== 2)
      throw new Error("a device that had seen a new login has served the old one without asking")
  },
}
