import { expect, test } from "vitest"

import { SshSilence, StorageError } from "../../../src/core/ports/witness-storage.ts"
import { ASK_EVERY_MS, ASK_MS, AskNotes, momentOf } from "../../../src/core/refresh/ask-notes.ts"

function device(text: string | null = null) {
  const now = { wallMs: 1_800_000_000_000, uptimeMs: 50_000 }
  const clock = { wallMs: () => now.wallMs, uptimeMs: () => now.uptimeMs }
  const notes = new AskNotes({ read: () => text, write: (next) => void (text = next) }, clock)
  const pass = (ms: number): void => {
    now.wallMs += ms
    now.uptimeMs += ms
  }
  return { clock, notes, now, pass }
}

test("a device has a note only while it needs the others, and then asks at once", () => {
  const { notes } = device()
  notes.storageFailed(new StorageError("denied"))
  expect(notes.last()).toBeNull()

  notes.setNeeded(true)
  expect(notes.last()).toEqual({ state: "done", leftMs: 0, isHeld: false })

  notes.save("done")
  notes.setNeeded(true)
  expect(notes.last()?.leftMs).toBe(ASK_EVERY_MS)

  notes.setNeeded(false)
  expect(notes.last()).toBeNull()
})

test("an attempt counts from the moment that it names", () => {
  const { clock, notes, pass } = device()
  const began = momentOf(clock)
  pass(1_000)
  notes.save("done", began)

  expect(notes.last()?.leftMs).toBe(ASK_EVERY_MS - 1_000)
})

test.each([
  ["the wall clock was set back", "wallMs", -ASK_EVERY_MS],
  ["only the wall clock has counted a sleep", "wallMs", ASK_EVERY_MS],
  ["only the uptime has moved", "uptimeMs", ASK_EVERY_MS],
] as const)("an attempt is old if %s", (_, name, ms) => {
  const { notes, now } = device()
  notes.save("done")
  now[name] += ms

  expect(notes.last()?.leftMs).toBe(0)
})

test("the attempt of a killed process counts, but not one whose entries aren't applied", () => {
  const { notes, pass } = device()
  notes.save("open")
  expect(notes.last()).toMatchObject({ state: "open", leftMs: 0 })
  pass(ASK_MS)
  expect(notes.last()).toMatchObject({ state: "done", leftMs: ASK_EVERY_MS - ASK_MS })

  notes.save("behind")
  pass(ASK_MS)
  expect(notes.last()).toMatchObject({ state: "behind", leftMs: 0 })
})

test("a hold outlasts later notes, until its time is over or the storage answers", () => {
  const { notes, pass } = device()
  const holdMs = 3 * ASK_EVERY_MS
  notes.save("open")
  notes.storageFailed(new StorageError("unavailable", "429", holdMs))
  notes.save("behind")
  expect(notes.last()).toMatchObject({ leftMs: holdMs, isHeld: true })
  pass(holdMs)
  expect(notes.last()).toMatchObject({ leftMs: 0, isHeld: false })

  notes.storageFailed(new StorageError("unavailable", "429", holdMs))
  notes.storageResponded()
  expect(notes.last()).toMatchObject({ leftMs: 0, isHeld: false })
})

test("only a response ends `behind`, and the callers of one attempt count once", () => {
  const { clock, notes, pass } = device()
  const attempt = (): void => {
    const began = momentOf(clock)
    notes.save("open")
    notes.save("behind")
    pass(ASK_MS)
    for (let callers = 0; callers < 20; callers += 1) notes.ended(began)
  }

  attempt()
  expect(notes.last()).toMatchObject({ state: "behind", leftMs: 0 })
  attempt()
  expect(notes.last()).toMatchObject({ state: "behind", leftMs: 30_000 })
  notes.save("done")
  attempt()
  expect(notes.last()).toMatchObject({ state: "behind", leftMs: 0 })
})

test("news is no reason to repeat a denied attempt early", () => {
  const { clock, notes } = device()
  notes.save("behind")
  notes.storageFailed(new StorageError("denied"))
  notes.ended(momentOf(clock))

  expect(notes.last()).toEqual({ state: "behind", leftMs: ASK_EVERY_MS, isHeld: false })
})

test.for([
  [["silent"], 0],
  [["denied"], 0],
  [["silent", "denied"], 15],
  [["denied", "denied", "denied"], 45],
  [["denied", "denied", "denied", "denied", "denied"], 60],
  [["denied", "responds", "denied"], 0],
  [["silent", "offline", "silent"], 0],
] as const)("the hold after %j has %i minutes, however long ago they began", ([calls, minutes]) => {
  const { notes, pass } = device()
  notes.setNeeded(true)
  const errors = {
    denied: new StorageError("denied"),
    offline: new StorageError("unreachable"),
    silent: new SshSilence(""),
  }

  for (const call of calls) {
    pass(86_400_000)
    if (call === "responds") notes.storageResponded()
    else notes.storageFailed(errors[call])
  }

  expect(notes.last()?.leftMs).toBe(minutes * 60_000)
})

test("denials during a hold don't lengthen it", () => {
  const { notes, pass } = device()
  notes.setNeeded(true)

  for (let denials = 0; denials < 3; denials += 1) {
    notes.storageFailed(new StorageError("denied"))
    pass(ASK_EVERY_MS)
  }

  expect(notes.last()?.leftMs).toBe(ASK_EVERY_MS)
})

test.each(["", '{"state":', '{"wallMs":"soon"}'])(
  "the damaged note %j calls for an ask",
  (text) => {
    expect(device(text).notes.last()?.leftMs).toBe(0)
  },
)
