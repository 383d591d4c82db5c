// Output into unusual pipes and files. `test/process/cli/token.test.ts` has the usual cases.

import { spawn } from "node:child_process"
import { once } from "node:events"
import { text } from "node:stream/consumers"
import { setTimeout as pause } from "node:timers/promises"

import { expect, test } from "vitest"

import { isPosix } from "../../../../test/helpers/portable.ts"

const OUTPUT = new URL("../../src/terminal/output.ts", import.meta.url)

/** Starts a process that prints a response of `size` characters. */
function answering(size: number, shell: string) {
  const source = `
    const { Output } = await import(${JSON.stringify(OUTPUT.href)})
    const output = new Output(false)
    output.answer(null, "x".repeat(${size}))
    process.exitCode = await output.flushed() ? 0 : 1
  `
  const args = ["--input-type=module", "--eval", source]
  return spawn("sh", ["-c", shell, process.execPath, ...args], {
    stdio: ["ignore", "pipe", "pipe"],
  })
}

test.runIf(isPosix)(
  "a long answer is written completely, even into a full pipe that does not block",
  async () => {
    // A Python program makes its output non-blocking and then becomes Node, which inherits it.
    const shell = `exec python3 -c 'import os, sys; os.set_blocking(1, False); os.execv(sys.argv[1], sys.argv[1:])' "$0" "$@"`
    const child = answering(1_000_000, shell)
    const ended = once(child, "close")
    await pause(200)

    expect(await text(child.stdout)).toHaveLength(1_000_001)
    expect(await ended).toEqual([0, null])
  },
)

test.runIf(process.platform === "linux")(
  "the command fails if the disk is full, but not if the reader of its response has gone",
  async () => {
    const gone = answering(1_000_000, `"$0" "$@"`)
    gone.stdout.destroy()
    const full = answering(5, `"$0" "$@" > /dev/full`)
    const said = text(full.stderr)
    const ends = await Promise.all([once(gone, "close"), once(full, "close")])

    expect(ends).toEqual([
      [0, null],
      [1, null],
    ])
    expect(await said).toContain("the output could not be written (ENOSPC)")
  },
)
