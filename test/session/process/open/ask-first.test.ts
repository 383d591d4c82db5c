// @module-tag long

// Paired profiles with real storages, whose commands ask before they use the login.

import { execFile, execFileSync } from "node:child_process"
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { promisify } from "node:util"

import { beforeEach, describe, expect, test, vi } from "vitest"

import { ASK_EVERY_MS, AskNotes, momentOf } from "../../../../src/core/refresh/ask-notes.ts"
import type { Session, SessionOptions } from "../../../../src/index.ts"
import { systemClock } from "../../../../src/io/machine/clock.ts"
import { sqliteStorage } from "../../../../src/io/storage/sqlite.ts"
import { PrimaryElection } from "../../../../src/session/process/election/primary-election.ts"
import { DeferredStart } from "../../../../src/session/process/open/deferred-start.ts"
import { StandbyFiles } from "../../../../src/session/profile/standby/files.ts"
import { profileAskNotes } from "../../../../src/session/profile/state/asked.ts"
import { readStoredLogin } from "../../../../src/session/profile/state/cached-token.ts"
import { startBucket } from "../../../helpers/bucket.ts"
import { directory, loggedIn, login, open, server } from "../../profiles.ts"

const CLI = fileURLToPath(new URL("../../../../packages/cli/src/entry.ts", import.meta.url))
const listen = ["127.0.0.1:0"]

let starts = (): number => 0
beforeEach(() => {
  const take = vi.spyOn(PrimaryElection.prototype, "take")
  starts = () => take.mock.calls.length
  // However slow the machine is, no member starts by itself.
  vi.spyOn(DeferredStart.prototype, "beginIn").mockImplementation(() => {})
  return () => void vi.restoreAllMocks()
})

/** Makes the profile's last attempt ten minutes old. */
function pause(profile: string): void {
  const now = momentOf(systemClock)
  profileAskNotes(profile).save("done", { ...now, wallMs: now.wallMs - 600_000 })
}

/** Notes a denial of ten minutes ago. */
function deniedEarlier(profile: string): void {
  const path = join(profile, "asked")
  const denials = { count: 1, wallMs: Date.now() - 600_000 }
  writeFileSync(path, JSON.stringify({ ...JSON.parse(readFileSync(path, "utf8")), denials }))
}

async function printed(profile: string, ...options: string[]): Promise<{ epoch: number }> {
  const args = [CLI, "token", "--json", "--profile", profile, ...options]
  return JSON.parse((await promisify(execFile)(process.execPath, args)).stdout)
}

/** Two closed profiles. The second has applied everything that the storage has. */
async function paired(storage: SessionOptions["cluster"] = {}) {
  const cluster = { listen, ...storage }
  const as = await server({ accessTokenTtlSeconds: 86_400 })
  const desk = await loggedIn(as, { cluster })
  const profile = directory()
  const invitation = await desk.session.invite()
  const joined = await open({ profile, ticket: invitation.ticket, cluster })
  await invitation.completed()
  await joined.getToken()
  await joined.close()
  await desk.session.close()
  const run = async <T>(use: (session: Session) => Promise<T>, on = profile): Promise<T> => {
    const session = await open({ profile: on, cluster, waitForMember: undefined })
    return use(session).finally(() => session.close())
  }
  const epoch = (): Promise<number> => run(async (session) => (await session.getToken()).epoch)
  // The pairing may have left work for the member.
  const rests = async (): Promise<boolean> => {
    await run((session) => session.catchUp())
    if (cluster.witnessStorage !== undefined) pause(profile)
    const before = starts()
    await epoch()
    return starts() === before
  }
  await expect.poll(rests).toBe(true)
  pause(profile)
  const switchAccount = (): Promise<string> => run((session) => login(as, session), desk.profile)
  return { as, desk: desk.profile, epoch, profile, run, switchAccount }
}

describe("with a bucket", () => {
  async function withBucket() {
    const bucket = await startBucket()
    const witnessKeys = { accessKeyId: bucket.keyId, secretAccessKey: "secret" }
    const pair = await paired({ witnessStorage: bucket.url, witnessKeys })
    bucket.methods.length = 0
    return { ...pair, bucket }
  }

  test("commands after a pause share one request, and start no member", async () => {
    const { bucket, epoch, run } = await withBucket()
    const before = starts()

    await Promise.all([run((session) => session.ensureLogin()), epoch(), epoch()])
    await epoch()

    expect(bucket.methods).toEqual(["GET"])
    expect(starts()).toBe(before)
  })

  test("a command that waits for another's attempt postpones its member's start", async () => {
    const { epoch, profile } = await withBucket()
    const withoutMember = vi.spyOn(DeferredStart.prototype, "withoutMember")
    const read = vi.spyOn(AskNotes.prototype, "last")
    read.mockReturnValue({ state: "open", leftMs: 0, isHeld: false })
    const waiting = epoch()

    await expect.poll(() => withoutMember.mock.results[0]?.value instanceof Promise).toBe(true)
    profileAskNotes(profile).save("done")
    read.mockRestore()
    expect(await waiting).toBe(1)
  })

  test("a changed object brings the new login, also to `quorate token`", async () => {
    const { epoch, profile, switchAccount } = await withBucket()
    // On a busy machine, a call may give up before the member has started.
    await switchAccount()
    await expect.poll(epoch).toBe(2)

    await switchAccount()
    pause(profile)
    expect(await printed(profile, "--cached-only")).toMatchObject({ epoch: 2 })
    await expect.poll(() => printed(profile)).toMatchObject({ epoch: 3 })
  })

  test("after a second denial, no process asks", async () => {
    const { bucket, epoch, profile } = await withBucket()
    bucket.keyId = "another"
    deniedEarlier(profile)

    expect(await epoch()).toBe(1)
    pause(profile)
    expect(await epoch()).toBe(1)

    expect(bucket.methods).toEqual(["GET"])
    expect(profileAskNotes(profile).last()?.leftMs).toBeGreaterThan(ASK_EVERY_MS)
    expect((await readStoredLogin(profile)).mustAsk).toBe(false)
  })
})

