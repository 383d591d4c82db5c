import { describe, expect, test } from "vitest"
import type { Exchange } from "../../../src/core/oauth/types.ts"
import { ServerClock } from "../../../src/member/time/server-clock.ts"
import { memberClock, virtualScheduler } from "../../../cluster/simulate/world/clock.ts"
import { memoryDisk } from "../../../cluster/simulate/world/storage.ts"

const START = 1_800_000_000_000
const MINUTE = 60_000
const HOUR = 60 * MINUTE

/**
 * Makes a machine whose wall clock is `skewMs` ahead of the server's. The server's clock starts at
 * START.
 */
function machine(skewMs: number, drift = 0) {
  const scheduler = virtualScheduler()
  scheduler.runFor(10_000)
  const disk = memoryDisk()
  const boot = (bootedAtMs: number) => {
    const clock = memberClock(scheduler, { wallOffsetMs: START + skewMs, bootedAtMs, drift })
    const open = (): ServerClock => new ServerClock(clock, disk.openStorage())
    return { clock, open }
  }
  const wrongBy = (server: ServerClock): number => server.nowMs() - START - scheduler.nowMs
  return { scheduler, disk, boot, wrongBy, ...boot(0) }
}

/**
 * Returns a response that the server sent at `serverMs`, as a machine records it whose wall clock
 * shows `wallMs`.
 */
function answer(serverMs: number, wallMs: number, tripMs = 100): Exchange {
  return {
    startedAtMs: wallMs - tripMs,
    finishedAtMs: wallMs,
    connected: true,
    bodySent: true,
    response: {
      status: 200,
      headers: [["date", new Date(serverMs).toUTCString()]],
      body: new Uint8Array(),
      complete: true,
    },
    failure: null,
  }
}

test.each([4 * HOUR, -4 * HOUR])(
  "the server's time does not change when the wall clock jumps by %s ms",
  (jump) => {
    const { clock, open, scheduler, wrongBy } = machine(0)
    const server = open()

    clock.jumpWall(jump)
    scheduler.runFor(5_000)

    expect(wrongBy(server)).toBe(0)
  },
)

test("the server's time continues while the machine sleeps", () => {
  const { clock, open, scheduler, wrongBy } = machine(0)
  const server = open()

  clock.sleep()
  scheduler.runFor(9 * HOUR)
  clock.wake()

  expect(wrongBy(server)).toBe(0)
})

test("the server's Date corrects a clock that is an hour fast, and small differences are ignored", () => {
  const { clock, open, scheduler, wrongBy } = machine(HOUR)
  const server = open()
  expect(wrongBy(server)).toBe(HOUR)

  server.learn(answer(START + scheduler.nowMs, clock.wallMs()), server.read())

  expect(Math.abs(wrongBy(server))).toBeLessThanOrEqual(600)
  expect(server.learnt).toBe(true)
  const before = wrongBy(server)
  server.learn(answer(START + scheduler.nowMs + 400, clock.wallMs()), server.read())
  expect(wrongBy(server)).toBe(before)
})

test.each([4 * HOUR, -4 * HOUR])(
  "the server's time is not taken from an exchange during which the wall clock jumped by %s ms",
  (jump) => {
    const { clock, open, scheduler, wrongBy } = machine(0)
    const server = open()
    const startedAt = server.read()
    const startedAtMs = clock.wallMs()
    scheduler.runFor(100)
    clock.jumpWall(jump)

    const recorded = answer(START + scheduler.nowMs, clock.wallMs())
    server.learn({ ...recorded, startedAtMs }, startedAt)
    // If the clock is set between the refresh worker's end and the report about it, the refresh
    // worker's record doesn't show that.
    server.learn(recorded, startedAt)

    expect(wrongBy(server)).toBe(0)
    expect(server.learnt).toBe(false)
  },
)

test.each([4 * HOUR, -4 * HOUR])(
  "the server's time is not taken from a refresh worker whose wall clock differs by %s ms",
  (off) => {
    const { clock, open, scheduler, wrongBy } = machine(0)
    const server = open()
    const startedAt = server.read()
    scheduler.runFor(100)

    server.learn(answer(START + scheduler.nowMs, clock.wallMs() + off), startedAt)

    expect(wrongBy(server)).toBe(0)
    expect(server.learnt).toBe(false)
  },
)

test("the server's time is not taken from an exchange that lasted half a minute", () => {
  const { clock, open, scheduler } = machine(HOUR)
  const server = open()
  const startedAt = server.read()
  scheduler.runFor(30_000)

  server.learn(answer(START + scheduler.nowMs, clock.wallMs(), 30_000), startedAt)

  expect(server.learnt).toBe(false)
})

