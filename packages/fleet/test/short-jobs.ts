/**
 * Tests of how real processes end if the store fails during their refresh. They run with a stand-in
 * for etcd in the gate, and with Redis in the full tier.
 */

import { spawn } from "node:child_process"
import { setTimeout as pause } from "node:timers/promises"

import { expect, onTestFinished, test, vi } from "vitest"

import { programOf } from "../../../cluster/programs.ts"
import { openAccounts } from "../../../src/index.ts"
import { lab, Running } from "../../../test/process/cli/quorate.ts"
import type { JobEnd } from "../../../test/programs/short-job.ts"

export interface FailingStore {
  readonly cluster: { readonly redis: string } | { readonly etcd: string }
  readonly rejectWrites: (isOn: boolean) => unknown
  readonly beAway: (isOn: boolean) => unknown
}

const KEY = Buffer.alloc(32, 7).toString("base64")
/** Each job has its own account of this name. `token` is the command. */
const JOBS = ["return", "exit", "close", "abort", "token"] as const
/** A pair that isn't withheld is given to its caller within this time, in ms. */
const REJECTING_MS = 18_000

type JobName = (typeof JOBS)[number]

/** Starts all jobs, and makes the store fail after the server has rotated their refresh tokens. */
async function failedInRefresh({ cluster }: FailingStore, fail: () => unknown) {
  const cli = await lab()
  const { server } = cli
  vi.stubEnv("QUORATE_KEY", KEY)
  onTestFinished(() => void vi.unstubAllEnvs())
  cli.environment = { QUORATE_STORE: Object.values(cluster).join() }
  const provider = { clientId: server.clientId, issuer: server.issuer }
  const options = { cluster, key: "env:QUORATE_KEY", provider } as const
  const first = await openAccounts(options)
  for (const name of JOBS) await (await first.open(name)).login({ tokens: await server.mint() })
  await first.close()
  const program = (end: JobEnd): Running => {
    const own = JSON.stringify({ ...options, cluster: { ...cluster, account: end } })
    const args = ["--conditions=quorate-source", programOf("test/programs/short-job.ts"), end, own]
    return new Running(spawn(process.execPath, args), () => {})
  }
  server.knobs.delayAfterCommitMs = Infinity
  const jobs: Record<JobName, Running> = {
    return: program("return"),
    exit: program("exit"),
    close: program("close"),
    abort: program("abort"),
    token: cli.start("token", "--force", "--account", "token", "--timeout", "600"),
  }
  await vi.waitFor(() => expect(server.counters().posts).toBe(JOBS.length), 100_000)
  await fail()
  server.knobs.delayAfterCommitMs = 0
  for (const name of JOBS) await jobs[name].printsNote(/(has the only copy)/)

  /**
   * Waits for the jobs to end, and checks that the next process has their new tokens.
   *
   * @param left the job whose token is only in the spool.
   */
  const expectSaved = async (left?: JobName): Promise<void> => {
    for (const name of JOBS) {
      const { code, stderr } = await jobs[name].ended
      expect({ name, code }).toEqual({ name, code: 0 })
      expect(stderr.includes("leaves the only copy")).toBe(name === left)
    }
    const next = await openAccounts(options)
    onTestFinished(() => next.close())
    await expect.poll(async () => (await next.getToken("exit")).generation).toBe(2)
    for (const name of JOBS) {
      const { accessToken, generation } = await next.getToken(name)
      expect({ name, generation }).toEqual({ name, generation: 2 })
      expect((await jobs[name].ended).stdout).toBe(name === "abort" ? "" : `${accessToken}\n`)
    }
    expect(server.counters()).toMatchObject({ posts: JOBS.length, tokensSentTwice: 0 })
  }
  const ended = (): readonly JobName[] =>
    JOBS.filter((name) => jobs[name].process.exitCode !== null)
  return { ended, expectSaved, jobs }
}

export function testShortJobs(start: () => Promise<FailingStore>): void {
  test("every job ends with its token saved, after the store has rejected writes", async () => {
    const store = await start()
    const { ended, expectSaved } = await failedInRefresh(store, () => store.rejectWrites(true))

    await pause(REJECTING_MS)

    expect(ended()).toEqual([])
    await store.rejectWrites(false)
    await expectSaved()
  })

  test("jobs get their tokens while the store is away, and process.exit() loses none", async () => {
    const store = await start()
    const { ended, expectSaved, jobs } = await failedInRefresh(store, () => store.beAway(true))

    for (const name of ["return", "close", "token"] as const) await jobs[name].prints(/\n/)

    await jobs.exit.ended
    expect(ended()).toEqual(["exit"])
    await store.beAway(false)
    await expectSaved("exit")
  })
}
