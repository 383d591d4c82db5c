/**
 * The main script of the `quorate` executable. It loads the other scripts, which are assets inside
 * the executable, together with the code that V8 compiled for them during the build (`warm-up.ts`).
 * This is what makes the executable start fast. V8 accepts compiled code only from the same release
 * with the same flags; otherwise it silently compiles again.
 */

import { writeFileSync } from "node:fs"
import { getAssetKeys, getRawAsset } from "node:sea"
import { Script } from "node:vm"

import type { programs } from "./main.ts"

type Exports = Readonly<Record<string, unknown>>
/** A script within the text of `wrapper.ts`. */
type Wrapped = (exports: Exports, require: (id: string) => unknown, module: object) => void

/**
 * Where to save compiled code. Only the executable that the build runs for its warm-up has such a
 * directory.
 */
declare const WARM_UP_DIRECTORY: string | null

const PROGRAM_OPTION = "--quorate-program="
/**
 * `main.js` is large, so there is compiled code for each of its main uses. Other commands share
 * that of `status`.
 */
const CACHE_OF: Readonly<Record<string, string>> = {
  token: "token",
  credential: "token",
  run: "run",
  gateway: "run",
}

function load(name: string, cache: string): Exports {
  // The sources are ASCII, which V8 keeps in one byte per character.
  const source = Buffer.from(getRawAsset(`${name}.js`)).toString("latin1")
  const script = new Script(source, { filename: `${name}.js`, cachedData: compiledCode(cache) })
  const module: { exports: Exports } = { exports: {} }
  const wrapped = script.runInThisContext() as Wrapped
  wrapped(module.exports, (id) => (id === "./main.js" ? loadMain() : builtin(id)), module)
  if (WARM_UP_DIRECTORY !== null) {
    const path = `${WARM_UP_DIRECTORY}/${cache}.cache`
    process.on("exit", () => writeFileSync(path, script.createCachedData()))
  }
  return module.exports
}

/**
 * Packages with native code, which some libraries try to load, are never looked for outside of the
 * executable.
 */
function builtin(id: string): unknown {
  const found: unknown = process.getBuiltinModule(id)
  if (found === undefined) throw new Error(`${id} is not in the quorate executable`)
  return found
}

function loadMain(): Exports {
  const command = process.argv.slice(2).find((word) => /^[a-z]/.test(word)) ?? ""
  return load("main", CACHE_OF[command] ?? "status")
}

function compiledCode(cache: string): Buffer | undefined {
  const name = `${cache}.cache`
  return getAssetKeys().includes(name) ? Buffer.from(getRawAsset(name)) : undefined
}

const [, , first = ""] = process.argv
if (first.startsWith(PROGRAM_OPTION)) {
  // The program then finds its own arguments where Node would put them.
  process.argv.splice(1, 1)
  const name = first.slice(PROGRAM_OPTION.length)
  if (name === "program") load("courier", "courier")
  else void (load("main", "token")["programs"] as typeof programs)[name]?.()
} else load("start", "start")
