/**
 * Runs a large script of this package with the code that V8 compiled in an earlier run. That
 * saves over a third of a command that refreshes. Node's own compile cache saves much less, because
 * it only has what was compiled while the script loaded, and not the functions that ran later.
 */

import { createHash, hash } from "node:crypto"
import {
  closeSync,
  constants,
  fstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs"
import { createRequire } from "node:module"
import { dirname, isAbsolute, join } from "node:path"
import { pathToFileURL } from "node:url"
import { Script } from "node:vm"

import { tryOrNull } from "#base/errors"
import { homeDirectory } from "#internal/io/machine/home"
import { missingDirectories } from "#internal/io/machine/profile"

/**
 * The text before and after a script. The script exports values by assigning to `exports` or
 * `module.exports`.
 */
export const WRAPPER: Readonly<Record<"head" | "tail", string>> = {
  head: '(function (exports, require, module, quorateLoad, quorateFile) { "use strict";',
  tail: "})",
}

export type Exports = Readonly<Record<string, unknown>>
type Wrapped = (
  exports: Exports,
  require: (id: string) => unknown,
  module: { exports: Exports },
  load: ScriptFile["load"],
  url: ScriptFile["url"],
) => void

export interface ScriptFile {
  /** The script's text within {@link WRAPPER}. */
  readonly source: string
  readonly filename: string
  /**
   * The compiled code. Null if there is none yet. V8 ignores code that another release of it has
   * compiled, or that was compiled with other flags.
   */
  readonly compiled: Buffer | null
  readonly require: (id: string) => unknown
  /** Imports a module from the script's folder. */
  readonly load?: (path: string) => Promise<unknown>
  /** The script's own `import.meta.url`. */
  readonly url?: string
}

/**
 * @returns what the script exports, and the script itself, from which the compiled code can be
 *   saved.
 */
export function runScript(file: ScriptFile): {
  readonly exports: Exports
  readonly script: Script
} {
  const { compiled, filename, load, source, url } = file
  const script = new Script(source, { filename, cachedData: compiled ?? undefined })
  const module: { exports: Exports } = { exports: {} }
  const wrapped = script.runInThisContext() as Wrapped
  wrapped(module.exports, file.require, module, load, url)
  return { exports: module.exports, script }
}

/**
 * Runs a script of the package. When this process ends, it saves the compiled code for the next
 * one, in the user's own folder for caches.
 *
 * @param use - what the script is used for. Each use runs other functions, and has its own cache.
 */
export function runPackageScript(
  filename: string,
  use: string,
  load: (path: string) => Promise<unknown>,
): Exports {
  const bytes = readFileSync(filename)
  const cache = cacheFile(use)
  const compiled = cache === null ? null : readCompiled(cache, bytes)
  const source = bytes.toString()
  const require = createRequire(filename)
  const { href: url } = pathToFileURL(filename)
  const { exports, script } = runScript({ source, filename, compiled, require, load, url })
  if (cache !== null && (compiled === null || script.cachedDataRejected === true)) {
    process.once("exit", () =>
      tryOrNull(() => saveCompiled(cache, bytes, script.createCachedData())),
    )
  }
  return exports
}

/** The file begins with a SHA-256 of the source and the compiled code, which follows. */
const HASH_BYTES = 32

const hashOf = (source: Uint8Array, code: Uint8Array): Buffer =>
  createHash("sha256").update(source).update(code).digest()

/**
 * Returns null if there is no code for this source, or if the code is damaged. V8 itself compares
 * only the length of the source, and crashes if the code is damaged.
 */
export function readCompiled(path: string, source: Uint8Array): Buffer | null {
  const all = tryOrNull(() => readOwn(path))
  if (all === null) return null
  const code = all.subarray(HASH_BYTES)
  return all.subarray(0, HASH_BYTES).equals(hashOf(source, code)) ? code : null
}

/**
 * Reads the file only if it belongs to this user and nobody else can change it. Anyone who can
 * write it could run code as this user.
 */
function readOwn(path: string): Buffer | null {
  const file = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW)
  try {
    const { mode, uid } = fstatSync(file)
    return uid === process.getuid?.() && (mode & 0o022) === 0 ? readFileSync(file) : null
  } finally {
    closeSync(file)
  }
}

/**
 * Remove cache files that were last written longer ago than this (ms). They probably belong to an
 * old release.
 */
const KEPT_MS = 30 * 86_400_000
/**
 * The names of the cache files. Only these are removed, because `XDG_CACHE_HOME` may name a folder
 * with other files.
 */
const OURS = /\.v8(?:\.\d+)?$/

export function saveCompiled(path: string, source: Uint8Array, code: Uint8Array): void {
  const directory = dirname(path)
  // Make the folders one by one. Node's `mkdir` with `recursive` never returns if a parent folder
  // can't be written, as in /proc.
  for (const missing of missingDirectories(directory)) mkdirSync(missing, { mode: 0o700 })
  const draft = `${path}.${process.pid}`
  const content = Buffer.concat([hashOf(source, code), code])
  writeFileSync(draft, content, { mode: 0o600, flag: "wx" })
  renameSync(draft, path)
  for (const name of readdirSync(directory).filter((one) => OURS.test(one))) {
    const file = join(directory, name)
    const { mtimeMs = Infinity } = statSync(file, { throwIfNoEntry: false }) ?? {}
    if (Date.now() - mtimeMs > KEPT_MS) rmSync(file, { force: true })
  }
}

/**
 * Returns null if there is no folder that only this user can write. On Windows a file has no owner
 * and mode that could be checked here, and with `sudo` the home directory may be another user's.
 */
function cacheFile(use: string): string | null {
  const home = homeDirectory()
  const uid = process.getuid?.()
  if (home === null || uid === undefined) return null
  if (tryOrNull(() => statSync(home).uid) !== uid) return null
  const { XDG_CACHE_HOME: chosen = "" } = process.env
  const mac = process.platform === "darwin" ? join(home, "Library", "Caches") : null
  const caches = mac ?? (isAbsolute(chosen) ? chosen : join(home, ".cache"))
  // V8 rejects code of another release or with other flags, so each combination has its own file.
  const { arch, env, execArgv, versions } = process
  const v8 = JSON.stringify([versions.v8, arch, execArgv, env["NODE_OPTIONS"]])
  return join(caches, "quorate-code", `${use}-${hash("sha256", v8).slice(0, 12)}.v8`)
}
