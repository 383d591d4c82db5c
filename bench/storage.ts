/**
 * Measures a device that is alone with a storage witness, a git repository behind OpenSSH. Two
 * devices take turns, and each starts for one token. Uses the published package.
 */

import { execFile } from "node:child_process"
import { globSync, mkdtempSync, statSync } from "node:fs"
import { rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { promisify } from "node:util"

import { type GitOverSsh, gitOverSsh, hasSshServer } from "../cluster/git-over-ssh.ts"
import { LINES_MAX } from "../src/core/refresh/state/audit-log.ts"
import type * as Library from "../src/index.ts"
import { Authority } from "./authority.ts"
import { buildPackage, PACKAGE } from "./package.ts"
import { type Line, medianOf, print, printRatio, short } from "./table.ts"

const ROUND_TRIP_MS = 50
/** The object grows until the audit log is full. Its older lines are fewer than `LINES_MAX`. */
const WARM_UPS = 1.5 * LINES_MAX

/** Asks for a new token as soon as the profile is open, and prints how long that took, in ms. */
const FIRST_TOKEN = `const { openSession } = await import(process.argv[1])
  const session = await openSession({ profile: process.argv[2], waitForMember: true })
  const startedAt = performance.now()
  await session.getToken({ mode: "force" })
  console.log(performance.now() - startedAt)
  await session.close()`

const run = promisify(execFile)

export async function storageWitness(rounds: number): Promise<readonly Line[]> {
  if (!hasSshServer) throw new Error("this measurement needs OpenSSH's server")
  print(`A start with a storage witness, ${ROUND_TRIP_MS} ms round trips: ${rounds} times, in turn`)
  buildPackage()
  const folder = mkdtempSync(join(tmpdir(), "quorate-bench-"))
  const [authority, storage, { env }] = [new Authority(), await gitOverSsh(folder), process]
  const variables = { GIT_SSH_COMMAND: storage.command, QUORATE_REFRESHES_PER_MINUTE: "1000" }
  const before = Object.keys(variables).map((name) => [name, env[name]] as const)
  Object.assign(env, variables)
  try {
    const profiles = await pairedDevices(folder, authority, storage.url)
    const lines = await measure(profiles, storage, join(folder, "bare.git"), rounds)
    if ((await authority.account()).spentTwice > 0) throw new Error("a token was spent twice")
    return lines
  } finally {
    for (const [name, value] of before)
      if (value === undefined) Reflect.deleteProperty(env, name)
      else env[name] = value
    authority.close()
    await storage.close()
    await rm(folder, { recursive: true, force: true, maxRetries: 5 })
  }
}

/** Returns the profiles of two devices that are off, and have a full audit log. */
async function pairedDevices(
  folder: string,
  authority: Authority,
  url: string,
): Promise<readonly string[]> {
  const library = pathToFileURL(PACKAGE.library).href
  const { joinCluster, openSession } = (await import(library)) as typeof Library
  const { clientId, issuer } = await authority.start()
  const [desk, laptop] = [join(folder, "desk"), join(folder, "laptop")]
  const options = { key: "file", cluster: { listen: ["/ip4/127.0.0.1/tcp/0"] } } as const
  const first = await openSession({ ...options, profile: desk, provider: { issuer, clientId } })
  const sessions = [first]
  try {
    await first.login({ tokens: await authority.mint() })
    const { ticket } = await first.invite()
    await joinCluster({ ...options, ticket, profile: laptop })
    sessions.push(await openSession({ ...options, profile: laptop }))
    // The lines of a hardened cluster are longer, so these follow the admission.
    for (let count = 0; count < WARM_UPS; count += 1) await first.getToken({ mode: "force" })
    await Promise.all(sessions.map((session) => session.setWitnessStorage(url)))
  } finally {
    for (const session of sessions) await session.close()
  }
  return [desk, laptop]
}

async function measure(
  profiles: readonly string[],
  storage: GitOverSsh,
  bare: string,
  rounds: number,
): Promise<readonly Line[]> {
  const firstToken = async (round: number): Promise<number> => {
    const args = [PACKAGE.library, profiles[round % 2] ?? ""]
    const words = ["--input-type=module", "-e", FIRST_TOKEN, ...args]
    return Number((await run(process.execPath, words)).stdout)
  }
  // The first start after the devices were together includes an election.
  for (const round of [0, 1]) await firstToken(round)
  await run("git", ["init", "--quiet", "--bare", bare])
  storage.roundTripMs = ROUND_TRIP_MS
  const rows: { readonly ms: number; readonly bareMs: number; readonly kB: number }[] = []
  for (let round = 0; round < rounds; round += 1) {
    const bytes = objectBytes(storage.path)
    const ms = await firstToken(round)
    const kB = (objectBytes(storage.path) - bytes) / 1_000
    rows.push({ ms, kB, bareMs: await bareGit(bare, storage.url, round) })
  }
  const [ms = 0, bareMs = 0, kB = 0] = (["ms", "bareMs", "kB"] as const).map((column) =>
    medianOf(rows.map((row) => row[column])),
  )
  const times = printRatio("the first token, by a bare ls-remote and push", ms / bareMs)
  print(`  ${short(kB)} kB a refresh`)
  return [
    {
      measured: "From the first request until the caller has a new token",
      result: `${short(ms)} ms (${times})`,
      beside: { "`git ls-remote` and `git push`": `${short(bareMs)} ms` },
    },
    { measured: "A refresh adds to the repository", result: `${short(kB)} kB` },
  ]
}

/** Returns the time of one `ls-remote` and the push of an empty commit, in ms. */
async function bareGit(repository: string, url: string, round: number): Promise<number> {
  const git = async (...args: readonly string[]): Promise<string> =>
    (await run("git", ["-C", repository, ...args])).stdout.trim()
  const author = ["-c", "user.name=bench", "-c", "user.email=bench@invalid"]
  const commit = await git(...author, "commit-tree", "-m", String(round), await git("write-tree"))
  const startedAt = performance.now()
  await git("ls-remote", url)
  await git("push", "--force", url, `${commit}:refs/bare/test`)
  return performance.now() - startedAt
}

function objectBytes(repository: string): number {
  const sizes = globSync(join(repository, "objects/*/*")).map((file) => statSync(file).size)
  return sizes.reduce((sum, size) => sum + size, 0)
}
