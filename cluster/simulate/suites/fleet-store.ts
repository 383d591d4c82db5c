/**
 * What every implementation of the port `FleetStore` must do, whatever its store is. What a store
 * forgets in a failover, and what can be wrong with its settings, is tested beside each
 * implementation.
 */

import type { FleetStore, StoreRecord } from "../../../packages/fleet/src/stores/fleet-store.ts"
import type { TestRunner } from "./runner.ts"

/** An empty store under test. */
export interface EngineSubject {
  /** Opens the connection of another process. */
  open(): FleetStore
  /** Stops the store and starts it again with all its data. Resolves when it answers. */
  restart(): Promise<void>
  /**
   * Delivers the next request of a connection, but loses its response and breaks the connection.
   */
  loseAnswer(): void
  /** Waits until the condition is true. Resolves to false if that takes too long. */
  until(condition: () => boolean): Promise<boolean>
  /** Closes everything that is open, and deletes the store. */
  destroy(): Promise<void>
}

type Rule = (title: string, body: (subject: EngineSubject) => Promise<void>) => void

/** Names that have a special meaning for a shell, a query, a pattern or a path. */
const NAMES = [
  "a",
  "A",
  "a ",
  "a/b",
  "a:b",
  "../a",
  "*",
  "a%",
  "{a}",
  "a'; DROP TABLE a; --",
  '"a"\\',
  "a\r\nb",
  "\u00fc\u5b57\u{1f511}",
  "x".repeat(128),
]
const ONE = Uint8Array.of(1)
const TWO = Uint8Array.of(2)
const nothing = (): void => undefined

/** Registers the test suite. `make` must return an empty store each time. */
export function engineSuite(runner: TestRunner, make: () => Promise<EngineSubject>): void {
  const rule: Rule = (title, body) =>
    runner.test(title, async () => {
      const subject = await make()
      try {
        await body(subject)
      } finally {
        await subject.destroy()
      }
    })
  swapRules(runner, rule)
  valueRules(runner, rule)
  faultRules(runner, rule)
  watchRules(runner, rule)
  noticeRules(runner, rule)
  closingRules(runner, rule)
}

function swapRules({ expect }: TestRunner, rule: Rule): void {
  rule("a new record can be written, and another process can read it", async (subject) => {
    const [one, other] = [subject.open(), subject.open()]
    expect(await other.read("a")).toBe(null)

    const revision = await one.swap("a", null, ONE, false)

    expect(await other.read("a")).toEqual({ revision, bytes: ONE })
  })

  rule("a record is only replaced by a writer that names its current revision", async (subject) => {
    const [one, other] = [subject.open(), subject.open()]
    const first = await one.swap("a", null, ONE, false)
    const second = await other.swap("a", first, TWO, false)

    const refused = [null, first, `${second}0`, "", "0"].map((from) =>
      one.swap("a", from, ONE, true),
    )

    expect(await Promise.all(refused)).toEqual([null, null, null, null, null])
    expect(second === first).toBe(false)
    expect(await one.read("a")).toEqual({ revision: second, bytes: TWO })
  })

  rule("a writer that names a revision cannot replace a missing record", async (subject) => {
    const store = subject.open()
    const elsewhere = await store.swap("a", null, ONE, false)

    expect(await store.swap("b", elsewhere, TWO, false)).toBe(null)
    expect(await store.read("b")).toBe(null)
  })

  rule("if eight processes write at the same time, exactly one succeeds", async (subject) => {
    const engines = Array.from({ length: 8 }, () => subject.open())
    let from: string | null = null
    for (let round = 0; round < 5; round += 1) {
      const started: string | null = from
      const revisions: readonly (string | null)[] = await Promise.all(
        engines.map((store, at) => store.swap("a", started, Uint8Array.of(round, at), true)),
      )
      const winner = revisions.findIndex((revision) => revision !== null)
      from = revisions[winner] ?? null

      expect(revisions.filter((revision) => revision !== null)).toEqual([from])
      expect(await engines[0]?.read("a")).toEqual({
        revision: from,
        bytes: Uint8Array.of(round, winner),
      })
    }
  })
}

