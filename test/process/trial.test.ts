// @module-tag full

import { spawn } from "node:child_process"
import { once } from "node:events"
import { readdirSync } from "node:fs"
import { homedir } from "node:os"
import { join } from "node:path"
import { text } from "node:stream/consumers"

import { expect, onTestFinished, test } from "vitest"

import { ROOT } from "../../cluster/programs.ts"
import { Report } from "../../scripts/trial/report.ts"
import { startBucket } from "../helpers/bucket.ts"
import { directory } from "../session/profiles.ts"
import { packed } from "./packed.ts"

/** Elsewhere the trial would use the keychain of the person who runs the tests. */
const IS_LINUX = process.platform === "linux"
const SLOW = { timeout: 900_000 }

async function trial(args: readonly string[], variables: NodeJS.ProcessEnv = {}) {
  const TMPDIR = directory()
  const own = { TMPDIR, QUORATE_PACKED: packed(directory()), DBUS_SESSION_BUS_ADDRESS: "" }
  // Packing may have left npm's own folder.
  const before = readdirSync(homedir())
  const child = spawn(process.execPath, [join(ROOT, "scripts/trial.ts"), ...args], {
    env: { ...process.env, ...own, ...variables },
    stdio: ["ignore", "pipe", "ignore"],
  })
  onTestFinished(() => void child.kill())
  const [report, [code]] = await Promise.all([text(child.stdout), once(child, "close")])
  const atHome = readdirSync(homedir()).filter((name) => !before.includes(name))
  return { code, report, left: [...readdirSync(TMPDIR), ...atHome] }
}

test.runIf(IS_LINUX)(
  "the trial passes, names what it skips, and leaves nothing",
  SLOW,
  async () => {
    const { code, left, report } = await trial([])

    expect(report.split("\n").slice(2, -2)).toEqual([
      expect.stringMatching(/^ok +pack/),
      expect.stringMatching(/^skipped store a key in the keychain: .*no session bus/),
      expect.stringMatching(/^ok +log in/),
      expect.stringMatching(/^ok +survive a kill/),
      expect.stringMatching(/^ok +pair/),
      expect.stringMatching(/^ok +refresh alone through a local git repository/),
      expect.stringMatching(/^skipped .*hosted storage: no URL/),
    ])
    expect({ code, left }).toEqual({ code: 0, left: [] })
  },
)

test.runIf(IS_LINUX)("the trial names the objects that it leaves", async () => {
  const bucket = await startBucket()
  const keys = { AWS_ACCESS_KEY_ID: bucket.keyId, AWS_SECRET_ACCESS_KEY: "secret" }

  const { code, report } = await trial([bucket.url], keys)

  const named = /^left .*at most: (.*)$/m.exec(report)?.[1]?.split(", ") ?? []
  const stored = [...bucket.objects.keys()].map((path) => path.slice(path.lastIndexOf("/") + 1))
  expect(named.toSorted(), report).toEqual(stored.toSorted())
  expect(code, report).toBe(0)
})

test("a failed step's line has no part of the URL, and no home folder", async () => {
  const url = "https://glpat-token@git.example/someone/private.git"
  const report = new Report(new AbortController().signal, url, { HOME: "/people/someone" })

  await report.step("witness", () => {
    throw new Error("git: no password for 'https://glpat-token@git.example'\nin /people/someone/a")
  })

  expect(report.hasFailed).toBe(true)
  expect(report.text()).toContain(
    "FAILED  witness: git: no password for 'https://<URL>@<URL>' in <HOME>/a\n",
  )
})
