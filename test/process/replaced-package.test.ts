// @module-tag full

// The package is replaced, for example by `npm install`, while a program is running that has loaded
// only a part of it.

import { execFileSync, spawn } from "node:child_process"
import {
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { createInterface } from "node:readline"

import { beforeAll, expect, onTestFinished, test } from "vitest"

import { directory, open } from "../session/profiles.ts"
import { removeFolder } from "../helpers/folders.ts"

const ROOT = join(import.meta.dirname, "../..")
const packages = mkdtempSync(join(tmpdir(), "quorate-replaced-"))

/**
 * Builds the package in `packages/name`. `change` edits a source file that nearly every other file
 * loads.
 */
function make(name: string, change: (source: string) => string): void {
  const copy = join(packages, name)
  for (const part of ["package.json", "tsconfig.json", "src", "packages", "cluster", "scripts"]) {
    cpSync(join(ROOT, part), join(copy, part), { recursive: true })
  }
  symlinkSync(join(ROOT, "node_modules"), join(copy, "node_modules"))
  const errors = join(copy, "src/core/base/errors.ts")
  writeFileSync(errors, change(readFileSync(errors, "utf8")))
  execFileSync(process.execPath, ["scripts/package.ts"], { cwd: copy })
}

const lib = join(packages, "installed/dist/lib")

beforeAll(() => {
  make("installed", (source) => source)
  make("next", (source) => source.replace("a refresh is pending", "a refresh has begun"))
  return () => removeFolder(packages)
})

/**
 * Runs `source` as a program that uses the installed package. `line` returns the next line that it
 * prints.
 */
function program(source: string): {
  readonly line: () => Promise<string>
  readonly go: () => void
} {
  const text = `import { openSession } from ${JSON.stringify(join(lib, "index.js"))}\n${source}`
  const child = spawn(process.execPath, ["--input-type=module", "--eval", text], {
    stdio: ["pipe", "pipe", "inherit"],
  })
  onTestFinished(() => void child.kill("SIGKILL"))
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]()
  return {
    line: async () => (await lines.next()).value ?? "",
    go: () => void child.stdin.write("\n"),
  }
}

test("an IPC client that runs while the package is updated can become the host", async () => {
  const profile = directory()
  const host = await open({ profile, provider: { issuer: "http://127.0.0.1:9", clientId: "c" } })
  const ipcClient = program(`
    const session = await openSession({ profile: ${JSON.stringify(profile)} })
    console.log("open")
    process.stdin.once("data", () => setInterval(() => {
      const { cause, quorum } = session.status()
      if (quorum || cause === "internal" || cause === "restart_needed") {
        console.log(quorum ? "hosts" : cause)
        process.exit()
      }
    }, 20))
  `)
  expect(await ipcClient.line()).toBe("open")
  renameSync(lib, join(packages, "before"))
  renameSync(join(packages, "next/dist/lib"), lib)
  await host.close()
  ipcClient.go()

  expect(await ipcClient.line()).toBe("hosts")
})

test("a program that misses a part of its package reports that it must be restarted", async () => {
  const started = program(`
    console.log("started")
    process.stdin.once("data", () =>
      openSession({ profile: "never-made" }).catch(({ code, kind, message }) => {
        console.log(code, kind, message)
        process.exit()
      }))
  `)
  expect(await started.line()).toBe("started")
  for (const name of readdirSync(lib)) if (name.startsWith("session-")) rmSync(join(lib, name))
  started.go()

  expect(await started.line()).toBe(
    "RESTART_NEEDED retryable quorate was updated while this program was running: restart this program",
  )
})
