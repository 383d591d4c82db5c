import { PassThrough } from "node:stream"

import { expect, test } from "vitest"

import type { Output } from "../../src/terminal/output.ts"
import { confirmed, runWithConfirmation } from "../../src/terminal/confirm.ts"

test("after Ctrl-C at a question the user is told what has not been done", async () => {
  const notes: string[] = []
  const output = { note: (text: string) => void notes.push(text) } as Output
  const [controller, stdin] = [new AbortController(), new PassThrough()]
  const terminal = {
    stderr: new PassThrough(),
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
  const stderr = new PassThrough({ encoding: "utf8" })

  const answer = confirmed("Go on?", new AbortController().signal, { stderr, stdin }, true)
  stdin.end()

  expect(await answer).toBe(false)
  expect(stderr.read()).toBe("Go on? [Y/n] \n")
})
