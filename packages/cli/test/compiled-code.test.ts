import {
  chmodSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  utimesSync,
  writeFileSync,
} from "node:fs"
import { createRequire } from "node:module"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { expect, test } from "vitest"

import { readCompiled, runScript, saveCompiled, WRAPPER } from "../src/compiled-code.ts"
import { isPosix } from "../../../test/helpers/portable.ts"

const SOURCE = `${WRAPPER.head}exports.answer = () => require("node:path").basename("/a/b")${WRAPPER.tail}`
const bytes = Buffer.from(SOURCE)

function run(compiled: Buffer | null) {
  const require = createRequire(import.meta.url)
  const { exports, script } = runScript({ source: SOURCE, filename: "/a.cjs", compiled, require })
  const { answer } = exports as { readonly answer: () => string }
  return { said: answer(), script }
}

/** A file with the compiled code, as a first run leaves it. */
function saved(): string {
  const path = join(mkdtempSync(join(tmpdir(), "compiled-")), "caches", "token.v8")
  saveCompiled(path, bytes, run(null).script.createCachedData())
  return path
}

// Windows has no owner and mode to check, so it uses no compiled code.
test.runIf(isPosix)("a script runs with the code that an earlier run compiled", () => {
  const path = saved()

  const { said, script } = run(readCompiled(path, bytes))

  expect(said).toBe("b")
  expect(script.cachedDataRejected).toBe(false)
})

test("compiled code is not used if any of its bytes is damaged", () => {
  const path = saved()
  const whole = readFileSync(path)
  for (let at = 0; at < whole.length; at += 37) {
    const damaged = Buffer.from(whole)
    damaged.writeUInt8(whole.readUInt8(at) ^ 1, at)
    writeFileSync(path, damaged)
    expect(readCompiled(path, bytes)).toBe(null)
  }
  writeFileSync(path, whole.subarray(0, 50))
  expect(readCompiled(path, bytes)).toBe(null)
})

test("compiled code is not used for another source of the same length", () => {
  const other = Buffer.from(SOURCE.replace("/a/b", "/a/c"))

  expect(readCompiled(saved(), other)).toBe(null)
})

test.skipIf(process.platform === "win32")(
  "compiled code is not used from a file that others can change",
  () => {
    const path = saved()
    chmodSync(path, 0o620)

    expect(readCompiled(path, bytes)).toBe(null)
  },
)

test("saving compiled code removes that of older releases, and nothing else", () => {
  const path = saved()
  const folder = join(path, "..")
  const old = new Date(Date.now() - 40 * 86_400_000)
  for (const name of ["status.v8", "token.v8.17", "key"]) {
    writeFileSync(join(folder, name), "")
    utimesSync(join(folder, name), old, old)
  }

  saveCompiled(path, bytes, Buffer.from("new"))

  expect(readdirSync(folder).toSorted()).toEqual(["key", "token.v8"])
  expect(existsSync(path)).toBe(true)
})
