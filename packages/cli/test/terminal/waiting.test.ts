// The tests of what a command tells a user who is waiting for it.

import { afterEach, beforeEach, expect, test, vi } from "vitest"

import { closeAfterPendingRefresh, printWaitReasons } from "../../src/terminal/waiting.ts"
import { STORAGE_WITNESS_KEY } from "../../../../src/core/refresh/state/member-id.ts"
import type { ClusterStatus } from "../../../../src/session/contracts/types.ts"

const member = (name: string, more: object = {}) => ({ id: name, name, connected: true, ...more })
const DESK = member("desk", { self: true })
const APART = [DESK, member("laptop", { connected: false })]
const WELL = {
  stage: "refreshing",
  cause: null,
  quorum: true,
  holder: null,
  members: [DESK, member("laptop")],
}

/** What the command has said `ms` after it began to wait. */
function toldAfter(ms: number, status: object, json = false): readonly string[] {
  const notes: string[] = []
  const output = { json, note: (text: string) => void notes.push(text) }
  const stop = printWaitReasons(output, () => ({ ...WELL, ...status }) as unknown as ClusterStatus)
  vi.advanceTimersByTime(ms)
  stop()
  return notes
}

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

test.each([
  [
    "devices that do not answer",
    { quorum: false, members: [DESK, member("laptop", { connected: false }), member("tower")] },
    'trying to reach "laptop"',
  ],
  [
    "another device's refresh",
    { holder: "laptop" },
    'waiting for "laptop", which is refreshing the token',
  ],
  [
    "a refresh that it knows of only through the storage",
    { holder: "laptop", members: APART },
    'waiting for "laptop", which is refreshing the token',
  ],
  [
    "such a refresh that takes too long",
    { cause: "holder_away", holder: "laptop", suspects: ["laptop"], members: APART },
    `waiting for "laptop", which hasn't finished its refresh. It may be asleep or offline`,
  ],
  [
    "a device that has taken over, and holds no lock",
    { cause: "holder_away", suspects: ["laptop"], members: APART },
    `waiting for "laptop", which hasn't finished its refresh. It may be asleep or offline`,
  ],
  [
    "a resend after a lost response or a 502",
    { cause: "in_doubt", holder: "desk", inDoubtSince: 1 },
    "waiting, because it is unknown whether the last refresh succeeded",
  ],
  [
    "a resend after a 503",
    { cause: "http_503", holder: "desk", inDoubtSince: 1 },
    "waiting, because it is unknown whether the last refresh succeeded",
  ],
  [
    "a host that does not answer",
    { cause: "host_silent" },
    "waiting for the program that runs this login here, which isn't responding",
  ],
  [
    "a store that cannot be reached",
    { cause: "store_unreachable" },
    "waiting for the login's store, which cannot be reached",
  ],
])("a command that waits for %s says so once, after a second", (_, status, text) => {
  expect(toldAfter(900, status)).toEqual([])
  expect(toldAfter(60_000, status)).toEqual([text])
})

test.each(["ok", "pending"])("a storage witness that is %s gets time to respond", (state) => {
  const storage = member("storage", { id: `${STORAGE_WITNESS_KEY}.1`, connected: false })
  const members = [DESK, member("laptop", { connected: false }), storage]
  const status = { quorum: false, members, storageWitness: state }
  expect(toldAfter(9_000, status)).toEqual([])
  expect(toldAfter(60_000, status)).toEqual(['trying to reach "laptop" or the storage witness'])
  expect(toldAfter(60_000, { ...status, members: [DESK, storage] })).toEqual([
    "trying to reach the storage witness",
  ])
  expect(toldAfter(2_000, { ...status, storageWitness: "denied" })).toHaveLength(1)
})

test("a command that opens several sessions mentions each reason once", () => {
  const notes: string[] = []
  const output = { json: false, note: (text: string) => void notes.push(text) }
  const status = { ...WELL, holder: "laptop" } as unknown as ClusterStatus
  for (let opened = 0; opened < 3; opened += 1) {
    const stop = printWaitReasons(output, () => status)
    vi.advanceTimersByTime(5_000)
    stop()
  }

  expect(notes).toHaveLength(1)
})

test("a command does not mention an ordinary refresh, and with --json it reports no waiting at all", () => {
  expect(toldAfter(2_500, { holder: "desk" })).toEqual([])
  expect(toldAfter(60_000, { quorum: false }, true)).toEqual([])
  // After a recovery the lost device counts as the holder until the user has logged in.
  expect(toldAfter(60_000, { cause: "login_awaited", holder: "laptop" })).toEqual([])
})

test("a command that waits for the authorization server says so after three seconds", () => {
  expect(toldAfter(5_000, { holder: "desk" })).toEqual([
    "waiting for the authorization server's response",
  ])
})

test("a command that ends during its refresh says that it waits, and gives up if no response can come", async () => {
  const notes: string[] = []
  const session = {
    status: () => ({ ...WELL, holder: "desk" }) as unknown as ClusterStatus,
    close: () => new Promise<void>(() => {}),
  }

  const ended = closeAfterPendingRefresh(session, {
    json: false,
    note: (text) => void notes.push(text),
  })
  vi.advanceTimersByTime(1_000)
  expect(notes).toEqual(["waiting for the server's response to a refresh"])
  vi.advanceTimersByTime(130_000)

  await ended
})

test("a command whose session can't be closed ends after ten seconds, if it waits for no response", async () => {
  const session = {
    status: () => WELL as unknown as ClusterStatus,
    close: () => new Promise<void>(() => {}),
  }

  const ended = closeAfterPendingRefresh(session, { json: false, note: () => {} })
  vi.advanceTimersByTime(10_000)

  await expect(ended).resolves.toBeUndefined()
})

test("a restored device doesn't claim to wait for the server, because it has sent nothing", () => {
  expect(toldAfter(60_000, { cause: "restored", holder: "desk" })).toEqual([])
})

test("a command that ends after a 502 doesn't claim to wait for a response", async () => {
  const notes: string[] = []
  const status = { ...WELL, cause: "in_doubt", holder: "desk", inDoubtSince: 1 }
  const session = {
    status: () => status as unknown as ClusterStatus,
    close: () => new Promise<void>((resolve) => setTimeout(resolve, 2_000)),
  }

  const ended = closeAfterPendingRefresh(session, {
    json: false,
    note: (text) => void notes.push(text),
  })
  vi.advanceTimersByTime(2_000)
  await ended

  expect(notes).toEqual(["waiting, because it is unknown whether the last refresh succeeded"])
})