function valueRules({ expect }: TestRunner, rule: Rule): void {
  rule("bytes of any value and length are returned unchanged", async (subject) => {
    const store = subject.open()
    const values = [new Uint8Array(0), Uint8Array.from({ length: 65_536 }, (_, at) => at % 256)]

    for (const [at, bytes] of values.entries()) {
      await store.swap(`value ${at}`, null, bytes, true)
      expect((await store.read(`value ${at}`))?.bytes).toEqual(bytes)
    }
  })

  rule(
    "the store keeps a record although the caller changes the bytes afterwards",
    async (subject) => {
      const store = subject.open()
      const bytes = ONE.slice()

      const writing = store.swap("a", null, bytes, false)
      bytes.fill(9)
      await writing
      ;(await store.read("a"))?.bytes.fill(9)

      expect((await store.read("a"))?.bytes).toEqual(ONE)
    },
  )

  rule(
    "records with unusual names are kept apart, and notices contain the exact names",
    async (subject) => {
      const store = subject.open()
      const told: string[] = []
      store.watch((name) => told.push(name), nothing)
      await subject.until(subscribed(store, told))
      told.length = 0

      for (const [at, name] of NAMES.entries()) {
        const written = await store.swap(name, null, Uint8Array.of(at), true)
        expect([name, written === null]).toEqual([name, false])
      }

      for (const [at, name] of NAMES.entries()) {
        expect([name, (await store.read(name))?.bytes]).toEqual([name, Uint8Array.of(at)])
      }
      await subject.until(() => NAMES.every((name) => told.includes(name)))
      expect(told.filter((name) => name !== PROBE)).toEqual(NAMES)
    },
  )
}

function faultRules({ expect }: TestRunner, rule: Rule): void {
  rule(
    "a write whose answer was lost is never mistaken for another process's write",
    async (subject) => {
      const store = subject.open()
      const first = await store.swap("a", null, ONE, false)

      subject.loseAnswer()
      const told = await store.swap("a", first, TWO, false).catch(() => "unknown")

      const record = await subject.open().read("a")
      expect(record?.bytes).toEqual(TWO)
      expect([record?.revision, "unknown"].includes(told ?? "none")).toBe(true)
    },
  )

  rule(
    "a restarted store still has its records, and its clients connect again",
    async (subject) => {
      const store = subject.open()
      const revision = await store.swap("a", null, ONE, false)
      expect(await store.secure("a", revision ?? "")).toBe(true)

      await subject.restart()
      let found: unknown
      await subject.until(() => {
        if (found === undefined) void store.read("a").then((record) => (found = record), nothing)
        return found !== undefined
      })

      expect(found).toEqual({ revision, bytes: ONE })
      expect((await store.swap("a", revision, TWO, false)) === null).toBe(false)
    },
  )

  rule("all processes see the same identifier for the store's current run", async (subject) => {
    const runIds = await Promise.all([subject.open().runId(), subject.open().runId()])

    expect(runIds[0]).toBe(runIds[1] ?? null)
  })

  rule("only the newest write can be secured", async (subject) => {
    const store = subject.open()
    const first = (await store.swap("a", null, ONE, false)) ?? ""
    const second = (await store.swap("a", first, TWO, false)) ?? ""

    expect([
      await store.secure("a", first),
      await store.secure("a", second),
      await subject.open().secure("a", second),
      await store.secure("b", second),
    ]).toEqual([false, true, true, false])
  })
}

/** A test writes this record to find out whether a subscription has started. */
const PROBE = "probe"

/**
 * Returns a function that is true once the subscription has reported anything. Until then it
 * writes.
 */
function subscribed(writer: FleetStore, told: readonly string[]): () => boolean {
  let isWriting = false
  const write = async (): Promise<void> => {
    const from = (await writer.read(PROBE))?.revision ?? null
    await writer.swap(PROBE, from, ONE, true)
  }
  return () => {
    if (!isWriting && told.length === 0) {
      isWriting = true
      write().then(
        () => (isWriting = false),
        () => (isWriting = false),
      )
    }
    return told.length > 0 && !isWriting
  }
}

