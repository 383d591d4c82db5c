import { existsSync, rmSync } from "node:fs"
import { join } from "node:path"

import { expect, test } from "vitest"

import { type Lab, lab } from "./quorate.ts"
import * as profiles from "../../session/profiles.ts"
import { restsAlone } from "../../../src/admin/resting.ts"
import { joinCluster } from "../../../src/index.ts"
import { profileDirectory, RESTING_FILE } from "../../../src/io/machine/profile.ts"
import { readStoredLogin } from "../../../src/session/profile/state/cached-token.ts"
import { storeMark } from "../../../src/session/profile/state/resting.ts"

/** Every member writes to the store when it starts. */
async function startsMember({ profile }: Lab, run: () => Promise<unknown>): Promise<boolean> {
  const before = storeMark(profileDirectory(profile))
  await run()
  return storeMark(profileDirectory(profile)) !== before
}

/** Leaves out the times and durations, which differ from run to run. */
async function printedBy(one: Lab, ...args: readonly string[]): Promise<string> {
  const { code, stderr, stdout } = await one.run(...args)
  expect({ code, stderr }).toEqual({ code: 0, stderr: "" })
  return stdout.replaceAll(/\b\d{10}\b|(?<=valid for ).*/g, "TIME")
}

test.for([[["status"]], [["status", "--json"]], [["devices"]], [["devices", "--json"]]] as const)(
  "%j of a single device at rest starts no member, and prints what a member would",
  async ([args]) => {
    const one = await lab({ accessTokenTtlSeconds: 3_600 })
    await one.loggedIn()
    const printed: string[] = []
    const status = async () => printed.push(await printedBy(one, ...args))

    expect(await startsMember(one, status)).toBe(false)
    rmSync(join(one.profile, RESTING_FILE))
    expect(await startsMember(one, status)).toBe(true)

    expect(printed[0]).toBe(printed[1])
  },
)

test("`status` shows each refresh and logout of an earlier command", async () => {
  const one = await lab({ accessTokenTtlSeconds: 3_600 })
  await one.loggedIn()
  const status = async () => (await one.json("status")).value

  expect(await status()).toMatchObject({ stage: "ready", generation: 1 })
  await one.run("token", "--force")
  expect(await status()).toMatchObject({ stage: "ready", generation: 2 })
  await one.run("logout")
  expect(await status()).toMatchObject({ stage: "relogin" })
})

test("`status` of a paired device at rest starts its member", { tags: "long" }, async () => {
  const one = await lab({ accessTokenTtlSeconds: 3_600 })
  const listen = ["127.0.0.1:0"]
  const { session } = await profiles.loggedIn(one.server, { cluster: { listen } })
  const { ticket } = await session.invite()
  await joinCluster({ profile: one.profile, ticket, listen, key: "file" })
  const leavesRecord = async (): Promise<boolean> =>
    (await one.run("token", "--force")).code === 0 && existsSync(join(one.profile, RESTING_FILE))
  await expect.poll(leavesRecord).toBe(true)

  expect(restsAlone(one.profile, await readStoredLogin(one.profile))).toBe(false)
  expect(await startsMember(one, () => one.run("status"))).toBe(true)
})
