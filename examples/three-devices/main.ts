/**
 * Runs the application on three devices. When one is killed, the other two keep refreshing. When
 * two are killed, the last one falls back to a standby login until the quorum returns.
 */

import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"

import { visit } from "../../test/process/cli/person.ts"
import { type Lab, show } from "../lab.ts"
import { Device, PATIENCE_MS } from "./device.ts"

/** Short, so that the next refresh comes soon. */
const TOKEN_SECONDS = 8

await show(async (lab) => {
  const { claim, profile, server } = lab
  server.knobs.accessTokenTtlSeconds = TOKEN_SECONDS
  const [laptop, desktop, studio] = ["laptop", "desktop", "studio"].map(
    (name) => new Device(name, join(profile, name), server),
  )
  if (laptop === undefined || desktop === undefined || studio === undefined) return
  const devices = [laptop, desktop, studio]
  try {
    laptop.click("login")
    await visit(await laptop.shows(/^opens (.+)/))
    for (const device of [desktop, studio]) {
      laptop.click("invite")
      device.click(`join ${await laptop.shows(/^ticket (.+)/)}`)
      await device.shows(/generation (\d+)/)
    }
    claim(
      "all three devices share one login",
      devices.every(({ generation }) => generation > 0),
    )

    await loseOneDevice(lab, laptop, [desktop, studio])
    await loseQuorum(lab, desktop, [laptop, studio])
  } finally {
    for (const device of devices) await device.kill()
  }
})

/** A device that has just joined or restarted gets its vote a few seconds later. */
async function untilAllVote(devices: readonly Device[]): Promise<void> {
  const signal = AbortSignal.timeout(PATIENCE_MS)
  while (!devices.every((device) => device.isRedundant)) await sleep(100, undefined, { signal })
}

/** The kill may come at any moment, also while the device holds the refresh lock. */
async function loseOneDevice({ claim }: Lab, killed: Device, rest: Device[]): Promise<void> {
  await untilAllVote([killed, ...rest])
  await killed.kill()
  const last = killed.generation
  const next = await Promise.race(rest.map(async (one) => (await one.shows(/^refreshed/), one)))
  claim(`${killed.name} is killed, and ${next.name} refreshes instead`, next.refreshed > last)

  killed.restart()
  const newest = Number(await killed.shows(/ generation (\d+)/))
  claim(`${killed.name} restarts and catches up with generation ${newest}`, newest > last)
}

/**
 * Kills two devices, and waits until the last one's token has expired. If one of them was
 * refreshing, quorate finishes that without the application, and may then hand its vote over.
 *
 * @returns false if the last device has refreshed instead, or a request was still in progress. The
 *   two are then running again.
 */
async function killBoth({ server }: Lab, survivor: Device, others: Device[]): Promise<boolean> {
  await untilAllVote([survivor, ...others])
  const shown = survivor.shows(/^(Connecting|refreshed)/)
  await Promise.all(others.map((device) => device.kill()))
  // The login was generation 1, and each finished request has brought another.
  if ((await shown) === "Connecting" && server.counters().posts === survivor.generation - 1)
    return true
  for (const device of others) device.restart()
  return false
}

async function loseQuorum(lab: Lab, survivor: Device, others: Device[]): Promise<void> {
  const { claim, server } = lab
  let isLost = false
  for (let tries = 0; tries < 3 && !isLost; tries += 1)
    isLost = await killBoth(lab, survivor, others)
  const [{ posts }, lastShared] = [server.counters(), survivor.generation]
  claim(
    `quorum lost: the token expires, and ${survivor.name} doesn't send the shared refresh token`,
    isLost,
  )

  // The application offers this button once a request has failed. It works at any time.
  survivor.click("standby")
  await Promise.all([
    survivor.shows(/^opens (.+)/).then(visit),
    survivor.shows(/^uses its standby login, local refreshes: [1-9]/),
  ])
  claim(
    `local fallback: ${survivor.name} refreshes its standby login`,
    server.counters().posts > posts,
  )

  for (const device of others) device.restart()
  await survivor.shows(/^uses the shared login/)
  await untilAllVote([survivor, ...others])
  const shared = Math.max(...others.map(({ generation }) => generation))
  claim(
    `quorum restored: ${survivor.name} rejoins the shared login, now at generation ${shared}`,
    shared > lastShared,
  )
}
