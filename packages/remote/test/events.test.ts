import { expect, test } from "vitest"

import { eventReader } from "../src/gateway/wire.ts"

function eventsIn(pieces: Iterable<string>): readonly unknown[] {
  const events: unknown[] = []
  const read = eventReader((type, value) => events.push([type, value]))
  for (const piece of pieces) read(piece)
  return events
}

test.each(["\n", "\r\n"])("events are read in any pieces, if lines end with %j", (end) => {
  const stream = [": waiting", "", "event: token", 'id: "1.2"', 'data: {"a":1}', "", "data: x", ""]
    .concat("event: status", "data: 2", "", "event: token", "data: 3")
    .map((line) => line + end)
    .join("")
  const events = [
    ["token", { a: 1 }],
    ["status", 2],
  ]

  expect(eventsIn([stream])).toEqual(events)
  expect(eventsIn(stream)).toEqual(events)
})

test.each([
  ["one line", "data: ", "x".repeat(65_536)],
  ["many lines", "", `data: ${"x".repeat(65_536)}\n`],
])("an endless event of %s is rejected", (_, start, piece) => {
  const pieces = [start, ...Array.from({ length: 17 }, () => piece)]

  expect(() => eventsIn(pieces)).toThrow("an event is not terminated")
})
