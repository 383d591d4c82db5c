import { expect, test } from "vitest"

import { printedEvent } from "../../src/foreground.ts"
import {
  durationText,
  wrapTerminalText,
  tableText,
  untilText,
  wrapIntoLines,
} from "../../src/terminal/text.ts"
import { SETTLED, TOKEN } from "../samples.ts"

test("a duration is shown in at most two units, without seconds from 5 minutes on", () => {
  const said = [0, 999, 59_999, 60_000, 299_000, 300_500, 3_600_000, 7_380_000, 180_000_000]
  expect(said.map(durationText)).toEqual([
    "0 s",
    "0 s",
    "59 s",
    "1 min",
    "4 min 59 s",
    "5 min",
    "1 h",
    "2 h 3 min",
    "2 d 2 h",
  ])
})

test("`run` prints each event, and never the token itself", () => {
  const name = (id: string): string => id
  const told = printedEvent({ type: "token", token: TOKEN }, name)

  expect(told.json).toEqual({ event: "token", generation: 3, epoch: 1, expires_at: 1_600 })
  expect(`${JSON.stringify(told.json)}${told.text}`).not.toContain("at-3")
  expect(printedEvent({ type: "token", token: null }, name).json).toMatchObject({
    generation: null,
  })
  expect(printedEvent({ type: "member", id: "x", connected: false }, name)).toEqual({
    json: { event: "member", id: "x", connected: false },
    text: "x went away",
  })
  const failed = { outcome: "retry-later", cause: "http_429", epoch: 1, generation: 4 } as const
  expect(
    printedEvent({ type: "attempt", ...failed, durationMs: 12.4, waitedMs: null }, name),
  ).toMatchObject({
    json: { event: "attempt", outcome: "retry-later", duration_ms: 12 },
    text: "a refresh failed: http_429",
  })
  expect(printedEvent({ type: "status", status: SETTLED }, name).json).toMatchObject({
    event: "status",
    stage: "ready",
  })
})

test("a time that is 12 hours or more ahead is shown with its date", () => {
  const nowMs = new Date(2026, 11, 17, 14, 3, 22).getTime()

  expect(untilText(nowMs + 3_600_000, nowMs)).toBe("15:03:22")
  expect(untilText(nowMs + 25 * 3_600_000, nowMs)).toBe("2026-12-18 15:03:22")
})

test("a long text is broken between words, and inside a word only if the word is too long for a line", () => {
  expect(wrapIntoLines("one two three", 8)).toEqual(["one two", "three"])
  expect(wrapIntoLines("see https://login.example/a/b", 12)).toEqual([
    "see",
    "https://logi",
    "n.example/a/",
    "b",
  ])
  expect(wrapIntoLines("如果此设备现在关闭", 8)).toEqual(["如果此设", "备现在关", "闭"])
  expect(wrapIntoLines("", 8)).toEqual([""])
})

test("a table that is too wide is made to fit by cutting its names", () => {
  const rows = [
    ["DEVICE", "STATE"],
    ["a-laptop-with-a-long-name", "connected"],
    ["台式机台式机台式机", "away"],
  ]

  expect(tableText(rows, (_, text) => text, 24).split("\n")).toEqual([
    "DEVICE         STATE",
    "a-laptop-wit\u2026  connected",
    "台式机台式机\u2026  away",
  ])
})

test("a long line continues under its last column, and never breaks a command or URL", () => {
  const url = "https://login.example/authorize?state=Zm9v"

  expect(
    wrapTerminalText("quorate runs here. For good: quorate up --yes\nsee `quorate up`", 30),
  ).toBe("quorate runs here. For good:\nquorate up --yes\nsee `quorate up`")
  expect(wrapTerminalText("quorate: quorate stops here now", 24)).toBe(
    "quorate: quorate stops\nhere now",
  )
  expect(wrapTerminalText("ok  disk  a file was written and removed", 22)).toBe(
    "ok  disk  a file was\n          written and\n          removed",
  )
  expect(wrapTerminalText(`log in at ${url}`, 30)).toContain(url)
})