function watchRules({ expect }: TestRunner, rule: Rule): void {
  rule(
    "all processes are notified about a write, unless the writer asks for silence",
    async (subject) => {
      const [one, other] = [subject.open(), subject.open()]
      const [mine, theirs]: [string[], string[]] = [[], []]
      let sent: StoreRecord | null = null
      one.watch((name, record) => {
        mine.push(name)
        if (name === "b") sent = record
      }, nothing)
      other.watch((name) => theirs.push(name), nothing)
      await subject.until(subscribed(one, mine))
      await subject.until(subscribed(one, theirs))

      const silent = await one.swap("a", null, ONE, false)
      const revision = await one.swap("b", null, ONE, true)
      await one.swap("a", "no such revision", TWO, true)
      await other.swap("a", silent, TWO, true)

      await subject.until(() => mine.includes("a") && theirs.includes("a"))
      const told = [mine, theirs].map((names) => names.filter((name) => name !== PROBE))
      expect(told).toEqual([
        ["b", "a"],
        ["b", "a"],
      ])
      // Not every store sends the record with the notice.
      expect(sent ?? { revision, bytes: ONE }).toEqual({ revision, bytes: ONE })
    },
  )

  rule(
    "a subscription continues after the store's restart, and reports the interruption",
    async (subject) => {
      const [store, other] = [subject.open(), subject.open()]
      const told: string[] = []
      let interruptions = 0
      store.watch(
        (name) => told.push(name),
        () => (interruptions += 1),
      )
      await subject.until(subscribed(other, told))

      await subject.restart()
      expect(await subject.until(() => interruptions > 0)).toBe(true)
      told.length = 0

      expect(await subject.until(subscribed(other, told))).toBe(true)
    },
  )

  rule("an ended subscription gets no more notices, and the others still do", async (subject) => {
    const store = subject.open()
    const [ended, going]: [string[], string[]] = [[], []]
    const end = store.watch((name) => ended.push(name), nothing)
    store.watch((name) => going.push(name), nothing)
    await subject.until(subscribed(store, ended))
    await subject.until(subscribed(store, going))

    end()
    end()
    const before = ended.length
    await store.swap("a", null, ONE, true)

    expect(await subject.until(() => going.includes("a"))).toBe(true)
    expect(ended.length).toBe(before)
  })
}

function noticeRules({ expect }: TestRunner, rule: Rule): void {
  rule("a notice reaches all processes although nothing was written", async (subject) => {
    const [one, other] = [subject.open(), subject.open()]
    if (one.notify === undefined) return
    const told: string[] = []
    const records: (StoreRecord | null)[] = []
    other.watch((name, record) => {
      told.push(name)
      if (name === "a") records.push(record)
    }, nothing)
    await subject.until(subscribed(one, told))

    await one.notify("a")

    expect(await subject.until(() => told.includes("a"))).toBe(true)
    expect(records).toEqual([null])
    expect(await one.read("a")).toBe(null)
    expect((await one.swap("a", null, ONE, false)) === null).toBe(false)
  })
}

function closingRules({ expect }: TestRunner, rule: Rule): void {
  rule("a closed engine refuses all calls, and closing it again has no effect", async (subject) => {
    const [store, other] = [subject.open(), subject.open()]
    const told: string[] = []
    store.watch((name) => told.push(name), nothing)
    await subject.until(subscribed(store, told))

    await store.close()
    await store.close()
    const before = told.length
    await other.swap("a", null, ONE, true)

    const codes = [
      store.read("a"),
      store.swap("a", null, ONE, true),
      store.secure("a", "1"),
      store.runId(),
    ].map((call) => call.then(() => "none", codeOf))
    expect(await Promise.all(codes)).toEqual(["CLOSED", "CLOSED", "CLOSED", "CLOSED"])
    expect(told.length).toBe(before)
  })

  rule("an engine that was never used can be closed", async (subject) => {
    expect(await subject.open().close()).toBe(undefined)
  })
}

function codeOf(error: unknown): string {
  return error instanceof Error && "code" in error ? String(error.code) : "none"
}
