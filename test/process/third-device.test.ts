// @module-tag smoke

// Three devices that join one after the other, as real processes. The simulator tries the same with
// every order and pause, in test/simulations/second-device.test.ts and
// test/simulations/joining.test.ts.

import { join } from "node:path"

import { expect, test } from "vitest"

import { lab, type Lab, type Running } from "./cli/quorate.ts"

interface Device {
  readonly at: readonly ["--profile", string]
  readonly host: Running
}

const MINUTE_MS = 60_000

async function started(one: Lab, at: Device["at"]): Promise<Device> {
  const host = one.start("run", "--json", ...at)
  await host.prints(/"event":"started"/)
  return { at, host }
}

/** The first device logs in and invites the others. */
async function threeDevices(one: Lab): Promise<readonly Device[]> {
  await one.loggedIn()
  const devices = [await started(one, ["--profile", one.profile])]
  for (const name of ["second", "third"]) {
    const at = ["--profile", join(one.directory, name)] as const
    const { value } = await one.json("invite")
    const joined = await one.run("join", String(value["ticket"]), "--name", name, ...at)
    expect(joined).toMatchObject({ code: 0 })
    devices.push(await started(one, at))
  }
  return devices
}

// `npm test` runs the first case as its smoke test of a real cluster.
for (const [victim, name] of ["first", "second", "third"].entries()) {
  const tags = victim === 0 ? [] : ["full"]
  test(`two of three devices can refresh after \`kill -9\` of the ${name}`, { tags }, async () => {
    const one = await lab()
    const devices = await threeDevices(one)
    // The devices vote ten seconds after they started, and no later change depends on the time. So
    // the test needn't wait for the whole minute.
    const roles = async (): Promise<unknown> => {
      const { value } = await one.json("devices")
      return (value["members"] as readonly { readonly role: string }[]).map(({ role }) => role)
    }
    await expect.poll(roles, { timeout: MINUTE_MS }).toEqual(["voter", "voter", "voter"])
    const [killed] = devices.slice(victim)

    killed?.host.process.kill("SIGKILL")
    await killed?.host.ended

    const others = devices.filter((device) => device !== killed)
    for (const [index, { at }] of others.entries()) {
      // A device that doesn't have the last token yet would share that refresh.
      await expect
        .poll(async () => (await one.json("status", ...at)).value["generation"])
        .toBe(1 + index)
      const { code, value } = await one.json("token", "--force", ...at)
      expect({ code, value }).toMatchObject({ code: 0, value: { generation: 2 + index } })
    }
    expect(one.server.counters()).toMatchObject({ tokensSentTwice: 0, familiesRevoked: 0 })
  })
}
