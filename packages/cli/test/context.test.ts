import { Command } from "commander"
import { expect, test, vi } from "vitest"

import { raceWithAbort } from "../../../src/io/machine/keep-alive.ts"
import { type Context, lazyCommandAction } from "../src/context.ts"
import { Interrupted } from "../src/exit.ts"

// A signal also makes the work fail that a starting command has begun. The process used to end with
// a stack trace of that second error.
test("a command that fails after a signal reports only the signal", async () => {
  const signal = AbortSignal.abort(new Interrupted("SIGINT"))

  await expect(raceWithAbort(Promise.reject(new Error("too late")), signal)).rejects.toThrow(
    "stopped",
  )
})

test("a command's function gets what was typed, and nothing else from commander", async () => {
  const join = vi.fn<(...given: unknown[]) => Promise<void>>()
  const context = {} as Context
  const program = new Command().exitOverride()
  program
    .command("join [words...]")
    .option("--name <name>")
    .action(
      lazyCommandAction(
        () => context,
        async () => ({ join }),
        "join",
      ),
    )

  await program.parseAsync(["join", "a", "b", "--name", "phone"], { from: "user" })

  expect(join.mock.calls).toEqual([[context, ["a", "b"], { name: "phone" }]])
})