test("a restarted process keeps the server's time, also when the wall clock jumped meanwhile", () => {
  const { clock, open, scheduler, wrongBy } = machine(HOUR)
  const first = open()
  first.learn(answer(START + scheduler.nowMs, clock.wallMs()), first.read())
  first.save()

  clock.jumpWall(-4 * HOUR)
  scheduler.runFor(60_000)
  const second = open()

  expect(Math.abs(wrongBy(second))).toBeLessThanOrEqual(600)
  expect(second.learnt).toBe(true)
})

test("after a reboot the server's time follows the wall clock with the previous correction, until there is a better source", () => {
  const { clock, open, boot, scheduler, wrongBy } = machine(HOUR)
  const first = open()
  first.learn(answer(START + scheduler.nowMs, clock.wallMs()), first.read())
  first.save()

  scheduler.runFor(8 * HOUR)
  const second = boot(scheduler.nowMs - 30_000).open()

  expect(Math.abs(wrongBy(second))).toBeLessThanOrEqual(600)
  expect(second.learnt).toBe(false)
  expect(second.acceptPeerTime(START + scheduler.nowMs + 20_000)).toBe(true)
  expect(wrongBy(second)).toBe(20_000)
})

test("a peer's time is ignored for a day after the server's own was learnt, and accepted later", () => {
  const { clock, open, scheduler, wrongBy } = machine(0, 0.0001)
  const server = open()
  server.learn(answer(START + scheduler.nowMs, clock.wallMs()), server.read())

  scheduler.runFor(23 * HOUR)
  expect(server.acceptPeerTime(START + scheduler.nowMs)).toBe(false)
  scheduler.runFor(2 * HOUR)
  expect(Math.abs(wrongBy(server))).toBeGreaterThan(5_000)
  expect(server.acceptPeerTime(START + scheduler.nowMs)).toBe(true)
  expect(wrongBy(server)).toBe(0)
})

test("a peer's time that agrees changes nothing", () => {
  const { open, scheduler, wrongBy } = machine(0)
  const server = open()

  expect(server.acceptPeerTime(START + scheduler.nowMs - 1_500)).toBe(false)
  expect(wrongBy(server)).toBe(0)
})

test("the server's time is written to the disk only when it changed", () => {
  const { clock, disk, open, scheduler } = machine(HOUR)
  const server = open()
  const writes = (): number => disk.operations()

  server.save()
  const first = writes()
  scheduler.runFor(HOUR)
  server.save()
  expect(writes()).toBe(first)

  server.learn(answer(START + scheduler.nowMs, clock.wallMs()), server.read())
  server.save()
  server.save()
  expect(writes()).toBe(first + 1)
  clock.jumpWall(5_000)
  server.save()
  expect(writes()).toBe(first + 2)
})

test("a wall-clock time is converted to the server's time as long as the wall clock was not set since", () => {
  const { clock, boot, open, scheduler } = machine(HOUR)
  const server = open()
  const recorded = clock.wallMs()
  expect(server.fromWall(recorded)).toBe(null)
  server.save()
  scheduler.runFor(1_000)
  expect(server.fromWall(recorded)).toBe(server.nowMs() - 1_000)
  expect(open().fromWall(recorded)).toBe(server.nowMs() - 1_000)

  expect(boot(5_000).open().fromWall(recorded)).toBe(null)
  clock.jumpWall(-4 * HOUR)
  expect(server.fromWall(recorded)).toBe(null)
  expect(open().fromWall(recorded)).toBe(null)
})

// Found by the simulator, seed 13292. A request counted as sent two minutes later than it was, and
// its window as still open.
test.each([4 * HOUR, -4 * HOUR])(
  "a wall-clock time from while the clock was set by %s ms is rejected once the clock is set back",
  (jump) => {
    const { clock, open, scheduler } = machine(0)
    open().save()
    clock.jumpWall(jump)
    const recorded = clock.wallMs()
    scheduler.runFor(1_000)
    clock.jumpWall(-jump)
    open().save()
    scheduler.runFor(1_000)

    const later = open()
    expect(later.fromWall(recorded)).toBe(null)
    expect(later.fromWall(clock.wallMs() - 500)).toBe(later.nowMs() - 500)
  },
)

test("the server's time is learnt from an earlier run's record unless the wall clock was set since", () => {
  const learnt = [0, 4 * HOUR].map((jump) => {
    const { clock, open, scheduler } = machine(HOUR)
    open().save()
    const recorded = answer(START + scheduler.nowMs, clock.wallMs())
    scheduler.runFor(60_000)
    clock.jumpWall(jump)
    const second = open()
    second.learn(recorded, null)
    return second.learnt
  })

  expect(learnt).toEqual([true, false])
})

