// Where the spool is, and what a process does without a usable one.

import { mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs"
import { homedir } from "node:os"
import { dirname, join } from "node:path"

import { Redis } from "ioredis"
import pg from "pg"
import { afterEach, expect, onTestFinished, test, vi } from "vitest"

import { memoryEngine } from "../../../cluster/simulate/world/fleet-store.ts"
import { storeError } from "../../../src/core/base/errors.ts"
import { systemClock } from "../../../src/io/machine/clock.ts"
import { DetachedRefreshWorker } from "../../../src/member/refresh-worker/detached.ts"
import { isPosix } from "../../../test/helpers/portable.ts"
import { directory, login, server } from "../../../test/session/profiles.ts"
import { OpenAccounts } from "../src/accounts.ts"
import { Fleet } from "../src/fleet.ts"
import { fleetKeys } from "../src/member/fleet-key.ts"
import { openSpoolSlots } from "../src/spool.ts"
import { spoolPath } from "../src/spool-path.ts"
import { parseFleetOptions } from "../src/wire/options.ts"

const STORE = { redis: "redis://ada:one@127.0.0.1:1/2" }

afterEach(() => void (vi.unstubAllEnvs(), vi.restoreAllMocks()))

const pathFor = (cluster: object, key = "env:A"): string | null =>
  spoolPath(parseFleetOptions({ cluster, key }, true))

function aFile(): string {
  const path = join(directory(), "file")
  writeFileSync(path, "")
  return path
}

test.runIf(isPosix)("the spool is in a private folder at home, or else in a temporary one", () => {
  const temporary = directory()
  vi.stubEnv("TMPDIR", temporary)
  vi.stubEnv("XDG_STATE_HOME", "")
  const usual = pathFor(STORE) ?? ""
  expect(usual).toContain(homedir())

  vi.stubEnv("HOME", aFile())
  const other = pathFor(STORE) ?? ""

  expect(other).toContain(temporary)
  for (const path of [usual, other]) expect(statSync(dirname(path)).mode & 0o777).toBe(0o700)
})

test.runIf(isPosix)("without a writable folder, opening fails and names the way out", () => {
  const file = aFile()
  for (const name of ["HOME", "TMPDIR", "XDG_STATE_HOME"]) vi.stubEnv(name, file)
  const error = { code: "STORE_UNUSABLE", hint: expect.stringMatching(/`spool` .* false/) }

  for (const spool of [undefined, file, join(file, "below")])
    expect(() => pathFor({ ...STORE, spool })).toThrow(expect.objectContaining(error))
  expect(pathFor({ ...STORE, spool: false })).toBeNull()
})

test("each fleet has its own spool, and keeps it when a password or the key changes", () => {
  const client = (db: number, password: string): Redis =>
    new Redis({ db, password, lazyConnect: true })
  const pool = (url: string): pg.Pool => new pg.Pool({ connectionString: url })
  const fleets = [
    [STORE, { redis: "redis://ada:two@127.0.0.1:1/2", prefix: "quorate" }],
    [{ ...STORE, prefix: "other" }],
    [{ redis: "redis://127.0.0.1:1/3" }],
    [{ redis: client(0, "one") }, { redis: client(0, "two") }],
    [{ redis: client(1, "one") }],
    ["one", "two"].map((word) => ({ postgres: pool(`postgres://db/a?password=${word}`) })),
    [{ postgres: pool("postgres://db/b") }],
    [{ postgres: "postgres://staging@db" }, { postgres: "postgres://staging:a:b@c@db" }],
    [{ postgres: "postgres://prod@db" }],
    ...["staging", "prod"].map((user) => [{ postgres: new pg.Pool({ user }) }]),
  ]

  const paths = fleets.map((same) => new Set(same.map((one, at) => pathFor(one, `env:K${at}`))))

  expect(paths.map(({ size }) => size)).toEqual(fleets.map(() => 1))
  expect(new Set(paths.flatMap((one) => [...one])).size).toBe(fleets.length)
})

test.for(["PGHOST", "PGPORT", "PGUSER", "PGDATABASE"])("%s tells two fleets apart", (name) => {
  const paths = ["1", "2"].map((value) => {
    vi.stubEnv(name, value)
    return pathFor({ postgres: new pg.Pool() })
  })

  expect(paths[0]).not.toBe(paths[1])
})

test.for([
  [0, [8, 8, 1]],
  [256, [4, 1, 1]],
  [32, [1, 1, 1]],
] as const)(
  "with a memory limit of %i MB, three busy processes get %j slots",
  async ([mb, slots]) => {
    vi.spyOn(process, "constrainedMemory").mockReturnValue(mb * 1_048_576)
    const { identity } = fleetKeys([new Uint8Array(32)])
    const options = { path: directory(), hasSiblings: false, identity, log: null }

    const opened = slots.map(() => {
      const spool = openSpoolSlots({ ...options, handIn: async () => {} })
      onTestFinished(() => spool.close())
      for (let count = 0; count < 9; count += 1) void spool.take(null, null)
      return spool.opened.length
    })

    expect(opened).toEqual(slots)
  },
)

async function started() {
  const as = await server()
  const provider = { issuer: as.issuer, clientId: as.clientId }
  const settings = parseFleetOptions({ cluster: STORE, key: "env:NOT_READ", provider }, true)
  const fleet = new Fleet(settings, memoryEngine().open(), [new Uint8Array(32)], null)
  const accounts = new OpenAccounts(fleet)
  onTestFinished(() => accounts.close())
  let count = 0
  /** Refreshes a new account, and returns what has sent the request. */
  const refresh = async (): Promise<unknown> => {
    const session = await accounts.open(`account ${(count += 1)}`)
    await login(as, session)
    expect((await session.getToken({ mode: "force" })).generation).toBe(2)
    expect(as.counters().tokensSentTwice).toBe(0)
    return session.status().courier
  }
  const warn = vi.spyOn(process, "emitWarning").mockReturnValue()
  return { refresh, spool: spoolPath(settings) ?? "", warn }
}

test.runIf(isPosix)(
  "while the spool fails, the process sends by itself and warns",
  { tags: ["long"] },
  async () => {
    const { refresh, spool, warn } = await started()
    expect(await refresh()).toBe("process")

    rmSync(spool, { recursive: true })
    writeFileSync(spool, "")

    expect([await refresh(), await refresh()]).toEqual(["inline", "inline"])
    expect(warn.mock.calls).toEqual([
      [expect.stringContaining(spool), { code: "QUORATE_SPOOL_FAILED" }],
    ])

    rmSync(spool)
    const nowMs = systemClock.nowMs.bind(systemClock)
    vi.spyOn(systemClock, "nowMs").mockImplementation(() => nowMs() + 10_000)
    expect(await refresh()).toBe("process")
  },
)

test("a full disk doesn't stop a refresh", { tags: ["long"] }, async () => {
  const { refresh } = await started()
  await refresh()

  vi.spyOn(DetachedRefreshWorker.prototype, "intend").mockImplementation(() => {
    throw storeError("STORE_FULL", "the disk is full")
  })

  expect(await refresh()).toBe("inline")
})

test("a damaged journal is passed over", { tags: ["long"] }, async () => {
  const { refresh, spool } = await started()
  mkdirSync(join(spool, "0"), { recursive: true, mode: 0o700 })
  writeFileSync(join(spool, "0/courier.db"), "not a database, but long enough", { mode: 0o600 })

  expect(await refresh()).toBe("process")
  expect(readdirSync(spool).toSorted()).toEqual(["0", "1"])
})