describe.runIf(process.platform !== "win32")("with git over SSH", () => {
  async function withGit() {
    const [programs, repository] = [directory(), directory()]
    const [ssh, calls, trouble] = ["ssh", "calls", "trouble"].map((name) => join(programs, name))
    execFileSync("git", ["init", "--quiet", "--bare", repository])
    const script = `#!/bin/sh
for last; do :; done
case "$last" in git-*) ;; *) exit 0;; esac
echo "$QUORATE_WITNESS_GIT" >> ${calls}
[ -f ${trouble} ] && . ${trouble}
exec sh -c "$last"
`
    writeFileSync(ssh!, script, { mode: 0o700 })
    const pair = await paired({
      witnessStorage: `git@localhost:${repository}`,
      witnessSshCommand: ssh,
    })
    rmSync(calls!)
    const fail = (shell: string): void => writeFileSync(trouble!, shell)
    return { ...pair, calls: () => readFileSync(calls!, "utf8"), fail }
  }

  test(
    "an outage or one silence counts for five minutes, and a second silence for longer",
    { tags: "full" },
    async () => {
      const { calls, epoch, fail, profile } = await withGit()
      const before = starts()
      const last = () => profileAskNotes(profile).last()

      fail("echo 'ssh: connect to host localhost port 22: Network is unreachable' >&2; exit 255")
      expect([await epoch(), await epoch()]).toEqual([1, 1])
      expect(calls()).toBe("1\n")
      expect(last()).toMatchObject({ state: "done", isHeld: false })

      fail("exec sleep 30")
      for (const isHeld of [false, true]) {
        pause(profile)
        if (isHeld) deniedEarlier(profile)
        const session = await open({ profile, waitForMember: undefined })
        expect((await session.getToken()).epoch).toBe(1)
        await expect.poll(() => readFileSync(join(profile, "asked"), "utf8")).toContain("denials")
        await expect.poll(last).toMatchObject({ state: "done", isHeld })
        await session.close()
      }
      expect(starts()).toBe(before)
    },
  )
})

test("without a witness, only the device without the vote asks, also through another process", async () => {
  const { desk, profile, run } = await paired()
  expect((await readStoredLogin(profile)).mustAsk).toBe(true)
  expect(existsSync(join(desk, "asked"))).toBe(false)
  await open({ profile, cluster: { listen }, waitForMember: true })
  pause(profile)

  await run((client) => client.getToken())

  await expect.poll(async () => (await readStoredLogin(profile)).mustAsk).toBe(false)
})

test("a program that the witness's git has started doesn't ask", async () => {
  const { epoch, profile } = await paired()
  const before = starts()
  vi.stubEnv("QUORATE_WITNESS_GIT", "1")
  try {
    expect((await readStoredLogin(profile)).mustAsk).toBe(false)
    expect(await epoch()).toBe(1)
    expect(starts()).toBe(before)
  } finally {
    vi.unstubAllEnvs()
  }
})

test("a process that can't write the note doesn't ask", async () => {
  const { epoch, profile } = await paired()
  const before = starts()
  // Unlike a file's mode, this also stops root.
  rmSync(join(profile, "asked"))
  mkdirSync(join(profile, "asked"))

  expect(await epoch()).toBe(1)
  expect(starts()).toBe(before)
})

test("a member that can't start leaves the stored token, until a caller needs more", async () => {
  const { profile, run } = await paired()
  rmSync(join(profile, "host.lock"))
  mkdirSync(join(profile, "host.lock"))
  const before = starts()

  await run(async (session) => {
    await session.ensureLogin()
    expect(await session.getToken()).toMatchObject({ epoch: 1 })
    expect(starts()).toBe(before + 1)

    const forced = session.getToken({ mode: "force" })
    await expect(forced).rejects.toMatchObject({ code: "STORE_UNUSABLE" })
  })

  // With a binding, the command's session doesn't even open without its member.
  const { key } = await readStoredLogin(profile)
  new StandbyFiles(profile, key).writeBinding({ id: null } as never)
  pause(profile)
  expect(await printed(profile)).toMatchObject({ epoch: 1 })
})

test("a paired device asks right after an update from a release without the note", async () => {
  const { as, desk, profile } = await paired()
  const single = await loggedIn(as)
  await single.session.close()
  const mustAsk = (): Promise<unknown[]> =>
    Promise.all(
      [desk, profile, single.profile].map(async (one) => (await readStoredLogin(one)).mustAsk),
    )
  for (const one of [desk, profile, single.profile]) {
    const { key, token } = await readStoredLogin(one)
    const older = JSON.stringify({ ...token, hasAskNotes: undefined })
    const storage = sqliteStorage(join(one, "state.db"))
    storage.writeBlob("view", key.seal(Buffer.from(older), "view"))
    storage.close()
    rmSync(join(one, "asked"), { force: true })
  }
  expect(await mustAsk()).toEqual([true, true, false])

  for (const one of [desk, profile]) {
    const session = await open({ profile: one, waitForMember: false })
    const before = starts()
    await session.getToken()
    expect(starts()).toBe(before + 1)
    // The token is saved again once the member has applied its log.
    if (one === desk) await session.catchUp()
    await session.close()
  }

  expect(await mustAsk()).toEqual([false, false, false])
  expect([desk, profile].map((one) => existsSync(join(one, "asked")))).toEqual([false, true])
})
