import { spawnSync } from "node:child_process"
import { copyFileSync, cpSync, mkdirSync, realpathSync, writeFileSync } from "node:fs"
import { dirname, join, relative } from "node:path"

import { expect, test } from "vitest"

import packageJson from "../../package.json" with { type: "json" }
import { ROOT } from "../../cluster/programs.ts"
import { ownNode } from "../../scripts/node/own.mjs"
import { isPosix } from "../helpers/portable.ts"
import { testDirectory } from "../io/storage/directory.ts"

/** Runs the `postprepare` script in a checkout whose build has this source. */
function prepare(build: string, hasTools: boolean, NODE_ENV = "", cwd = testDirectory()) {
  mkdirSync(join(cwd, "scripts"))
  if (hasTools) mkdirSync(join(cwd, "node_modules/esbuild"), { recursive: true })
  const script = "scripts/prepare.mjs"
  copyFileSync(join(import.meta.dirname, "../..", script), join(cwd, script))
  cpSync(join(import.meta.dirname, "../../scripts/node"), join(cwd, "scripts/node"), {
    recursive: true,
  })
  writeFileSync(join(cwd, "scripts/build.ts"), build)
  const command = packageJson.scripts.postprepare.replace("node", () => `"${process.execPath}"`)
  const env = { ...process.env, NODE_ENV }
  return spawnSync(command, { cwd, env, shell: true, encoding: "utf8" })
}

const FAILS = `throw new Error("the build failed")`

test("an installation builds the checkout", () => {
  expect(prepare(`console.log(process.argv[2])`, true)).toMatchObject({
    status: 0,
    stdout: "--installed\n",
  })
})

test("an installation builds on the checkout's Node, and restores the command that npm 10 removes", ({
  skip,
}) => {
  skip(!isPosix || ownNode() === undefined, "needs a shell, and a system that npm has a Node for")
  const cwd = testDirectory()
  const own = join(cwd, relative(ROOT, ownNode() ?? ""))
  mkdirSync(dirname(own), { recursive: true })
  writeFileSync(own, '#!/bin/sh\necho own "$@"\n', { mode: 0o700 })

  expect(prepare("", true, "", cwd).stdout).toMatch(/^own .*prepare\.mjs --installed\n$/)
  expect(realpathSync(join(cwd, "node_modules/.bin/node"))).toBe(realpathSync(own))
})

test.each(["", "production"])("a failed build fails the installation (NODE_ENV=%s)", (mode) => {
  expect(prepare(FAILS, true, mode)).toMatchObject({
    status: 1,
    stderr: expect.stringContaining("the build failed"),
  })
})

test("missing tools fail the installation, unless the user has omitted them", () => {
  expect(prepare(FAILS, false)).toMatchObject({
    status: 1,
    stderr: expect.stringContaining("Run `npm install` in"),
  })
  expect(prepare(FAILS, false, "production").status).toBe(0)
})
