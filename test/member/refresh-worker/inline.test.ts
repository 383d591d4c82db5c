import { createHash } from "node:crypto"

import { agedByJumps } from "../../../src/member/refresh-worker/send-request.ts"
import { expect, onTestFinished, test, vi } from "vitest"

import type { Exchange } from "../../../src/core/oauth/types.ts"
import { InlineRefreshWorker } from "../../../src/member/refresh-worker/inline.ts"
import { identityFrom } from "../../../src/io/crypto/identity.ts"
import { nodeCrypto } from "../../../src/io/crypto/node-crypto.ts"
import type { RefreshWorker } from "../../../src/core/ports/refresh-worker.ts"
import type { MachineLock } from "../../../src/core/ports/machine-lock.ts"
import type { PreopenConnection, SendExchange } from "../../../src/core/ports/token-endpoint.ts"
import { memberClock, virtualScheduler } from "../../../cluster/simulate/world/clock.ts"
import { type MemoryDisk, memoryDisk } from "../../../cluster/simulate/world/storage.ts"

const KEY = { epoch: 1, generation: 3, parent: "p", lock: 9, attempt: 1 }
const REQUEST = { url: "https://as.example", headers: [], body: "secret" }
const identity = identityFrom(createHash("sha512").update("courier").digest())
const scheduler = virtualScheduler()
const clock = memberClock(scheduler)

const ANSWER: Exchange = {
  startedAtMs: 1,
  finishedAtMs: 2,
  connected: true,
  bodySent: true,
  response: { status: 200, headers: [], body: Uint8Array.of(1), complete: true },
  failure: null,
}

function freeLock(): MachineLock {
  let held = false
  return {
    tryAcquire: () => !held && (held = true),
    release: () => void (held = false),
    close: () => {},
  }
}

function worker(
  send: SendExchange,
  disk: MemoryDisk = memoryDisk(),
  dial: PreopenConnection = () => ({ close: () => {} }),
): RefreshWorker {
  const journal = disk.openJournal()
  return new InlineRefreshWorker({
    journal,
    lock: freeLock(),
    send,
    dial,
    crypto: nodeCrypto,
    identity,
    clock,
  })
}

const answers: SendExchange = async (_, { claim }) =>
  claim() ? ANSWER : { ...ANSWER, response: null, failure: { phase: "claim", code: "REFUSED" } }

test("the refresh worker stores a response before it reports it, and the next run can read it", async () => {
  const disk = memoryDisk()

  expect(await worker(answers, disk).send(KEY, REQUEST)).toEqual({
    type: "answered",
    exchange: ANSWER,
  })

  expect(worker(answers, disk).kept()).toEqual([{ key: KEY, exchange: ANSWER }])
})

test("a response that the refresh worker stores is encrypted", async () => {
  const disk = memoryDisk()
  const body = Buffer.from('{"refresh_token":"canary"}')
  const exchange = { ...ANSWER, response: { ...ANSWER.response, body } } as Exchange
  await worker(async (_, { claim }) => (claim(), exchange), disk).send(KEY, REQUEST)

  const rows = JSON.stringify([...disk.image().attempts.values()], (_, value: unknown) =>
    value instanceof Uint8Array ? Buffer.from(value).toString("latin1") : value,
  )

  expect(rows).not.toContain("canary")
})

test("the refresh worker sends the same attempt only once", async () => {
  const one = worker(answers)
  await one.send(KEY, REQUEST)

  expect(await one.send(KEY, REQUEST)).toMatchObject({ type: "unsent" })
})

test("a voided attempt is never sent, however late its refresh worker wakes", async () => {
  const disk = memoryDisk()
  worker(answers, disk).intend(KEY.parent, "run.1")

  expect(worker(answers, disk).judge(KEY, "run.1")).toEqual({
    type: "judged",
    record: { type: "none" },
  })

  expect(await worker(answers, disk).send(KEY, REQUEST)).toMatchObject({ type: "unsent" })
})

test("an attempt that a restored disk does not know counts as sent, and is not sent again", async () => {
  const disk = memoryDisk()
  const backup = disk.image()
  const one = worker(answers, disk)
  one.intend(KEY.parent, "run.1")
  await one.send(KEY, REQUEST)
  disk.restore(backup)
  const restored = worker(answers, disk)

  expect(restored.judge(KEY, "run.1")).toEqual({ type: "judged", record: { type: "sending" } })
  expect(await restored.send(KEY, REQUEST)).toMatchObject({ type: "unsent" })
})

test("a token counts as sent once per claim, and the count is unknown while a refresh worker works", async () => {
  let arrive: (exchange: Exchange) => void = () => {}
  const one = worker((_, { claim }) => {
    claim()
    return new Promise((resolve) => (arrive = resolve))
  })
  expect(one.sends(KEY)).toBe(0)

  const carried = one.send(KEY, REQUEST)

  expect(one.sends(KEY)).toBeNull()
  arrive(ANSWER)
  await carried
  expect(one.sends(KEY)).toBe(1)
})

