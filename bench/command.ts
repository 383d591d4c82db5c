/**
 * Measures a short command with default options, as a whole process: `import`, `openSession`,
 * `ensureLogin`, `getToken` and `close`. The figures are the processor time of all its threads and
 * child processes, next to that of a command with MSAL's file cache. The commands take turns.
 */

import { execFileSync } from "node:child_process"
import { mkdtempSync, writeFileSync } from "node:fs"
import { rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { buildSync } from "esbuild"

import { LINES_MAX } from "../src/core/refresh/state/audit-log.ts"
import type { SessionOptions } from "../src/index.ts"
import { Authority } from "./authority.ts"
import { hasKeychain, withKeychain } from "./keychain.ts"
import { loggedInMsal, MSAL } from "./open.ts"
import { buildPackage, PACKAGE } from "./package.ts"
import { cpuMs } from "./starts.ts"
import { type Line, medianOf, print, short } from "./table.ts"

interface Command {
  readonly file: string
  readonly times: number[]
}

const literal = (value: unknown): string => JSON.stringify(value)
const opening = (options: SessionOptions): string => `
  import { openSession } from ${literal(PACKAGE.library)}
  const options = ${literal(options)}
  const session = await openSession(options)`

/** Pairs `session` with a second device, which hardens the cluster. */
const PAIRING = `
  const { ticket } = await session.invite()
  const other = await openSession({ ...options, profile: options.profile + "-other", ticket })
  await other.getToken()`

/** Fills the audit log, and then makes a repository the witness of both devices. */
const withWitness = (repository: string): string => `${PAIRING}
  for (let count = 0; count < ${2 * LINES_MAX}; count += 1) await session.getToken({ mode: "force" })
  await Promise.all([session, other].map((one) => one.setWitnessStorage(${literal(repository)})))`

export async function shortCommands(rounds: number): Promise<readonly Line[]> {
  print(`A short command: ${rounds} times each, in turn`)
  buildPackage()
  const [home, authority] = [mkdtempSync(join(tmpdir(), "quorate-bench-")), new Authority()]
  try {
    const run = (desktop: NodeJS.ProcessEnv | null) => measure(rounds, home, authority, desktop)
    if (hasKeychain()) return await withKeychain(home, run)
    print("  The row with a keychain needs gnome-keyring")
    return await run(null)
  } finally {
    authority.close()
    await rm(home, { recursive: true, force: true, maxRetries: 5 })
  }
}

async function measure(
  rounds: number,
  home: string,
  authority: Authority,
  desktop: NodeJS.ProcessEnv | null,
): Promise<readonly Line[]> {
  // Variables such as NODE_EXTRA_CA_CERTS would slow down every start.
  const env = { PATH: process.env["PATH"], HOME: home, ...desktop }
  const { clientId, issuer } = await authority.start()
  const all: Command[] = []
  let files = 0
  const write = (text: string): string => {
    const file = join(home, `${(files += 1)}.mjs`)
    writeFileSync(file, text)
    return file
  }
  const timed = (file: string): Command => all[all.push({ file, times: [] }) - 1]!
  const loggedIn = async (name: string, key: "file" | "keychain", setUp = "") => {
    const provider = { issuer, clientId }
    const cluster = { listen: ["127.0.0.1:0"] }
    const options = { profile: join(home, name), provider, origins: [issuer], key, cluster }
    const tokens = literal(await authority.mint())
    const end = setUp === "" ? "" : "await other.close()"
    const text = `${opening(options)}\nawait session.login(${tokens})${setUp}\n${end}\nawait session.close()`
    execFileSync(process.execPath, [write(text)], { env })
    return options
  }
  const commandOf = (options: SessionOptions, call = "await session.getToken()"): string =>
    write(`${opening(options)}\nawait session.ensureLogin()\n${call}\nawait session.close()`)

  const [library, cache] = await loggedInMsal(join(home, "msal"))
  const withMsal = `import { cachedToken } from ${literal(library)}
    const { accessToken } = await cachedToken(${literal(cache)})`
  const url = literal(`${issuer}/.well-known/openid-configuration`)
  const request = `await (await fetch(${url}, { headers: { authorization: accessToken } })).text()`
  const [node, msal] = [timed(write("")), timed(write(withMsal))]

  const alone = await loggedIn("alone", "file")
  const [outfile, repository] = [join(home, "bundle.mjs"), join(home, "witness.git")]
  const main = `import { runProgram } from ${literal(join(PACKAGE.library, "../run-program.js"))}
    await runProgram()
    await import(${literal(commandOf(alone))})`
  const entryPoints = [write(main)]
  buildSync({ entryPoints, outfile, bundle: true, platform: "node", format: "esm" })
  execFileSync("git", ["init", "--quiet", "--bare", repository])
  const rows: (readonly [measured: string, file: string, rival?: Command])[] = [
    ["With a key file", commandOf(alone)],
    [
      "With one `session.fetch`",
      commandOf(alone, `await (await session.fetch(${url})).text()`),
      timed(write(`${withMsal}\n${request}`)),
    ],
    ["On a paired, hardened device", commandOf(await loggedIn("paired", "file", PAIRING))],
    [
      "The same with a storage witness and a full audit log",
      commandOf(await loggedIn("large", "file", withWitness(repository))),
    ],
    ["Bundled by esbuild", outfile],
    ["When the member starts first", commandOf({ ...alone, waitForMember: true })],
  ]
  if (desktop !== null)
    rows.splice(1, 0, ["With a keychain", commandOf(await loggedIn("keychain", "keychain"))])
  const results = rows.map(([measured, file, rival = msal]) => ({
    measured,
    rival,
    ...timed(file),
  }))

  // The first round isn't counted.
  for (let round = 0; round <= rounds; round += 1) {
    for (const { file, times } of all) {
      const ms = cpuMs([process.execPath, file], env)
      if (round > 0) times.push(ms)
    }
  }
  const nodeMs = medianOf(node.times)
  const lines = results.map(({ measured, rival, times }): Line => {
    const [ms, rivalMs] = [medianOf(times), medianOf(rival.times)]
    const beside = { [MSAL]: `${(rivalMs / nodeMs).toFixed(1)}×`, Ratio: (ms / rivalMs).toFixed(2) }
    return { measured, result: `${(ms / nodeMs).toFixed(1)}×`, beside }
  })
  return [...lines, { measured: "An empty program, which is 1×", result: `${short(nodeMs)} ms` }]
}
