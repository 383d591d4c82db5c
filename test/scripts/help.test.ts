// @module-tag long

import { spawnSync } from "node:child_process"

import { expect, test } from "vitest"

import { ROOT } from "../../cluster/programs.ts"
import packageJson from "../../package.json" with { type: "json" }

/** These pass their arguments to another project's tool, which has its own help. */
const FOREIGN = /^(?:example|format|mutants|pack:.*)$/
const TOOLS = Object.entries(packageJson.scripts).filter(
  ([name]) => !FOREIGN.test(name) && !/^(?:pre|post)/.test(name),
)

function run(command: string, argument: string) {
  const [, ...args] = command.replace(/^node scripts\/install\.mjs.*? && /, "").split(" ")
  const options = { cwd: ROOT, encoding: "utf8", timeout: 60_000 } as const
  return spawnSync(process.execPath, ["--conditions=quorate-source", ...args, argument], options)
}

test.each(TOOLS)("npm run %s answers --help", (_, command) => {
  expect(run(command, "--help")).toMatchObject({
    status: 0,
    stdout: expect.stringMatching(/^usage: npm /im),
  })
})

test("an unknown option gets the usage instead of a stack trace", () => {
  expect(run(packageJson.scripts.check, "--coments")).toMatchObject({
    status: 2,
    stderr: expect.stringMatching(/^Unknown option '--coments'.*\nusage: npm run check/),
  })
})
