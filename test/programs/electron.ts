/**
 * Imitates the parts of a packaged Electron that matter for an application's login: `electron.ts
 * EXECUTABLE MAIN ...ARGS`. None of its fuses is on. It always starts the application, even if the
 * arguments name another file. If MAIN is empty, it behaves like Electron during development, whose
 * first argument is the main file. `test/process/refresh-worker/electron.ts` creates the
 * executable.
 */

import { appendFileSync, readFileSync } from "node:fs"
import { registerHooks } from "node:module"
import { basename, dirname, resolve } from "node:path"
import { fileURLToPath, pathToFileURL } from "node:url"

const [, , executable = "", packaged = "", ...args] = process.argv
const main = resolve(packaged || (args[0] ?? ""))
Object.defineProperty(process.versions, "electron", { value: "41.0.0" })
Object.assign(process, {
  type: "browser",
  defaultApp: packaged === "" || undefined,
  execPath: executable,
  argv: [executable, ...args],
})

let isOpen = false
function open(): void {
  if (!isOpen) appendFileSync(`${executable}.windows`, `${process.pid} ${args.join(" ")}\n`)
  isOpen = true
}

/** Electron reads modules from an archive as if it were a directory. */
function readArchive(archive: string): void {
  const files = JSON.parse(readFileSync(archive, "utf8")) as Readonly<Record<string, string>>
  const inside = pathToFileURL(`${archive}/`).href
  registerHooks({
    resolve(name, context, next) {
      const { href } = new URL(name, context.parentURL)
      return href.startsWith(inside)
        ? { url: href, format: "module", shortCircuit: true }
        : next(name, context)
    },
    load: (url, context, next) =>
      url.startsWith(inside)
        ? { source: files[basename(fileURLToPath(url))], format: "module", shortCircuit: true }
        : next(url, context),
  })
}

// A real Electron would show a dialog.
process.on("uncaughtException", (error) => {
  if (process.listenerCount("uncaughtException") > 1) return
  process.stderr.write(`${error.stack}\n`)
  open()
})
// If the main file has nothing to wait for, Electron opens the application at once.
process.on("beforeExit", open)
if (dirname(main).endsWith(".asar")) readArchive(dirname(main))
await import(pathToFileURL(main).href)
open()
