import { join, resolve } from "node:path"

import { beforeEach, expect, test, vi } from "vitest"

import { defaultProfileDirectory, loginsDirectory } from "../../../src/io/machine/profile.ts"
import { parseFastPathCommand } from "../src/plain-command.ts"
import { buildCommandParser } from "../src/command-line.ts"
import { COMMANDS_WITH_LOGIN, Output } from "../src/terminal/output.ts"

beforeEach(() => {
  vi.stubEnv("QUORATE_STORE", "")
  vi.stubEnv("QUORATE_KEY", "")
  vi.stubEnv("QUORATE_PROFILE", "")
})

const output = new Output(false)
const parser = () => buildCommandParser(output, new AbortController().signal, () => undefined)

/** What the full parser makes of a command's options. */
function parsed(name: string, argv: readonly string[]): object {
  const program = parser()
  const command = program.commands.find((one) => one.name() === name)
  if (command === undefined) throw new Error(name)
  let options = {}
  command.action(() => void (options = command.opts()))
  program.parse(argv, { from: "user" })
  return options
}

test.each([
  "token",
  "token --json --min-ttl 60 --timeout 5",
  "--json token --force --header",
  "token --cached-only --min-ttl 0",
  "token --rejected sha256:00",
  "credential git git.example get",
  "credential kubectl --id-token",
  "credential docker registry.example get --username ada",
  "status --json",
])("`quorate %s` means the same without the full parser", (line) => {
  const argv = line.split(" ")

  const plain = parseFastPathCommand(argv)

  expect(plain?.options).toEqual(parsed(plain?.name ?? "", argv))
  expect(plain?.json).toBe(argv.includes("--json"))
  expect(plain?.profile).toBe(defaultProfileDirectory())
})

test.each([
  "",
  "login",
  "token --min-ttl 5m",
  "token --min-ttl",
  "token --timeout 86401",
  "token --resource https://notes.example",
  "token --rejected -",
  "token \u2014force",
  "token extra",
  "token --help",
  "status --watch",
  "--profile /tmp/a --account work token",
  "--account ../work token",
  "--profile= token",
  "--store-file url token",
])("`quorate %s` is left to the full parser", (line) => {
  expect(parseFastPathCommand(line === "" ? [] : line.split(" "))).toBe(null)
})

test("a login in a store is left to the full parser", () => {
  vi.stubEnv("QUORATE_STORE", "redis://127.0.0.1")

  expect(parseFastPathCommand(["token"])).toBe(null)
})

test("a plain command finds its profile by directory, account and environment", () => {
  vi.stubEnv("QUORATE_PROFILE", "/srv/login")

  expect(parseFastPathCommand(["token"])?.profile).toBe(resolve("/srv/login"))
  expect(parseFastPathCommand(["token", "--profile", "/srv/other"])?.profile).toBe(
    resolve("/srv/other"),
  )
  expect(parseFastPathCommand(["--account", "work", "status"])).toMatchObject({
    account: "work",
    profile: join(loginsDirectory(), "work"),
  })
})

test("messages name the account in every command that is for one login", () => {
  const names = parser().commands.map((command) => command.name())

  expect(COMMANDS_WITH_LOGIN).toEqual(names.filter((name) => !/^(?:logins|mcp)$/.test(name)))
})
