import { existsSync, mkdirSync } from "node:fs"
import { homedir } from "node:os"
import { join } from "node:path"

import { expect, onTestFinished, test } from "vitest"

import { joinCluster, prepareJoin } from "../../../../src/index.ts"
import { lab } from "../../../process/cli/quorate.ts"
import { directory, loggedIn, open, server } from "../../profiles.ts"

const listen = ["127.0.0.1:0"]
const isProfile = (...path: readonly string[]): boolean => existsSync(join(...path, "state.db"))

function newWorkingDirectory(): string {
  const [before, path] = [process.cwd(), directory()]
  process.chdir(path)
  onTestFinished(() => process.chdir(before))
  return path
}

test("each call takes `~/` for the home folder", { tags: "long" }, async () => {
  const here = newWorkingDirectory()
  const { session } = await loggedIn(await server(), { profile: "~/a", cluster: { listen } })
  const invited = async (): Promise<string> => (await session.invite()).ticket

  const joining = { profile: "~/b", key: "file", listen, ticket: await invited() } as const
  await joinCluster(joining)
  expect(await joinCluster({ ...joining, ifNeeded: true })).toBeNull()
  const withTicket = { profile: "~/c", cluster: { listen }, ticket: await invited() }
  await (await open(withTicket)).close()
  await open(withTicket)
  const prepared = await prepareJoin({ profile: "~/d", key: "file", listen })
  prepared[Symbol.dispose]()

  expect(["a", "b", "c"].filter((name) => !isProfile(homedir(), name))).toEqual([])
  expect(existsSync(join(homedir(), "d"))).toBe(true)
  expect(existsSync(join(here, "~"))).toBe(false)
})

test("a profile in a folder with the name `~` keeps its login", async () => {
  const profile = join(newWorkingDirectory(), "~/a")
  const { session } = await loggedIn(await server(), { profile })
  const { accessToken } = await session.getToken()
  await session.close()

  expect(await (await open({ profile: "~/a" })).getToken()).toMatchObject({ accessToken })
  expect(existsSync(join(homedir(), "a"))).toBe(false)
})

test("a folder without a profile doesn't count, for the library or the CLI", async () => {
  const one = await lab()
  mkdirSync(join(newWorkingDirectory(), "~/a"), { recursive: true, mode: 0o700 })
  await loggedIn(one.server, { profile: "~/a" })

  expect(isProfile(homedir(), "a")).toBe(true)
  for (const command of ["token", "devices"])
    expect(await one.run(command, "--profile", "~/a")).toMatchObject({ code: 0 })
})