// Found by the simulator, seed 20. The next process dated its doubts by the old clock, and sent
// again at once.
test.each(["learnt", "told"])(
  "a restarted process knows the server's time that was %s before",
  (how) => {
    const { clock, open, scheduler, wrongBy } = machine(HOUR)
    const first = open()
    first.save()
    const serverMs = START + scheduler.nowMs
    if (how === "learnt") first.learn(answer(serverMs, clock.wallMs()), first.read())
    else first.acceptPeerTime(serverMs)

    expect(Math.abs(wrongBy(open()))).toBeLessThanOrEqual(600)
    expect(open().knownSinceMs).toBe(first.knownSinceMs)
  },
)

test("the server's time counts as known since its last correction, and not at all while it is a guess", () => {
  const { boot, open, scheduler } = machine(0)
  const first = open()
  expect(first.knownSinceMs).toBe(-Infinity)
  first.acceptPeerTime(first.nowMs() + 1_000)
  expect(first.knownSinceMs).toBe(-Infinity)
  first.acceptPeerTime(first.nowMs() + HOUR)
  expect(first.knownSinceMs).toBe(first.nowMs())
  scheduler.runFor(60_000)
  expect(open().knownSinceMs).toBe(first.nowMs() - 60_000)

  const again = boot(scheduler.nowMs - 5_000).open()
  expect(again.knownSinceMs).toBe(Infinity)
  // The log still has a time that the machine's last run had measured differently.
  again.acceptPeerTime(again.nowMs())
  expect(again.knownSinceMs).toBe(first.nowMs() - 60_000)
})

describe("a system that names no boot", () => {
  const nameless = ({ clock, disk }: ReturnType<typeof machine>): ServerClock =>
    new ServerClock({ ...clock, bootId: () => null }, disk.openStorage())

  test("was not restarted where its clocks stand to each other as before", () => {
    const here = machine(HOUR)
    const first = nameless(here)
    first.learn(answer(START + here.scheduler.nowMs, here.clock.wallMs()), first.read())
    here.scheduler.runFor(HOUR)

    const second = nameless(here)
    expect(second.knownSinceMs).toBe(first.knownSinceMs)
    expect(second.learnt).toBe(true)
  })

  test("was restarted, as far as can be known, where its uptime began again or its wall clock was set", () => {
    const here = machine(0)
    nameless(here).save()
    here.scheduler.runFor(HOUR)

    const { clock } = here.boot(here.scheduler.nowMs - 5_000)
    expect(nameless({ ...here, clock }).sure).toBe(false)
    here.clock.jumpWall(MINUTE)
    expect(nameless(here).sure).toBe(false)
  })
})

test("all runs after a restart guess the same time, and know since when", () => {
  const { boot, open, scheduler } = machine(0)
  open().save()
  expect(open().guessedSinceMs).toBeNull()

  const again = boot(scheduler.nowMs - 5_000)
  const first = again.open()
  const sinceMs = first.nowMs()
  first.save()
  scheduler.runFor(MINUTE)

  const second = again.open()
  expect(second.guessedSinceMs).toBe(sinceMs)
  expect(second.knownSinceMs).toBe(Infinity)
  second.acceptPeerTime(second.nowMs())
  expect(second.guessedSinceMs).toBeNull()
})

test.each(["", "{}", "null", '{"source":"guess","boot":null,"baseMs":1,"wallBaseMs":1}', "\u0000"])(
  "a stored clock that cannot be read (%j) is ignored",
  (text) => {
    const { disk, open, wrongBy } = machine(0)
    disk.openStorage().writeBlob("clock", Buffer.from(text, "utf8"))

    expect(wrongBy(open())).toBe(0)
  },
)

test("a time beyond the range of a log entry is not taken from a peer, and dropped if it was stored", () => {
  const { clock, disk, open, wrongBy } = machine(0)
  const server = open()

  expect(server.acceptPeerTime(Number.MAX_SAFE_INTEGER)).toBe(false)
  expect(wrongBy(server)).toBe(0)

  server.save()
  const kept = JSON.parse(Buffer.from(disk.openStorage().readBlob("clock") ?? []).toString("utf8"))
  const baseMs = Number.MAX_SAFE_INTEGER - clock.uptimeMs()
  const text = JSON.stringify({ ...kept, source: "peer", baseMs, movedAtMs: baseMs })
  disk.openStorage().writeBlob("clock", Buffer.from(text, "utf8"))
  expect(wrongBy(open())).toBe(0)
})

test("a clock that was guessed after a reboot stays a guess in every later process until the next reboot", () => {
  const { boot, open, scheduler } = machine(0)
  const first = open()
  first.save()
  const again = boot(scheduler.nowMs)
  const guessing = again.open()
  guessing.save()

  const later = again.open()
  const before = [first.sure, guessing.sure, later.sure]
  later.acceptPeerTime(later.nowMs() + HOUR)
  later.save()

  expect(before).toEqual([true, false, false])
  expect(again.open().sure).toBe(true)
})

