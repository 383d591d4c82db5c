import { PassThrough } from "node:stream"
import { stripVTControlCharacters } from "node:util"

import { expect, test } from "vitest"

import type { Output } from "../../src/terminal/output.ts"
import { answered, askSecret, confirmed, runWithConfirmation } from "../../src/terminal/confirm.ts"

test("after Ctrl-C at a question the user is told what has not been done", async () => {
  const notes: string[] = []
  const output = { note: (text: string) => void notes.push(text) } as Output
  const [controller, stdin] = [new AbortController(), new PassThrough()]
  const terminal = {
    stderr: Object.assign(new PassThrough(), { isTTY: true }),
    stdin: Object.assign(stdin, { isTTY: true }),
  }

  const asked = runWithConfirmation(
    { output, profile: "", signal: controller.signal },
    false,
    async (agree) => agree("This removes the device."),
    "the device was not removed",
    terminal,
  )
  controller.abort(new Error("interrupted"))

  await expect(asked).rejects.toThrow("interrupted")
  expect(notes).toEqual(["the device was not removed"])
})

test("Ctrl-D declines a question whose default is yes, and ends the line", async () => {
  const stdin = Object.assign(new PassThrough(), { isTTY: true })
  const stderr = Object.assign(new PassThrough({ encoding: "utf8" }), { isTTY: true })

  const answer = confirmed("Go on?", new AbortController().signal, { stderr, stdin }, true)
  stdin.end()

  expect(await answer).toBe(false)
  expect(stripVTControlCharacters(String(stderr.read()))).toBe("Go on? [Y/n] \n")
})

test.each([confirmed, answered, askSecret])(
  "$name doesn't wait for an answer to a question that goes to a file",
  async (ask) => {
    const terminal = {
      stdin: Object.assign(new PassThrough(), { isTTY: true }),
      stderr: new PassThrough(),
    }

    await expect(ask("Go on?", new AbortController().signal, terminal)).rejects.toMatchObject({
      code: "USAGE",
    })
  },
)
