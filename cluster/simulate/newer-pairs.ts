/**
 * Stories in which a device knows of a newer pair than its applied log has: from its own disk, from
 * the storage witness or from a peer.
 *
 * The invariants excuse a reuse that follows a takeover, so each story checks its outcome itself.
 */

import { StorageError } from "../../src/core/ports/witness-storage.ts"
import type { Device } from "./availability/device.ts"
import { EXPIRED_MS, Outage } from "./scenario/outages.ts"
import { MINUTE_MS } from "./scenario/scenario.ts"

/** Each throws an error if a rule is broken. */
export const NEWER_PAIRS: Readonly<Record<string, () => Promise<void>>> = {
  "a device shows a pair that it can't apply to a peer, which doesn't take over": async () => {
    const outage = await Outage.before({ devices: 5 })
    const [follower, peer] = followersOf(outage)
    outage.cutPower(peer)
    await leaveWithEntry(outage, follower)
    await outage.start(peer)
    await outage.takeOver(peer)
    outage.home.mustHaveLogin()
  },

  "a takeover is refused each time that the device's own log has a later pair": async () => {
    const outage = await Outage.before({ devices: 3 })
    const [follower] = followersOf(outage)
    for (let times = 0; times < 2; times += 1) {
      await leaveWithEntry(outage, follower)
      await mustRefuseTakeover(outage, follower)
      await outage.start(...outage.home.devices)
      await outage.call(follower)
      await outage.home.runFor(5 * MINUTE_MS)
    }
  },

  "a takeover is refused if a later read of the storage has a later pair": async () => {
    const outage = await Outage.before({ devices: 2, storage: "two vote" })
    const { holder, home, peer } = outage
    const { storage } = home.world
    if (storage === null) throw new Error("there is no storage")
    await home.refresh(peer)
    await home.runFor(MINUTE_MS)
    peer.sleep()
    home.connect()
    await home.refresh(holder)
    await home.runFor(MINUTE_MS)
    outage.cutPower(holder)
    await home.runFor(EXPIRED_MS)
    storage.refusal = (call) => (call === "write" ? new StorageError("denied") : null)
    peer.wake()
    await mustRefuseTakeover(outage, peer)
  },

  "a device that waits for a shown pair says why": async () => {
    const outage = await Outage.before({ devices: 3, storage: "all vote" })
    await outage.strandPair("takeover")
    await outage.home.runFor(EXPIRED_MS)
    await outage.call(outage.peer, 15 * MINUTE_MS)
  },
}

function followersOf({ home }: Outage): readonly [Device, Device] {
  const { leader } = home.status(0)
  const [first, second] = home.devices.filter(({ member }) => member.id !== leader)
  if (first === undefined || second === undefined) throw new Error("there are too few followers")
  return [first, second]
}

/** The others lose power when the next pair is in this device's log. Then that pair expires. */
async function leaveWithEntry(outage: Outage, device: Device): Promise<void> {
  const { home } = outage
  const others = home.devices.filter((one) => one !== device && one.isOn)
  const { generation, leader } = device.status()
  home.use(others.find(({ member }) => member.id === leader) ?? others[0] ?? device)
  const hasEntry = (): boolean => (home.state(device).pair?.generation ?? 0) > generation
  await home.until("it has the entry", hasEntry, MINUTE_MS)
  outage.cutPower(...others)
  await home.runFor(EXPIRED_MS)
  if (device.status().generation > generation) throw new Error("the entry was applied")
}

async function mustRefuseTakeover(outage: Outage, device: Device): Promise<void> {
  const isAllowed = await outage.takeOver(device)
  outage.home.mustHaveLogin()
  if (isAllowed) throw new Error("the takeover of a used token is allowed")
}
