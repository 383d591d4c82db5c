// Ends the refreshing process at each step from the proposal of the refresh lock to the commit of
// the result, and never starts it again. Another device must get a token, and no refresh token may
// be sent twice. The process runs the packed package, and `ending.mjs` ends it.

import { execFileSync, spawn } from "node:child_process"
import { once } from "node:events"
import { existsSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { isDeepStrictEqual } from "node:util"

import { beforeAll, expect, onTestFailed, onTestFinished, test, vi } from "vitest"

import type { AuthorizationServer } from "../../../cluster/authorization-server/start.ts"
import { createProfiles } from "../../../cluster/harness/founding.ts"
import { freePort } from "../../../cluster/free-port.ts"
import packageJson from "../../../package.json" with { type: "json" }
import type { KeyHolder, Session } from "../../../src/index.ts"
import { removeFolder, untilUnused } from "../../helpers/folders.ts"
import { directory, login, open, server } from "../../session/profiles.ts"
import { application } from "../packed.ts"
import { letAnswer, primariesSoFar } from "../session/programs.ts"

/** `AT` and `AFTER` name a line of the log. The test itself sees the other moments. */
const MOMENTS = {
  "the lock is proposed": { AFTER: "INTO intent" },
  "the lock is being pushed": {},
  "the lock is applied": { AT: "log entry turn" },
  "the worker has its order": { AFTER: "verdict=send" },
  "the server was unreachable": { AT: "the refresh request was not sent" },
  "the request is at the server": {},
  "the response has come": { AT: "proposes result" },
  "the result is proposed": { AFTER: "proposes result" },
  "the result is being pushed": {},
  "the result is applied": { AT: "log entry result" },
} as const
const ENDINGS = ["SIGKILL", "process.exit()", "Ctrl-C", "shutdown"] as const
const KEYS = ["a KeyHolder", "a keychain that ends first"] as const

interface Case {
  readonly cluster: "three voters" | "git"
  readonly build: "installed" | "bundled"
  readonly moment: keyof typeof MOMENTS
  readonly ending: (typeof ENDINGS)[number]
  /** Where the key is, if not in a file. No other process can get it there after the ending. */
  readonly key?: (typeof KEYS)[number]
}

const CASES = (["three voters", "git"] as const).flatMap((cluster) =>
  (["installed", "bundled"] as const).flatMap((build) =>
    (Object.keys(MOMENTS) as Case["moment"][])
      .filter((moment) => cluster === "git" || !moment.endsWith("pushed"))
      .flatMap((moment) => ENDINGS.map((ending): Case => ({ cluster, build, moment, ending }))),
  ),
)
const KEY_CASES = CASES.filter(({ cluster }) => cluster === "git").flatMap((one): Case[] => {
  if (one.ending === "SIGKILL") return [{ ...one, key: "a KeyHolder" }]
  return one.ending === "shutdown" ? [{ ...one, key: "a keychain that ends first" }] : []
})
const SAMPLE: readonly Case[] = [
  { cluster: "three voters", build: "bundled", moment: "the lock is applied", ending: "Ctrl-C" },
  {
    cluster: "git",
    build: "installed",
    moment: "the lock is being pushed",
    ending: "SIGKILL",
    key: "a KeyHolder",
  },
  {
    cluster: "git",
    build: "bundled",
    moment: "the request is at the server",
    ending: "shutdown",
    key: "a keychain that ends first",
  },
  { cluster: "git", build: "installed", moment: "the result is being pushed", ending: "shutdown" },
]

/** How long the other device may have to wait for its token, in ms. */
const TOKEN_MS = 30_000

/** An application without signal handlers. It refreshes when its stdin says so. */
const MAIN = `
  import { openSession } from "quorate"
  const key = process.env.HOLDS_KEY && { name: "app", seal: (key) => key, open: (key) => key }
  const session = await openSession({ profile: process.env.QUORATE_PROFILE, key, waitForMember: true })
  process.stdin.once("data", () => session.getToken({ mode: "force" })).once("end", process.exit)
`
const ENTRY = `
  import { runProgram } from "quorate/program"
  await runProgram()
  await import("./main.mjs")
`

const built = mkdtempSync(join(tmpdir(), "quorate-moments-"))
const source = join(built, "application")

beforeAll(() => {
  application(built, packageJson.dependencies)
  writeFileSync(join(source, "main.mjs"), MAIN)
  writeFileSync(join(source, "entry.mjs"), ENTRY)
  const esbuild = join(import.meta.dirname, "../../../node_modules/.bin/esbuild")
  const flags = ["--bundle", "--platform=node", "--format=esm", "--log-level=error"]
  execFileSync(esbuild, ["entry.mjs", ...flags, "--outfile=../bundle.mjs"], { cwd: source })
  return () => removeFolder(built)
})

interface Devices {
  /** The profile of the device whose process is ended. */
  readonly victim: string
  /**
   * Returns the session of the other device. With git it starts after the victim's last process.
   */
  readonly other: () => Promise<Session>
  readonly repository: string
}

async function devicesOf({ cluster }: Case, as: AuthorizationServer): Promise<Devices> {
  const names = cluster === "git" ? ["desk", "laptop"] : ["desk", "laptop", "studio"]
  const ports = new Map<string, number>()
  for (const name of names) ports.set(name, await freePort())
  const provider = { issuer: as.issuer, tokenEndpoint: as.tokenEndpoint, clientId: as.clientId }
  const made = await createProfiles(names, provider, (_, to) => `127.0.0.1:${ports.get(to)}`)
  const profiles = [...made.directories.values()].map(({ path }) => path)
  const [desk = "", victim = ""] = profiles
  onTestFinished(() => removeFolder(join(desk, "..")))
  const sessions = await Promise.all(profiles.map((profile) => open({ profile })))
  await login(as, sessions[0]!)
  for (const session of sessions) await expect.poll(() => session.status().generation).toBe(1)
  const repository = directory()
  if (cluster !== "git") {
    await sessions[1]!.close()
    return { victim, repository, other: () => Promise.resolve(sessions[0]!) }
  }
  execFileSync("git", ["init", "--quiet", "--bare", repository])
  for (const session of sessions) await session.setWitnessStorage(repository)
  for (const session of sessions)
    await expect.poll(() => session.status().storageWitness).toBe("ok")
  for (const session of sessions) await session.close()
  const other = async (): Promise<Session> => {
    await Promise.all([untilUnused(victim), untilUnused(repository)])
    return open({ profile: desk })
  }
  return { victim, repository, other }
}

/** Like the one in {@link MAIN}. */
const HOLDER: KeyHolder = { name: "app", seal: async (key) => key, open: async (key) => key }

/** Takes the key out of its file. @returns the program that acts as the keychain. */
function moveKey(profile: string, to: (typeof KEYS)[number]): string {
  const [key, keychain] = [readFileSync(join(profile, "key")), join(directory(), "keychain")]
  const script = `#!/bin/sh\necho '{"Secret":"${key.toString("hex")}"}'\n`
  writeFileSync(keychain, script, { mode: 0o700 })
  const entry =
    to === "a KeyHolder"
      ? `${key.toString("base64")}\nheld:app\n`
      : `${"0".repeat(32)}\nhelper:${keychain}\n`
  writeFileSync(join(profile, "keychain"), entry, { mode: 0o600 })
  rmSync(join(profile, "key"))
  return keychain
}

/**
 * Starts the process that is ended. @returns when it is ready, with the function that refreshes.
 */
async function startVictim({ build, ending, key, moment }: Case, profile: string) {
  const keychain = key && moveKey(profile, key)
  const holder = key === "a KeyHolder" ? HOLDER : undefined
  // A shutdown meets the background member, where there is one.
  const isMember = build === "installed" && ending === "shutdown" && key === undefined
  const program = isMember
    ? [join(source, "node_modules/quorate/dist/lib/entry.cjs"), "run", "--until-stdin-ends"]
    : [build === "bundled" ? join(built, "bundle.mjs") : join(source, "main.mjs")]
  const env = {
    ...process.env,
    ...MOMENTS[moment],
    ENDING: ending,
    HOLDS_KEY: holder?.name,
    QUORATE_PROFILE: profile,
  }
  const preload = ["--import", join(import.meta.dirname, "ending.mjs")]
  const child = spawn(process.execPath, [...preload, ...program], { detached: true, env })
  const exited = once(child, "exit")
  let log = ""
  child.stdout.resume()
  child.stderr.setEncoding("utf8").on("data", (text: string) => (log += text))
  onTestFinished(() => void child.kill("SIGKILL"))
  onTestFailed(() => void process.stderr.write(log))
  await expect.poll(() => log).toContain("became the primary process")
  const client = await open({ profile, key: holder })
  if (keychain !== undefined) rmSync(keychain)
  // `ifClosed` is known once the election is over, so the next push is that of the lock.
  const settled = { quorum: true, ifClosed: expect.anything() }
  await expect.poll(() => client.status()).toMatchObject(settled)
  const refresh = async (): Promise<void> => {
    if (isMember) {
      void client.getToken({ mode: "force" }).catch(() => {})
      await vi.waitUntil(() => log.includes("a newer token is needed"), {
        interval: 1,
        timeout: TOKEN_MS,
      })
    }
    // The client must not become the next primary process. The member goes on without it.
    await client.close()
    if (!isMember) child.stdin.write("\n")
  }
  return { refresh, exited, end: () => child.kill("SIGUSR2") }
}

/**
 * Holds the next push for two seconds. If its process is killed meanwhile, the push arrives after
 * the committer has read the storage. @returns when the push is being held.
 */
async function holdNextPush(repository: string): Promise<void> {
  const hook = join(repository, "hooks/pre-receive")
  writeFileSync(hook, `#!/bin/sh\nrm "$0"\nsleep 2\n`, { mode: 0o700 })
  await vi.waitFor(() => expect(existsSync(hook)).toBe(false), { interval: 5 })
}

/** @returns when the process has ended. */
async function endDuringRefresh(one: Case) {
  const as = await server({ delayBeforeCommitMs: Infinity })
  const { other, repository, victim } = await devicesOf(one, as)
  const { end, exited, refresh } = await startVictim(one, victim)
  const isAtServer = (): Promise<void> => expect.poll(() => as.counters().inFlight).toBe(1)

  const lockPush = one.moment === "the lock is being pushed" ? holdNextPush(repository) : null
  await as.setOffline(one.moment === "the server was unreachable")
  await refresh()
  if (lockPush !== null) await lockPush.then(end)
  if (one.moment === "the request is at the server") await isAtServer().then(end)
  if (one.moment === "the result is being pushed") {
    await isAtServer()
    const resultPush = holdNextPush(repository)
    letAnswer(as)
    await resultPush.then(end)
  }
  letAnswer(as)
  await exited
  await as.setOffline(false)
  return { as, other, victim }
}

for (const one of [...CASES, ...KEY_CASES]) {
  const { build, cluster, ending, key = "a key file", moment } = one
  const tags = SAMPLE.some((sampled) => isDeepStrictEqual(sampled, one)) ? "long" : "full"
  test(
    `with ${cluster} and ${key}, ${build}: ${ending} when ${moment} blocks no other device`,
    { tags },
    async () => {
      const { as, other, victim } = await endDuringRefresh(one)
      const endsAtMs = performance.now() + TOKEN_MS

      const session = await other()
      const timeoutMs = Math.max(1, Math.round(endsAtMs - performance.now()))
      const { accessToken } = await session.getToken({ mode: "force", timeoutMs })
      const headers = { authorization: `Bearer ${accessToken}` }
      expect((await fetch(as.userinfoEndpoint, { headers })).status).toBe(200)
      // The first call may have got the ended refresh's token. This one needs the lock in any case,
      // and nothing on the victim's device can help any more.
      await untilUnused(victim)
      await session.getToken({ mode: "force", timeoutMs: TOKEN_MS })
      expect(as.counters()).toMatchObject({ tokensSentTwice: 0, familiesRevoked: 0 })
    },
  )
}

async function untilStorageFails(profile: string): Promise<void> {
  const client = await open({ profile })
  await expect.poll(() => client.status().storageWitness).toBe("not_found")
  await client.close()
}

/** Ends an application whose request is at the server, and whose storage has just gone. */
async function endWithoutStorage(ending: Case["ending"]) {
  const moment = "the request is at the server"
  const one = { cluster: "git", build: "bundled", moment, ending } as const
  const as = await server({ delayBeforeCommitMs: Infinity })
  const { other, repository, victim } = await devicesOf(one, as)
  const { end, exited, refresh } = await startVictim(one, victim)
  await refresh()
  await expect.poll(() => as.counters().inFlight).toBe(1)
  const [away, primaries] = [join(directory(), "away"), primariesSoFar(victim)]
  renameSync(repository, away)
  end()
  await exited
  letAnswer(as)
  await expect.poll(() => primariesSoFar(victim)).toBeGreaterThan(primaries)
  return { as, other, victim, restoreStorage: () => renameSync(away, repository) }
}

test("a committer that can't reach the storage tries again", { tags: "full" }, async () => {
  const { as, other, restoreStorage, victim } = await endWithoutStorage("SIGKILL")
  await untilStorageFails(victim)

  restoreStorage()

  const session = await other()
  // A committer that had older keys encrypts its pair again, which takes another generation.
  await expect.poll(async () => (await session.getToken()).generation).toBeGreaterThan(1)
  expect(as.counters().refreshes).toBe(1)
  await session.getToken({ mode: "force" })
  expect(as.counters()).toMatchObject({ refreshes: 2, tokensSentTwice: 0, familiesRevoked: 0 })
})

test(
  "a committer reaches the storage with the application's variables",
  { tags: "full" },
  async () => {
    const moment = "the request is at the server"
    const one = { cluster: "git", build: "installed", moment, ending: "SIGKILL" } as const
    const as = await server({ delayBeforeCommitMs: Infinity })
    const { repository, victim } = await devicesOf(one, as)
    const hook = `#!/bin/sh\n[ "$GH_TOKEN" = secret ]\n`
    writeFileSync(join(repository, "hooks/pre-receive"), hook, { mode: 0o700 })
    vi.stubEnv("GH_TOKEN", "secret")
    onTestFinished(() => void vi.unstubAllEnvs())
    const { end, exited, refresh } = await startVictim(one, victim)
    await refresh()
    await expect.poll(() => as.counters().inFlight).toBe(1)

    end()
    await exited
    letAnswer(as)

    await untilUnused(victim)
    expect(existsSync(join(victim, "refreshing"))).toBe(false)
  },
)

test(
  "a committer that has only a proposed lock tries the storage again",
  { tags: "full" },
  async () => {
    const moment = "the lock is being pushed"
    const one = { cluster: "git", build: "installed", moment, ending: "SIGKILL" } as const
    const { repository, victim } = await devicesOf(one, await server())
    const { end, exited, refresh } = await startVictim(one, victim)
    const [away, primaries] = [join(directory(), "away"), primariesSoFar(victim)]
    await Promise.all([holdNextPush(repository), refresh()])
    renameSync(repository, away)
    end()
    await exited
    await expect.poll(() => primariesSoFar(victim)).toBeGreaterThan(primaries)
    await untilStorageFails(victim)

    renameSync(away, repository)

    await untilUnused(victim)
    expect(existsSync(join(victim, "refreshing"))).toBe(false)
  },
)

test("a committer that finds no quorum doesn't hold up a shutdown", { tags: "full" }, async () => {
  const { victim } = await endWithoutStorage("shutdown")

  await untilUnused(victim)

  // The next start has to finish the refresh.
  expect(existsSync(join(victim, "refreshing"))).toBe(true)
})
