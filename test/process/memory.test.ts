// Data that is rejected because of its length must not need memory. A process with a heap of 64 MB
// survives all of it.

import { execFile } from "node:child_process"
import { truncateSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { promisify } from "node:util"

import { expect, test } from "vitest"

import { testDirectory } from "../io/storage/directory.ts"
import { moduleUrl } from "./children.ts"

const HEAP = "--max-old-space-size=64"

async function printed(source: string): Promise<unknown> {
  const args = [HEAP, "--input-type=module-typescript", "--eval", source]
  const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: 120_000 })
  return JSON.parse(stdout)
}

test(
  "64 MB of memory are enough to read the longest response of a token endpoint",
  { tags: "long" },
  async () => {
    const causes = await printed(`
    import { classify } from ${moduleUrl("src/core/oauth/answers/outcome.ts")}
    const bytes = (item, end = "") => Buffer.concat([Buffer.alloc(3e6, item), Buffer.from(end)])
    const keys = Buffer.alloc(3e6, " ")
    keys.write("{")
    for (let at = 1; at < 2.9e6; at += 14) keys.write('"k' + at + '":"",', at)
    const last = '"refresh_token":"r"}'
    keys.write(last, keys.length - last.length)
    const bodies = [keys, bytes("["), bytes('{"a":'), bytes('"a":"b",', last), bytes("a=b&")]
    const causes = bodies.map((body) => {
      const response = { status: 200, headers: [], body, complete: true }
      const sent = { startedAtMs: 0, finishedAtMs: 0, connected: true, bodySent: true }
      const outcome = classify({ ...sent, response, failure: null }, false)
      return outcome.tokens?.refreshToken ?? outcome.cause
    })
    console.log(JSON.stringify(causes))
  `)

    expect(causes).toEqual(["r", "no_token", "no_token", "r", "no_token"])
  },
)

test("a file of 500 MB and one without an end are rejected without being read", async () => {
  const long = join(testDirectory(), "long.json")
  writeFileSync(long, "{")
  truncateSync(long, 500_000_000)
  const files = process.platform === "win32" ? [long] : [long, "/dev/zero"]

  const read = await printed(`
    import { readWithin } from ${moduleUrl("src/io/files/read-within.ts")}
    const files = ${JSON.stringify(files)}
    console.log(JSON.stringify(files.map((file) => readWithin(file, 1_048_576))))
  `)

  expect(read).toEqual(files.map(() => null))
})
