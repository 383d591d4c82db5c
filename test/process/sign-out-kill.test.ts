// @module-tag long

// The primary process is killed before each transaction of a sign-out, until one gets through.

import { expect, test, vi } from "vitest"

import { readableTokens } from "../../cluster/simulate/life-cycle/readable-tokens.ts"
import { profileDirectory } from "../../src/io/machine/profile.ts"
import { sqliteView } from "../../src/io/storage/sqlite.ts"
import { isAbandoned } from "../../src/member/membership/mark.ts"
import { readStoredLogin } from "../../src/session/profile/state/cached-token.ts"
import { gitStorage } from "../session/git-storage.ts"
import { directory, loggedIn, login, open, server } from "../session/profiles.ts"
import { child, moduleUrl } from "./children.ts"

const cluster = { listen: ["127.0.0.1:0"] }
const until = (holds: () => unknown): Promise<unknown> => vi.waitUntil(holds, 30_000)
const STEPS_MAX = 20

type Case = "with a quorum" | "without a quorum" | "beside a running worker"

/** Starts a process that signs out at SIGUSR2. */
function signingOut(
  profile: string,
  { force, refreshes, step }: { force: boolean; refreshes: boolean; step: number },
) {
  return child(`
    import { once } from "node:events"
    import { DatabaseSync } from "node:sqlite"
    import { openSession } from ${moduleUrl("src/index.ts")}
    const session = await openSession({ profile: ${JSON.stringify(profile)}, waitForMember: true })
    setInterval(() => {}, 1_000)
    await session.catchUp()
    if (${refreshes}) session.getToken({ mode: "force" }).catch(() => {})
    const started = once(process, "SIGUSR2")
    console.log("ready")
    await started
    const { exec } = DatabaseSync.prototype
    let seen = 0
    DatabaseSync.prototype.exec = function (sql) {
      if (sql === "COMMIT" && ++seen === ${step}) process.kill(process.pid, "SIGKILL")
      return exec.call(this, sql)
    }
    await session.signOut({ force: ${force} })
    process.stdout.write("signed out\\n", () => process.kill(process.pid, "SIGKILL"))`)
}

async function signOutUntilKilled(kind: Case, step: number) {
  const onCommit = vi.fn<() => void>()
  const as = await server({ onCommit, accessTokenTtlSeconds: 3_600 })
  const desk = await loggedIn(as, { name: "desk", cluster })
  const profile = directory()
  const first = await open({ profile, cluster, ticket: (await desk.session.invite()).ticket })
  await first.getToken()
  await first.close()
  if (kind === "beside a running worker") as.knobs.delayAfterCommitMs = Infinity
  const laptop = signingOut(profile, {
    step,
    force: kind !== "with a quorum",
    refreshes: kind === "beside a running worker",
  })
  expect(await laptop.line()).toBe("ready")
  if (kind === "beside a running worker") await until(() => onCommit.mock.calls.length > 0)
  if (kind !== "with a quorum") await desk.session.close()
  laptop.process.kill("SIGUSR2")
  const hasResolved = (await laptop.rest()).includes("signed out")
  return { as, desk, hasResolved, profile }
}

async function outcomesOfKills(kind: Case) {
  const outcomes = new Set<string>()
  for (let step = 1; !outcomes.has("resolved"); step += 1) {
    expect(step).toBeLessThan(STEPS_MAX)
    const { as, desk, hasResolved, profile } = await signOutUntilKilled(kind, step)
    const isConfirmed = isAbandoned(sqliteView(profileDirectory(profile).stateDb))
    const hasTokens = async (): Promise<boolean> => (await readableTokens(profile, [])).length > 0
    expect(hasResolved && (await hasTokens())).toBe(false)
    expect(isConfirmed && (await readStoredLogin(profile)).token !== null).toBe(false)
    as.knobs.delayAfterCommitMs = 0
    const other =
      kind === "with a quorum" ? desk.session : await open({ profile: desk.profile, cluster })

    const session = await open({ profile, cluster })
    const hasStayed = await session.getToken({ mode: "force" }).then(Boolean, () => false)

    expect(kind === "with a quorum" || hasStayed === !isConfirmed).toBe(true)
    if (!hasStayed) {
      await until(async () => session.status().hasLeft === true && !(await hasTokens()))
      // The worker may still be saving its response.
      await vi.waitFor(() => login(as, session), 30_000)
    }
    // The confirmed sign-out has taken the only valid pair along.
    if (hasStayed || kind !== "beside a running worker") await other.getToken({ mode: "force" })
    expect(as.counters()).toMatchObject({ tokensSentTwice: 0, familiesRevoked: 0 })
    await Promise.all([session.close(), other.close()])
    outcomes.add(hasResolved ? "resolved" : hasStayed ? "stayed" : "finished")
  }
  return [...outcomes].toSorted()
}

const OUTCOMES = ["finished", "resolved", "stayed"]
const LOOP = { skip: process.platform === "win32", timeout: 600_000 }

test(
  "a killed sign-out without a quorum leaves a member that works, or a profile without tokens",
  LOOP,
  async () => {
    expect(await outcomesOfKills("without a quorum")).toEqual(OUTCOMES)
  },
)

test.for<Case>(["with a quorum", "beside a running worker"])(
  "a killed sign-out %s leaves a member that works, or a profile without tokens",
  { ...LOOP, tags: "full" },
  async (kind) => {
    expect(await outcomesOfKills(kind)).toEqual(OUTCOMES)
  },
)

test(
  "a killed sign-out on the last device can be repeated, and then leaves no token",
  { skip: process.platform === "win32", tags: "full" },
  async () => {
    for (let step = 1, hasResolved = false; !hasResolved; step += 1) {
      expect(step).toBeLessThan(STEPS_MAX)
      const as = await server({ accessTokenTtlSeconds: 3_600 })
      const storage = gitStorage()
      const options = { cluster: { ...cluster, witnessStorage: storage.url } }
      const { profile, session: first } = await loggedIn(as, options)
      await until(() => first.status().storageWitness === "ok")
      await first.close()
      const desk = signingOut(profile, { step, force: false, refreshes: false })
      expect(await desk.line()).toBe("ready")
      desk.process.kill("SIGUSR2")
      hasResolved = (await desk.rest()).includes("signed out")
      const session = await open({ profile, ...options })

      if (!hasResolved) await session.signOut()

      const tokens = await readableTokens(profile, storage.objects())
      expect(tokens.filter((token) => as.isAlive(token))).toEqual([])
      await login(as, session)
      await session.close()
    }
  },
)
