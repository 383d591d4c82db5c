/**
 * `npm run trial`: takes the packed package through what differs between systems, and prints a
 * report. The report goes to stdout, and the progress to stderr.
 */

import { mkdtempSync, readdirSync, realpathSync } from "node:fs"
import { homedir, hostname, tmpdir } from "node:os"
import { join } from "node:path"

import { startAuthorizationServer } from "../cluster/authorization-server/start.ts"
import { ROOT } from "../cluster/programs.ts"
import { toolArguments } from "../cluster/tool-arguments.ts"
import packageJson from "../package.json" with { type: "json" }
import { isWitnessUrl, WITNESS_URL_RULE } from "../src/io/wire/options/witness-url.ts"
import { application } from "../test/process/packed.ts"
import { cleanUp } from "./trial/clean-up.ts"
import { Device } from "./trial/device.ts"
import { Report } from "./trial/report.ts"
import { runSteps } from "./trial/steps.ts"

const USAGE = `usage: npm run -s trial [-- URL]

Takes the packed package through the keychain, a kill during a refresh, a pairing and a storage
witness, against the test server on this machine. Prints a report without secrets.

  URL  a hosted git repository or bucket to use as the witness, instead of a local repository.
       Without -s, npm prints the URL above the report, including any token in it`

const [url = null, ...others] = toolArguments(USAGE, { allowPositionals: true }).positionals
if (others.length > 0 || (url !== null && !isWitnessUrl(url))) {
  process.stderr.write(`The only argument, URL, ${WITNESS_URL_RULE}\n${USAGE}\n`)
  process.exit(2)
}

// The name is short, because the paths of sockets begin with it.
const folder = realpathSync.native(mkdtempSync(join(tmpdir(), "qt-")))
for (const name of ["TMPDIR", "TEMP", "TMP", "XDG_CACHE_HOME", "XDG_STATE_HOME"])
  process.env[name] = folder

const stop = new AbortController()
for (const signal of ["SIGINT", "SIGTERM"] as const)
  process.once(signal, () => stop.abort(new Error("interrupted")))
const report = new Report(stop.signal, url, { TRIAL: folder, HOME: homedir(), HOST: hostname() })
let rotations = 0
const server = await startAuthorizationServer({
  accessTokenTtlSeconds: 3_600,
  onCommit: () => void (rotations += 1),
})
const entry = join(folder, "application/node_modules/quorate/dist/lib/entry.cjs")
const desk = new Device(entry, join(folder, "desk"), stop.signal)
const laptop = new Device(entry, join(folder, "laptop"), stop.signal)
try {
  const isPacked = await report.step("pack the package", async () => {
    // Wine doesn't follow a link to its target's siblings, where the keychain's native code is.
    const native = readdirSync(join(ROOT, "node_modules/@napi-rs")).map((name) => [
      `@napi-rs/${name}`,
      "",
    ])
    application(folder, { ...packageJson.dependencies, ...Object.fromEntries(native) })
    await desk.start(["--version"]).succeeded()
  })
  await runSteps(
    { desk, folder, laptop, report, rotations: () => rotations, server, url },
    isPacked,
  )
} finally {
  await cleanUp([desk, laptop], folder, report)
  await server.close()
}
process.stdout.write(report.text())
process.exitCode = report.hasFailed ? 1 : 0
