// @module-tag smoke

import { execFile } from "node:child_process"
import { copyFileSync, mkdirSync, writeFileSync } from "node:fs"
import { createRequire } from "node:module"
import { dirname, join } from "node:path"
import { promisify } from "node:util"
import { compileFunction } from "node:vm"

import { expect, test } from "vitest"

import { builtModules } from "../../../scripts/token-file.ts"
import { tool } from "../../refresh-once/test/token-file/tool.ts"

const PROGRAM = `
  const args = JSON.parse(process.argv[1])
  import("refresh-file")
    .then((imported) => Promise.all([imported, require("refresh-file")].map((one) => one.refreshFile(...args))))
    .then((results) => process.stdout.write(results.map((one) => one.access_token).join(" ")))`

test("the built package loads with import and with require, and both share one refresh", async () => {
  const { as, file, logIn, options, tokens } = await tool()
  await logIn()
  const cwd = dirname(file)
  const installed = join(cwd, "node_modules/refresh-file")
  mkdirSync(join(installed, "dist"), { recursive: true })
  copyFileSync(new URL("../package.json", import.meta.url), join(installed, "package.json"))
  for (const [name, text] of Object.entries(await builtModules("file")))
    writeFileSync(join(installed, "dist", name.replace("file.", "index.")), text)

  const args = ["-e", PROGRAM, JSON.stringify([file, options])]
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd })

  const saved = tokens()["access_token"]
  expect(stdout.split(" ")).toEqual([saved, saved])
  expect(as.counters()).toMatchObject({ refreshes: 1, tokensSentTwice: 0 })
})

test("the CommonJS build refreshes where modules have no `import()`, as in Jest", async () => {
  const { as, file, logIn, options } = await tool()
  await logIn()
  const { "file.cjs": text = "" } = await builtModules("file")
  const module = { exports: {} as { refreshFile(path: string, options: object): Promise<unknown> } }
  compileFunction(text, ["module", "require"])(module, createRequire(import.meta.url))

  await module.exports.refreshFile(file, { ...options, sender: false })

  expect(as.counters()).toMatchObject({ refreshes: 1, tokensSentTwice: 0 })
})
