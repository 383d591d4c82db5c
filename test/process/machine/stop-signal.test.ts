import { expect, onTestFinished, test } from "vitest"

import { watchStopSignal } from "../../../src/io/machine/stop-signal.ts"

test("an application that handles SIGTSTP itself is not stopped by the library, which still reports the stop", async () => {
  const said: string[] = []
  const own = (): void => void said.push("application")
  process.on("SIGTSTP", own)
  onTestFinished(() => void process.off("SIGTSTP", own))
  const resumed = new Promise<void>((resolve) => {
    for (const name of ["one", "two"]) {
      watchStopSignal({
        stop: async () => {
          await new Promise(setImmediate)
          said.push(`${name} stops`)
        },
        resume: () => {
          said.push(`${name} goes on`)
          if (name === "two") resolve()
        },
      })
    }
  })

  process.emit("SIGTSTP")
  process.emit("SIGTSTP")
  await resumed

  expect(said).toEqual([
    "application",
    "application",
    "one stops",
    "two stops",
    "one goes on",
    "two goes on",
  ])
  expect(process.listeners("SIGTSTP")).toEqual([own])
})

test("the library removes its SIGTSTP listener once no session needs it", () => {
  const before = process.listenerCount("SIGTSTP")
  const watchers = [1, 2].map(() => watchStopSignal({ stop: async () => {}, resume: () => {} }))

  expect(process.listenerCount("SIGTSTP")).toBe(before + 1)
  for (const end of watchers) end()
  expect(process.listenerCount("SIGTSTP")).toBe(before)
})