test("a clock that is set right after a reboot shows the end of a token that was dated four hours ahead", () => {
  const { boot, open, scheduler } = machine(0)
  // The time of the others is four hours ahead, and so are the dates of their token.
  open().acceptPeerTime(START + scheduler.nowMs + 4 * HOUR)
  const issuedAtMs = START + scheduler.nowMs + 4 * HOUR
  scheduler.runFor(3 * HOUR)

  const { clock, open: openAgain } = boot(scheduler.nowMs)
  clock.jumpWall(-6 * HOUR)
  const server = openAgain()
  server.issuedBy(issuedAtMs, false)
  clock.jumpWall(6 * HOUR)

  expect(server.nowMs() - issuedAtMs).toBeGreaterThan(2 * HOUR)
})

test("the server's time refutes a guessed time at which a pair was seen before a reboot", () => {
  const { boot, clock: firstClock, open, scheduler } = machine(0)
  const first = open()
  first.learn(answer(START + scheduler.nowMs, firstClock.wallMs()), first.read())
  scheduler.runFor(MINUTE)
  const issuedAtMs = START + 2 * HOUR
  boot(scheduler.nowMs).open().issuedBy(issuedAtMs, false)
  scheduler.runFor(MINUTE)
  const { clock, open: openAgain } = boot(scheduler.nowMs)
  const server = openAgain()
  expect(server.issuedBy(issuedAtMs, false)).toBe(issuedAtMs)

  server.learn(answer(START + scheduler.nowMs, clock.wallMs()), server.read())

  const seenAtMs = server.nowMs()
  expect(server.issuedBy(issuedAtMs, false)).toBe(seenAtMs)
  scheduler.runFor(MINUTE)
  expect(openAgain().issuedBy(issuedAtMs, false)).toBe(seenAtMs)
})

test("a peer's later time shortens a token's life until the server refutes it, and then no more", () => {
  const { clock, open, scheduler } = machine(0)
  const server = open()
  const learn = (): void =>
    server.learn(answer(START + scheduler.nowMs, clock.wallMs()), server.read())
  const hear = (): boolean => server.acceptPeerTime(START + scheduler.nowMs + HOUR)
  learn()
  const issuedAtMs = server.nowMs() - MINUTE

  expect(hear()).toBe(true)
  expect(server.issuedBy(issuedAtMs, true)).toBe(issuedAtMs - HOUR)
  learn()

  expect(hear()).toBe(false)
  expect(server.issuedBy(issuedAtMs, true)).toBe(issuedAtMs)
})

test("small jumps of the wall clock add up, also between processes", () => {
  const { clock, open } = machine(0)
  open().save()

  const disputedMs = [1, 2, 3].map(() => {
    clock.jumpWall(4_000)
    open().save()
    return open().disputedMs
  })

  expect(disputedMs).toEqual([0, 0, 12_000])
})

describe("after the server has told the time", () => {
  function told(skewMs: number) {
    const { clock, open, scheduler } = machine(skewMs)
    const server = open()
    server.learn(answer(START + scheduler.nowMs, clock.wallMs()), server.read())
    return { clock, open, server }
  }

  test.each([
    ["a clock that swings doesn't add up", 0, Array(20).fill([-3_000, 3_000]).flat(), 0],
    ["a backward jump takes back a forward one", 0, [8 * HOUR, -8 * HOUR], 0],
    ["a pause counts on a clock that was behind", -8 * HOUR, [2 * HOUR], 2 * HOUR],
    ["a pause counts if it is as long as the clock was behind", -HOUR, [HOUR], HOUR],
    ["a pause counts on a clock that was set back", 0, [-8 * HOUR, 2 * HOUR], 2 * HOUR],
  ])("%s, also between processes", (_, skewMs, jumps: number[], disputedMs) => {
    const { clock, open } = told(skewMs)

    for (const jumpMs of jumps) {
      clock.jumpWall(jumpMs)
      open().save()
    }

    expect(open().disputedMs).toBe(disputedMs)
  })

  test.each([
    ["a few seconds behind settles a disagreement", -5_000, 0],
    ["an hour behind is ignored", -HOUR, MINUTE],
  ])("a `Date` without a pair that is %s", (_, byMs, disputedMs) => {
    const { clock, server } = told(0)
    const nowMs = server.nowMs()
    clock.jumpWall(MINUTE)

    server.learnUnlessBehind(answer(nowMs + byMs, clock.wallMs()), server.read())

    expect(nowMs - server.nowMs()).toBeLessThan(10_000)
    expect(server.disputedMs).toBe(disputedMs)
  })

  test("a backward jump doesn't take back a peer's later time", () => {
    const { clock, server } = told(0)
    server.acceptPeerTime(server.nowMs() + HOUR)

    clock.jumpWall(-8 * HOUR)

    expect(server.disputedMs).toBe(HOUR)
  })
})
