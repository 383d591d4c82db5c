/** Updates, rollbacks and reinstalls of the application. */

import { whenAlone } from "../../../src/core/status/alone.ts"
import { describeStage } from "../../../src/core/status/describe.ts"
import type { Device } from "../availability/device.ts"
import { needToken } from "./callers.ts"
import { give, logIn } from "./commands.ts"
import { progress } from "./grades.ts"
import type { OrdinaryDay } from "./ordinary-day.ts"
import type { Version } from "./versions.ts"

/** By then the new device has its vote. */
const SETUP_MS = 60_000

/** A committer has begun its work by the time of the start. */
export async function restartAs(day: OrdinaryDay, device: Device, version: Version): Promise<void> {
  await day.around.quit(device)
  day.versions.install(device.name, version)
  await day.home.runFor(10_000)
  await day.around.switchOn(device)
  await needToken(day, device)
}

/**
 * The user wipes a computer, pairs it again under its old name, and does what it then advises. It
 * is only shut down if the inviter has no login to share.
 */
export async function reinstall(day: OrdinaryDay, old: Device, inviter: Device): Promise<void> {
  const { around, home } = day
  const name = day.screenOf(old).status.members.find(({ self }) => self)?.name
  await around.switchOn(inviter)
  await day.pause()
  await around.shutDown(old)
  const hasToken = (await needToken(day, inviter)) !== null
  const isComplete = around.devices.every((one) => around.isMember(one))
  if (!hasToken || !isComplete || day.excuses(inviter).length > 0) return
  day.count("reinstalls")
  day.versions.install(`m${home.devices.length}`, day.versions.of(inviter.name))
  around.dismiss(old)
  const device = await home.invite(inviter, "full", name)
  around.replace(old, device)
  await day.pause()
  if (day.screenOf(device).status.missingScope !== undefined) {
    await logIn(day, device)
    await day.pause()
  }
  const { code, members = [] } = describeStage(day.screenOf(device).status).advice ?? {}
  if (code !== "remove-replaced" || members.join() !== old.member.id)
    return day.report(
      progress(`rule 7: ${device.name} advises ${code}, and not to remove ${old.name}`),
    )
  await give(day, device, "removeMember", () =>
    device.application.session.removeMember(old.member.id),
  )
  await home.runFor(SETUP_MS)
  if (whenAlone(day.screenOf(device).status, {}).getsTokens !== around.hasStorage)
    day.report(progress(`rule 8: after its setup, ${device.name} is wrong about working alone`))
  await around.move(device, old.place === "home" ? "home" : "away")
  await needToken(day, device)
}
