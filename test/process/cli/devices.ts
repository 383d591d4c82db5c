/** For tests: devices that share a login. Each has a host that is running. */

import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect } from "vitest"

import type { Lab, Running } from "./quorate.ts"
import { freePort } from "../../../cluster/free-port.ts"

export interface Device {
  readonly id: string
  readonly at: readonly ["--profile", string]
  readonly port: number
  /** The process that hosts the device's profile. */
  readonly host: Running
}

/** Two devices that are running and logged in. By default only the desk may vote. */
export async function deskAndPhone(
  one: Lab,
  role: "learner" | "voter" = "learner",
): Promise<{ readonly desk: Device; readonly phone: Device }> {
  const [desk, phone] = await runningDevices(one, { desk: "voter", phone: role })
  if (desk === undefined || phone === undefined) throw new Error("two were made")
  return { desk, phone }
}

/** Any number of running devices, by name. The first one logs in. */
export async function runningDevices(
  one: Lab,
  roles: Readonly<Record<string, "learner" | "voter">>,
): Promise<readonly Device[]> {
  const made = await Promise.all(
    Object.keys(roles).map(async (name) => {
      const profile = join(one.directory, name)
      const port = await freePort()
      const listen = `/ip4/127.0.0.1/tcp/${port}`
      const args = ["--issuer", one.server.issuer, "--client-id", "quorate-public"]
      const { value } = await one.json("init", ...args, "--profile", profile, "--listen", listen)
      return { name, profile, port, listen, value }
    }),
  )
  const members = made.map(({ listen, name, value }) => ({
    name,
    key: value["member"],
    encryption_key: value["encryption_key"],
    addresses: [listen],
    role: roles[name],
  }))
  const text = JSON.stringify({ cluster_id: "0123456789abcdef0123456789abcdef", members })
  for (const { profile } of made) {
    mkdirSync(profile, { recursive: true, mode: 0o700 })
    writeFileSync(join(profile, "members.json"), text, { mode: 0o600 })
  }
  const devices = made.map(({ port, profile, value }): Device => {
    const at = ["--profile", profile] as const
    return { id: `${String(value["member"])}.1`, at, port, host: one.start("run", ...at, "--json") }
  })
  for (const { host } of devices) await host.prints(/"event":"started"/)
  const [first, ...others] = devices
  const minted = JSON.stringify(await one.server.mint())
  await one.runWithInput(minted, "login", "--import", "-", ...(first?.at ?? []))
  for (const { at } of others) {
    await expect.poll(async () => (await one.run("token", ...at)).code).toBe(0)
  }
  return devices
}

/**
 * Invites a laptop to the lab's profile. Afterwards no program runs, so the laptop has no quorum.
 *
 * @returns the options that select the laptop's profile.
 */
export async function invitedLaptop(one: Lab): Promise<readonly ["--profile", string]> {
  const laptop = ["--profile", join(one.directory, "laptop")] as const
  // `invite` alone stays only for a few seconds, even if the laptop has no token by then.
  const host = one.start("run")
  await host.prints(/started/)
  const ticket = String((await one.json("invite")).value["ticket"])
  expect(await one.run("join", ticket, "--name", "laptop", ...laptop)).toMatchObject({ code: 0 })
  await expect.poll(async () => (await one.run("token", ...laptop)).code).toBe(0)
  host.process.kill("SIGTERM")
  await host.ended
  return laptop
}
