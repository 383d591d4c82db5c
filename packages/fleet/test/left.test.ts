// @module-tag long

// A process of a fleet that is killed during a refresh leaves the server's response in its spool.
// The tests show which process saves that answer in the store.

import { chmodSync, mkdirSync, readdirSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import type { Accounts } from "../src/types.ts"
import { OpenAccounts } from "../src/accounts.ts"
import { Fleet } from "../src/fleet.ts"
import { fleetKeys } from "../src/member/fleet-key.ts"
import { openSpoolSlots, type SpoolSlots } from "../src/spool.ts"
import type { LogFields } from "../../../src/core/ports/log.ts"
import type { AuthorizationServer } from "../../../cluster/authorization-server/start.ts"
import { type MemoryEngine, memoryEngine } from "../../../cluster/simulate/world/fleet-store.ts"
import { parseFleetOptions } from "../src/wire/options.ts"
import { isPosix } from "../../../test/helpers/portable.ts"
import { directory, login, server } from "../../../test/session/profiles.ts"

interface World {
  readonly as: AuthorizationServer
  readonly spool: string
  /** Replaces the store's address and the spool. */
  readonly cluster?: object
  readonly store: MemoryEngine
  /** Requests to the store that wait until it runs again. */
  readonly asked: (() => void)[]
  isStopped: boolean
}

/**
 * Starts the part of a process that belongs to the fleet. `kill` releases what the system releases
 * when a process dies.
 */
function started({ as, cluster, spool, store }: World): {
  readonly accounts: Accounts
  readonly kill: () => Promise<void>
  readonly events: string[]
  readonly accountsInLog: ReadonlySet<string>
} {
  const options = {
    cluster: cluster ?? { redis: "redis://127.0.0.1:1", spool },
    key: "env:NOT_READ",
    provider: { issuer: as.issuer, clientId: as.clientId },
  }
  const events: string[] = []
  const accountsInLog = new Set<string>()
  const log = {
    info: (event: string, fields: LogFields = {}) => {
      events.push(event)
      if (typeof fields["account"] === "string") accountsInLog.add(fields["account"])
    },
  }
  const fleet = new Fleet(parseFleetOptions(options, true), store.open(), [new Uint8Array(32)], log)
  const accounts = new OpenAccounts(fleet)
  // The sessions of a killed fleet would otherwise keep retrying during later tests.
  onTestFinished(() => accounts.close())
  return { accounts, kill: () => fleet.close(), events, accountsInLog }
}

/**
 * A fleet whose only process was killed while the server was answering its refresh of the account
 * `acme`.
 */
async function killed(more: Pick<World, "cluster"> = {}): Promise<World> {
  const asked: (() => void)[] = []
  const store = memoryEngine({
    carry: (leg, arrive) => (world.isStopped && leg === "request" ? asked.push(arrive) : arrive()),
  })
  const world: World = {
    as: await server(),
    spool: directory(),
    store,
    asked,
    isStopped: false,
    ...more,
  }
  const { accounts, kill } = started(world)
  const session = await accounts.open("acme")
  await login(world.as, session)
  world.as.knobs.delayAfterCommitMs = 300
  session.getToken({ mode: "force" }).catch(() => {})
  await vi.waitFor(() => expect(world.as.counters().posts).toBe(1))
  await kill()
  return world
}

test("an account can be opened while the process is still saving the response that a killed one left behind", async () => {
  const world = await killed()
  world.isStopped = true
  const { accounts } = started(world)
  await vi.waitFor(() => expect(world.asked).not.toEqual([]))

  const opening = accounts.open("acme")
  world.isStopped = false
  for (const arrive of world.asked) arrive()
  const session = await opening

  await vi.waitFor(async () => expect((await session.getToken()).generation).toBe(2))
  expect(world.as.counters()).toMatchObject({ posts: 1, tokensSentTwice: 0 })
})

test("the response that a killed process left behind is saved once the store can be reached, even if nobody asks for the account", async () => {
  const world = await killed()
  const { writes } = world.store
  world.store.reach(false)
  const { accounts, events } = started(world)
  await vi.waitFor(() => expect(events).toContain("the store is unreachable"))

  world.store.reach(true)

  await vi.waitFor(() => expect(world.store.writes).toBe(writes + 1))
  expect((await accounts.getToken("acme")).generation).toBe(2)
  expect(world.as.counters()).toMatchObject({ posts: 1, tokensSentTwice: 0 })
})

test.for(["still waits", "has ended"])(
  "a response is found after the default spool's name has changed, if its worker %s",
  async (worker) => {
    const redis = `redis://127.0.0.1:1/${worker.length}`
    const world = await killed({ cluster: { redis } })
    if (worker === "has ended") await new Promise((resolve) => setTimeout(resolve, 1_000))

    const { accounts } = started({ ...world, cluster: { redis: `${redis}?family=4` } })

    const session = await accounts.open("acme")
    await vi.waitFor(async () => expect((await session.getToken()).generation).toBe(2))
    expect((await session.getToken({ mode: "force" })).generation).toBe(3)
    expect(world.as.counters()).toMatchObject({ posts: 2, tokensSentTwice: 0 })
  },
)

test("the copy of a slot that came with a disk image doesn't count as the slot", async () => {
  const parent = directory()
  const open = (host: string): SpoolSlots => {
    const { identity } = fleetKeys([new Uint8Array(32)])
    const options = { hasSiblings: true, identity, log: null, handIn: () => Promise.resolve() }
    const slots = openSpoolSlots({ ...options, path: join(parent, host) })
    onTestFinished(() => slots.close())
    return slots
  }
  const builder = open("builder")
  const name = (await builder.take(null, null)).spool ?? ""
  builder.close()
  const claimed = { login: "acme", lock: 1, attempt: 1 }

  expect(open("copy").has(name, claimed)).toBe(false)
  expect(open("builder").has(name, claimed)).toBe(true)
})

test.runIf(isPosix)(
  "a spool that was opened to a group is protected again and its response is saved, and unreadable folders in it are skipped",
  async () => {
    const world = await killed()
    const [place = ""] = readdirSync(world.spool).map((name) => join(world.spool, name))
    const files = readdirSync(place).map((name) => join(place, name))
    chmodSync(place, 0o2770)
    for (const file of files) chmodSync(file, 0o660)
    mkdirSync(join(world.spool, "1"), { mode: 0o700 })
    writeFileSync(join(world.spool, "1/name"), "not a name", { mode: 0o600 })

    const { accounts, events } = started(world)

    await vi.waitFor(async () => expect((await accounts.getToken("acme")).generation).toBe(2))
    await vi.waitFor(() => expect(events).toContain("skipped a directory of the spool"))
    const open = [place, ...readdirSync(place).map((name) => join(place, name))]
    expect(open.filter((path) => (statSync(path).mode & 0o077) !== 0)).toEqual([])
  },
)

test(
  "workers that share a spool use the response of a killed one, even if all of them want a newer token at the same time",
  { tags: "full" },
  async () => {
    const as = await server()
    const world: World = {
      as,
      spool: directory(),
      store: memoryEngine(),
      asked: [],
      isStopped: false,
    }
    const first = started(world)
    const names = ["acme", "globex"]
    for (const name of names) await login(as, await first.accounts.open(name))
    expect([...first.accountsInLog]).toEqual(names)
    const others = [started(world), started(world), started(world)]
    for (const { accounts } of others) for (const name of names) await accounts.getToken(name)
    as.knobs.delayAfterCommitMs = 1_000
    const force = (accounts: Accounts, name: string): void => {
      void accounts
        .open(name)
        .then((session) => session.getToken({ mode: "force" }).catch(() => {}))
    }
    for (const name of names) force(first.accounts, name)
    await vi.waitFor(() => expect(as.counters().refreshes).toBe(names.length))

    for (const { accounts } of others) for (const name of names) force(accounts, name)
    await first.kill()

    for (const { accounts } of others) {
      for (const name of names) {
        const session = await accounts.open(name)
        await vi.waitFor(() => expect(session.status().generation).toBe(2))
      }
    }
    expect(as.counters()).toMatchObject({ posts: names.length, tokensSentTwice: 0 })
  },
)

test("a process that starts before its store never returns a token that has expired in the meantime", async () => {
  const as = await server({ accessTokenTtlSeconds: 1 })
  const store = memoryEngine()
  const world: World = { as, spool: directory(), store, asked: [], isStopped: false }
  const evening = started(world)
  await login(as, await evening.accounts.open("acme"))
  await evening.accounts.close()
  await new Promise((resolve) => setTimeout(resolve, 1_100))
  as.knobs.accessTokenTtlSeconds = 300
  store.reach(false)
  const morning = started(world)

  const asked = morning.accounts.getToken("acme", { timeoutMs: 60_000 })
  await vi.waitFor(() => expect(morning.events).toContain("the store is unreachable"))
  store.reach(true)

  const token = await asked
  expect(token.expiresAt).toBeGreaterThan(Date.now())
  expect(token.generation).toBe(2)
})
