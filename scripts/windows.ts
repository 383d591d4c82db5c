/**
 * `npm run windows`: runs the tests and the trial that `.github/workflows/ci.yml` runs on Windows,
 * with Windows' own Node under Wine. Arguments choose tests, as for Vitest:
 * `npm run windows -- test/io/machine`. Needs Debian's `wine`. The first run installs everything in
 * `WINEPREFIX`.
 */

import { readFileSync } from "node:fs"
import { join } from "node:path"

import { ROOT } from "../cluster/programs.ts"
import { toolArguments } from "../cluster/tool-arguments.ts"
import { Windows } from "./windows/machine.ts"

/**
 * Returns the arguments of each call of Vitest in the workflow. The only quotation marks in such a
 * line are those around arguments.
 */
function runsOfCi(): readonly (readonly string[])[] {
  const workflow = readFileSync(join(ROOT, ".github/workflows/ci.yml"), "utf8")
  return [...workflow.matchAll(/run: npx vitest run (.+)/g)].map(([, args = ""]) =>
    [...args.matchAll(/"([^"]*)"|\S+/g)].map(([word, quoted]) => quoted ?? word),
  )
}

const USAGE = `usage: npm run windows -- [ARGUMENT OF VITEST]...

Runs tests on the Windows build of Node under Wine: by default, those that CI runs on Windows,
and the trial.`

toolArguments(USAGE, { strict: false })
const windows = new Windows(process.env["WINEPREFIX"] ?? join(ROOT, "node_modules/.cache/windows"))
const [, , ...named] = process.argv
for (const signal of ["SIGINT", "SIGTERM"] as const) {
  process.once(signal, () => {
    windows.end()
    process.exit(1)
  })
}
try {
  windows.install()
  if (named.length === 0 && (await windows.node("scripts/trial.ts")) !== 0) process.exitCode = 1
  for (const args of named.length > 0 ? [named] : runsOfCi()) {
    const code = await windows.node(
      "node_modules/vitest/vitest.mjs",
      "run",
      "--maxWorkers=1",
      ...args,
    )
    if (code !== 0) process.exitCode = 1
  }
} finally {
  windows.end()
}
