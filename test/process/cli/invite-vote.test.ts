// @module-tag full

// `quorate invite` beside a background process, with a real git. A ticket may not name a path.

import { execFileSync } from "node:child_process"
import { renameSync } from "node:fs"
import { join } from "node:path"

import { expect, test } from "vitest"

import type { MemberStatus } from "../../../src/session/contracts/types.ts"
import { lab, type Lab } from "./quorate.ts"

const URL = "https://storage.invalid/ada.git"
const LOOPBACK = ["--listen", "127.0.0.1:0"]

async function runningDesk(): Promise<{ readonly one: Lab; readonly repository: string }> {
  const one = await lab()
  const repository = join(one.directory, "ada.git")
  execFileSync("git", ["init", "-q", "--bare", repository])
  one.hasOwnProcesses = true
  one.environment = {
    GIT_CONFIG_PARAMETERS: `'url.${one.directory}/.insteadOf=https://storage.invalid/'`,
  }
  await one.loggedIn()
  await one.start("run", "--json").prints(/"event":"started"/)
  expect(await one.run("witness", URL)).toMatchObject({ code: 0 })
  return { one, repository }
}

test("a third computer gets a vote only with --vote", async () => {
  const { one } = await runningDesk()
  const link = async (name: string, ...flags: readonly string[]): Promise<string> => {
    const { stderr, stdout } = await one.run("invite", ...flags)
    const at = ["--profile", join(one.directory, name), "--name", name, "--key", "file"]
    const joined = await one.run("join", stdout.trim(), "--yes", ...LOOPBACK, ...at)
    expect(joined.code, joined.stderr).toBe(0)
    return stderr
  }

  expect(await link("laptop")).not.toContain("vote")
  const direct = await link("container")
  expect(direct).toContain("add --vote")
  expect(direct).not.toContain("write access")
  expect(await link("studio", "--vote")).toMatch(/needs all voting devices[^]*write access/)

  const members = (await one.json("devices")).value["members"] as unknown as MemberStatus[]
  const voters = members.filter(({ role }) => role === "voter").map(({ name }) => name)
  expect(voters).toEqual(expect.arrayContaining(["laptop", "studio", "storage"]))
  expect(members.find(({ name }) => name === "container")?.role).toBe("learner")

  const container = ["--profile", join(one.directory, "container")]
  const fromLearner = one.start("invite", "--vote", ...container)
  await fromLearner.printsNote(/other machines can't reach/)
})

test("--vote holds for the ticket beside a code", async () => {
  const { one } = await runningDesk()
  const link = async (name: string, ticket: string): Promise<void> => {
    const at = ["--profile", join(one.directory, name), "--name", name, "--key", "file"]
    expect(await one.run("join", ticket, "--yes", ...LOOPBACK, ...at)).toMatchObject({ code: 0 })
  }
  await link("laptop", (await one.run("invite")).stdout.trim())

  const [ticket] = await one.start("invite", "--code", "--vote", "--json").prints(/QUORATE2[^"]+/)
  await link("studio", ticket)

  const members = (await one.json("devices")).value["members"] as unknown as MemberStatus[]
  expect(members.find(({ name }) => name === "studio")?.role).toBe("voter")
})

test("`invite --dial` names the port beside the storage", async () => {
  const { one } = await runningDesk()

  const inviting = one.start("invite", "--dial", "127.0.0.1:1")

  expect(await inviting.printsNote(/write access to \S+, or (.*)\n/)).toBe("an open TCP port 1")
})

test("`invite` and `status` say if the ticket's storage fails", async () => {
  const { one, repository } = await runningDesk()
  const tickets = async (): Promise<unknown> => (await one.json("status")).value["tickets"]
  renameSync(repository, `${repository}.away`)

  const { code, stderr, stdout } = await one.run("invite")

  expect(code, stderr).toBe(0)
  expect(stdout).toMatch(/^QUORATE2/)
  await expect.poll(tickets, { interval: 500 }).toHaveProperty("0.storage_failure")
  expect((await one.run("status")).stdout).toContain("Its storage fails")
  expect((await one.run("invite")).stderr).toContain("keeps trying")
})
