/**
 * Runs the application on three devices. When one is killed, the other two keep refreshing. When
 * two are killed, the last one falls back to a standby login until the quorum returns.
 */

import { join } from "node:path"

import { visit } from "../../test/process/cli/person.ts"
import { type Lab, show } from "../lab.ts"
import { Device } from "./device.ts"

/** Short, so that the next refresh comes soon. */
const TOKEN_SECONDS = 8

await show(async (lab) => {
  const { claim, profile, server } = lab
  server.knobs.accessTokenTtlSeconds = TOKEN_SECONDS
  const [laptop, ...others] = ["laptop", "desktop", "studio"].map(
    (name) => new Device(name, join(profile, name), server),
  )
  if (laptop === undefined) return
  const devices = [laptop, ...others]
  try {
    laptop.click("login")
    await visit(await laptop.shows(/^opens (.+)/))
    for (const device of others) {
      laptop.click("invite")
      device.click(`join ${await laptop.shows(/^ticket (.+)/)}`)
      await device.shows(/generation (\d+)/)
    }
    claim("all three devices share one login", true)

    await loseOneDevice(lab, devices)
    await loseQuorum(lab, devices)
  } finally {
    for (const device of devices) await device.kill()
  }
})

/**
 * Waits for a refresh after which all three devices vote. Devices are killed at that moment: one
 * that was killed while it held the refresh lock would block the others until its restart.
 *
 * @returns the device that has refreshed.
 */
async function nextRefresh(devices: readonly Device[]): Promise<Device> {
  do await Promise.all(devices.map((device) => device.shows(/^(?:received|refreshed)/)))
  while (!devices.every((device) => device.isRedundant))
  return devices.reduce((newest, one) => (one.refreshed > newest.refreshed ? one : newest))
}

async function loseOneDevice({ claim }: Lab, devices: readonly Device[]): Promise<void> {
  const killed = await nextRefresh(devices)
  await killed.kill()
  const last = Math.max(...devices.map(({ refreshed }) => refreshed))
  const rest = devices.filter((device) => device !== killed)
  const next = await Promise.race(rest.map(async (one) => (await one.shows(/^refreshed/), one)))
  claim(`${killed.name} is killed, and ${next.name} refreshes instead`, next.refreshed === last + 1)

  killed.start()
  killed.click("open")
  const newest = Number(await killed.shows(/^received generation (\d+)/))
  claim(`${killed.name} restarts and catches up with generation ${newest}`, newest > last)
}

async function loseQuorum({ claim, server }: Lab, devices: readonly Device[]): Promise<void> {
  // The device that has just refreshed must survive. Its refresh worker would outlive it, commit
  // the response, and hand its vote to the last device, which would then never lose the quorum.
  const survivor = await nextRefresh(devices)
  const others = devices.filter((device) => device !== survivor)
  const { posts } = server.counters()
  await Promise.all([survivor.shows(/^Connecting/), ...others.map((device) => device.kill())])
  claim(
    `quorum lost: the token expires, and ${survivor.name} doesn't send the shared refresh token`,
    server.counters().posts === posts,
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

  for (const device of others) {
    device.start()
    device.click("open")
  }
  await survivor.shows(/^uses the shared login/)
  claim(`quorum restored: ${survivor.name} rejoins the shared login`, true)
}
