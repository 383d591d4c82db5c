// What `invite --ssh` runs on the other machine to give it the storage's URL.

import { execFileSync, spawnSync } from "node:child_process"
import { readFileSync } from "node:fs"
import { join } from "node:path"

import { expect, test } from "vitest"

import { witnessCommand } from "../../../packages/cli/src/commands/devices/ssh-host.ts"
import { directory } from "../../session/profiles.ts"
import { type Lab, lab } from "./quorate.ts"

/** @param program the shell code behind `quorate`. */
function setUp(one: Lab, program: string, url: string): { args: string; stdout: string } {
  one.file("quorate", `#!/bin/sh\necho "$*" > "$0.args"\n${program}\n`, 0o700)
  const PATH = `${one.directory}:${process.env["PATH"]}`
  const env = { ...process.env, PATH, QUORATE_PROFILE: one.profile }
  const { stdout } = spawnSync("sh", ["-c", witnessCommand("quorate witness", url)], {
    env,
    input: `${url}\n`,
    encoding: "utf8",
  })
  return { args: readFileSync(join(one.directory, "quorate.args"), "utf8").trim(), stdout }
}

test("the storage's URL is in no argument", async () => {
  const [one, repository] = [await lab(), directory()]
  await one.loggedIn()
  execFileSync("git", ["init", "--quiet", "--bare", repository])

  expect(setUp(one, `exec '${one.command.join("' '")}' "$@"`, repository)).toEqual({
    args: "witness -",
    stdout: expect.stringContaining("The storage works"),
  })
})

test.for([
  ["ssh://git@host.example/login.git", "witness -- ssh://git@host.example/login.git"],
  ["https://token@host.example/login.git", "witness -"],
] as const)("a release that can't read %s from stdin gets `%s`", async ([url, args]) => {
  expect(setUp(await lab(), "", url)).toMatchObject({ args })
})
