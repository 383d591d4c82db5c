import { spawnSync } from "node:child_process"
import { join } from "node:path"
import { pathToFileURL } from "node:url"

import { expect, onTestFinished, test } from "vitest"

import {
  runAsNodeArguments,
  currentExecutable,
  modulePathFromLocation,
  siblingProgramArgument,
} from "../../../src/io/machine/child-program.ts"

test("a program lies beside its file, in the language of that file, or there is none", () => {
  const beside = new URL("../../../src/member/refresh-worker/start-process.ts", import.meta.url)
    .href

  expect(siblingProgramArgument(beside, "program")).toMatch(/refresh-worker.program\.ts$/)
  expect(siblingProgramArgument(beside.replace(/\.ts$/, ".js"), "program")).toBeNull()
  expect(siblingProgramArgument(undefined, "program")).toBeNull()
})

test("two spellings of a path are one file", () => {
  const file = join(import.meta.dirname, "a.cjs")

  expect(modulePathFromLocation(`${import.meta.dirname}/./a.cjs`)).toBe(file)
  expect(modulePathFromLocation(pathToFileURL(file).href)).toBe(file)
})

test("an Electron that may not run files as Node does gets arguments that make it exit, and which Node ignores", () => {
  expect(runAsNodeArguments(["program.cjs"])).toEqual(["program.cjs"])
  Object.defineProperty(process.versions, "electron", { value: "41.0.0", configurable: true })
  onTestFinished(() => void Reflect.deleteProperty(process.versions, "electron"))

  expect(runAsNodeArguments(["program.cjs"])).toEqual([
    "program.cjs",
    "--type=relauncher",
    "--no-sandbox",
  ])
})

test("after an upgrade has deleted this Node, other processes start through the link that started it", () => {
  const module = new URL("../../../src/io/machine/child-program.ts", import.meta.url).href
  const link = join(import.meta.dirname, "bin", "node")
  const program = `import { currentExecutable } from "${module}"
    process.execPath += ".deleted"
    process.stdout.write(currentExecutable())`

  const { stdout } = spawnSync(process.execPath, ["--input-type=module", "-e", program], {
    argv0: link,
    encoding: "utf8",
  })

  expect(stdout).toBe(link)
  expect(currentExecutable()).toBe(process.execPath)
})