test("an attempt is not judged while its response may still come", async () => {
  let arrive: (exchange: Exchange) => void = () => {}
  const one = worker((_, { claim }) => {
    claim()
    return new Promise((resolve) => (arrive = resolve))
  })

  const carried = one.send(KEY, REQUEST)

  expect(one.judge(KEY, "run.1")).toEqual({ type: "busy" })
  arrive(ANSWER)
  expect(await carried).toMatchObject({ type: "answered" })
  expect(one.judge(KEY, "run.1")).toMatchObject({ type: "judged", record: { type: "answered" } })
})

test.each(["sleep", "pause"] as const)(
  "a refresh worker does not send after a %s while it connected",
  async (stop) => {
    const one = worker(async (request, options) => {
      clock[stop]()
      scheduler.runFor(16_000)
      clock.wake()
      return answers(request, options)
    })

    expect(await one.send(KEY, REQUEST)).toMatchObject({ type: "unsent" })
  },
)

test("a refresh worker sends although the wall clock was set back while it connected", async () => {
  const one = worker(async (request, options) => {
    clock.jumpWall(-4 * 3_600_000)
    return answers(request, options)
  })

  expect(await one.send(KEY, REQUEST)).toMatchObject({ type: "answered" })
})

test.each([
  ["a pause since it was given", 60_000, 60_000, 60_000],
  ["an earlier pause", 0, 60_000, 0],
  ["a primary process with a wall clock of its own", 60_000, 0, 0],
  ["a wall clock that was set back", -60_000, 60_000, 0],
])("the age of an order after %s", (_, byWallMs, jumpedMs, ageMs) => {
  const [atMs, atWallMs] = [clock.uptimeMs(), clock.wallMs() - byWallMs]

  const aged = agedByJumps({ key: KEY, request: REQUEST, atMs, atWallMs }, clock, jumpedMs)

  expect(atMs - aged.atMs).toBeCloseTo(ageMs, -1)
})

test("a pair is returned although the refresh worker's record of it could not be written", async () => {
  const disk = memoryDisk()
  const one = worker(answers, disk)
  disk.plan(2, { type: "io-error", written: false })

  expect(await one.send(KEY, REQUEST)).toEqual({ type: "answered", exchange: ANSWER })
  // Every request begins with this question, so none follows.
  expect(() => one.sends(KEY)).toThrow("input/output error")
})

test("the refresh worker is busy until a locked journal has taken its response", async () => {
  const disk = memoryDisk()
  const one = worker(answers, disk)
  for (const nth of [2, 3]) disk.plan(nth, { type: "locked" })
  await one.send(KEY, REQUEST)

  expect([one.sends(KEY), one.sends(KEY)]).toEqual([null, 1])
  expect(one.kept()).toEqual([{ key: KEY, exchange: ANSWER }])
})

test("the refresh worker records a waiting response before it closes", async () => {
  const disk = memoryDisk()
  const one = worker(answers, disk)
  disk.plan(2, { type: "locked" })
  await one.send(KEY, REQUEST)

  one.close()

  expect(worker(answers, disk).kept()).toEqual([{ key: KEY, exchange: ANSWER }])
})

test("the refresh worker decrypts only the responses that are wanted", async () => {
  const disk = memoryDisk()
  const other = { ...KEY, parent: "other" }
  await worker(answers, disk).send(KEY, REQUEST)
  await worker(answers, disk).send(other, REQUEST)
  const opened = vi.spyOn(identity, "open")
  onTestFinished(() => opened.mockRestore())

  const kept = worker(answers, disk).kept(({ parent }) => parent === "other")

  expect(kept).toEqual([{ key: other, exchange: ANSWER }])
  expect(opened).toHaveBeenCalledTimes(1)
})

test("the refresh worker ignores a record that another identity encrypted, and still counts it as sent", async () => {
  const disk = memoryDisk()
  const journal = disk.openJournal()
  journal.claim(KEY)
  journal.answer(KEY, Uint8Array.of(1, 2, 3))

  expect(worker(answers, disk).kept()).toEqual([])
  expect(worker(answers, disk).latest(KEY)).toBe(1)
})

test("a connection made ahead serves only the newest request, and closes with the refresh worker", async () => {
  const closed: string[] = []
  const used: unknown[] = []
  const dial: PreopenConnection = (url) => ({ close: () => void closed.push(url) })
  const send: SendExchange = (request, options) => {
    used.push(options.ahead)
    return answers(request, options)
  }
  const one = worker(send, memoryDisk(), dial)
  one.dial("first")
  one.dial("second")
  expect(closed).toEqual(["first"])

  await one.send(KEY, REQUEST)
  await one.send({ ...KEY, attempt: KEY.attempt + 1 }, REQUEST)
  expect(used).toEqual([expect.anything(), undefined])

  one.dial("third")
  one.close()
  expect(closed).toEqual(["first", "third"])
})
