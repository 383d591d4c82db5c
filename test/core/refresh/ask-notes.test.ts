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

test.for([
  [["silent"], false],
  [["silent", "silent"], true],
  [["silent", "responds", "silent"], false],
  [["silent", "offline", "silent"], false],
] as const)("only a repeated silence of SSH begins a hold: %j", ([calls, isHeld]) => {
  const { notes } = device()

  for (const call of calls) {
    notes.save("open")
    if (call === "responds") notes.storageResponded()
    else
      notes.storageFailed(call === "silent" ? new SshSilence("") : new StorageError("unreachable"))
  }

  expect(notes.last()?.isHeld).toBe(isHeld)
})

test.each(["", '{"state":', '{"wallMs":"soon"}'])(
  "the damaged note %j calls for an ask",
  (text) => {
    expect(device(text).notes.last()?.leftMs).toBe(0)
  },
)
