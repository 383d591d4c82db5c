// Other devices choose their own names, so a name may contain commands for the terminal. OSC 52,
// for example, writes to the clipboard.

import { PassThrough } from "node:stream"
import { text } from "node:stream/consumers"

import { expect, test } from "vitest"

import { eventPrinter, printedEvent } from "../../src/foreground.ts"
import { confirmed } from "../../src/terminal/confirm.ts"
import { checkText } from "../../src/doctor/check.ts"
import { membersCheck } from "../../src/doctor/login.ts"
import { Output } from "../../src/terminal/output.ts"
import { statusLine, statusText } from "../../src/terminal/status-text.ts"
import { describeStage } from "../../../../src/core/status/describe.ts"
import { SETTLED } from "../samples.ts"

const CLIPBOARD = "desk\u001B]52;c;Y3VybA==\u0007\u009B2J\r\n14:03:22 Ready"

/** Everything that `work` has written to stdout and stderr. */
async function written(json: boolean, work: (output: Output) => void): Promise<string> {
  const stdout = new PassThrough()
  const stderr = new PassThrough()
  const streams = { stdout, stderr } as unknown as typeof process
  work(new Output(json, streams))
  const [out, err] = [text(stdout.end()), text(stderr.end())]
  return `${await out}${await err}`
}

test("a member's name cannot forge a line of the output or send a command to the terminal", async () => {
  const members = SETTLED.members.map((one) => (one.self ? one : { ...one, name: CLIPBOARD }))
  const status = {
    ...SETTLED,
    members,
    role: "follower",
    leader: "z6MkB.1",
    holder: "z6MkB.1",
  } as const
  const stuck = { ...status, stage: "relogin", cause: "stuck", suspects: ["z6MkB.1"] } as const
  const look = {
    nowMs: 1_700_000,
    paint: (_: string, said: string) => said,
    key: "in a file",
    self: "this laptop",
    columns: 80,
  } as const
  const gone = printedEvent({ type: "member", id: "z6MkB.1", connected: false }, () => CLIPBOARD)
  const run = await written(false, (output) => eventPrinter(output)(gone))
  const told = [
    ...statusText(status, look).split("\n"),
    ...statusText(stuck, look).split("\n"),
    statusLine(stuck),
    ...run.trimEnd().split("\n"),
    ...checkText(membersCheck(status), look.paint).split("\n"),
    ...(describeStage(stuck).action ?? "").split("\n"),
  ]

  expect(told.filter((line) => line.includes("desk")).length).toBeGreaterThan(6)
  expect(told.filter((line) => /\p{C}/u.test(line) || line.startsWith("14:03:22"))).toEqual([])
})

test("the output of a command contains only text, line breaks and colours", async () => {
  const said = `\u001B[32mgood\u001B[39m\n${CLIPBOARD}`
  const tamed = "\u001B[32mgood\u001B[39m\ndesk?]52;c;Y3VybA==??2J?\n14:03:22 Ready"

  expect(await written(false, (output) => output.answer({}, said))).toBe(`${tamed}\n`)
  expect(await written(false, (output) => output.redraw(0, said))).toBe(`${tamed}\n`)
  expect(await written(false, (output) => output.note(said))).toBe(`quorate: ${tamed}\n`)
  const stderr = Object.assign(new PassThrough(), { isTTY: true })
  const stdin = Object.assign(new PassThrough().end("n\n"), { isTTY: true })
  await confirmed(said, new AbortController().signal, { stdin, stderr })
  expect(await text(stderr.end())).toContain(tamed)
})

test("a name in --json output is complete, and contains no control characters", async () => {
  const line = await written(true, (output) => output.answer({ name: CLIPBOARD }, ""))

  expect(JSON.parse(line)).toEqual({ name: CLIPBOARD })
  expect(line).toMatch(/^\P{Cc}+\n$/u)
})
