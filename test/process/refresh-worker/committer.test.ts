// Real committers of an application that has quit after a 502, and so owes a resend.

import { existsSync, readFileSync } from "node:fs"
import { join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { processesRunning } from "../../../cluster/processes.ts"
import type { ProviderOptions, SessionOptions } from "../../../src/index.ts"
import { hasCommitter } from "../../../src/io/machine/committer-files.ts"
import { readCachedToken } from "../../../src/session/profile/state/cached-token.ts"
import { untilUnused } from "../../helpers/folders.ts"
import { loggedIn, open } from "../../session/profiles.ts"
import { type Lab, lab } from "../cli/quorate.ts"

interface Story extends Pick<SessionOptions, "lastResort">, Pick<ProviderOptions, "replayPolicy"> {
  /** With a declared `strict`, the resend is due a minute before the access token expires. */
  readonly tokenSeconds?: number
}

async function quitInDoubt({
  lastResort,
  replayPolicy = "strict",
  tokenSeconds = 480,
}: Story): Promise<Lab> {
  const one = await lab({ accessTokenTtlSeconds: tokenSeconds })
  const { profile, server } = one
  const provider = { issuer: server.issuer, clientId: server.clientId, replayPolicy }
  const { session } = await loggedIn(server, { lastResort, profile, provider })
  server.knobs.turnAway = { status: 502, remaining: 1, retryAfter: null }
  void session.getToken({ mode: "force" }).catch(() => {})
  await expect.poll(() => session.status().inDoubtSince).not.toBeNull()
  await session.close()
  return one
}

async function withCommitter(): Promise<Lab> {
  const one = await quitInDoubt({})
  await expect.poll(() => existsSync(join(one.profile, "socket"))).toBe(true)
  return one
}

test("a committer serves the restarted application under its policy, until `down`", async () => {
  const one = await withCommitter()
  const session = await open({ profile: one.profile })
  await expect.poll(() => session.status().nextAttemptAt).not.toBeNull()
  await session.close()
  expect((await one.run("status")).stdout).toContain("committer")

  expect(await one.run("down")).toMatchObject({
    stdout: expect.stringContaining("has stopped"),
    stderr: expect.stringContaining("still being finished"),
  })

  expect(hasCommitter(one.profile)).toBe(false)
  await untilUnused(one.profile)
  expect(one.server.counters().refreshes).toBe(0)
})

test("`reset` ends a committer", async () => {
  const one = await withCommitter()

  expect(await one.run("reset", "--yes")).toMatchObject({ code: 0 })

  await untilUnused(one.profile)
  expect(existsSync(one.profile)).toBe(false)
})

test.runIf(process.platform === "linux")(
  "a committer shows no secret, and ends at SIGTERM",
  async () => {
    vi.stubEnv("GH_TOKEN", "for-a-credential-helper")
    onTestFinished(() => void vi.unstubAllEnvs())
    const one = await withCommitter()
    const { pid } = processesRunning(one.profile)[0]!
    const key = readFileSync(join(one.profile, "key"))
    const shown = ["cmdline", "environ"].map((name) => readFileSync(`/proc/${pid}/${name}`)).join()
    for (const secret of [key.toString("base64"), key.toString("hex"), "for-a-credential-helper"])
      expect(shown).not.toContain(secret)

    process.kill(pid, "SIGTERM")

    await untilUnused(one.profile)
    // It has given the resend up, and hasn't waited for its time limit.
    expect(existsSync(join(one.profile, "refreshing"))).toBe(false)
    expect(one.server.counters().refreshes).toBe(0)
  },
)

test.for<Story>([{ lastResort: "ask" }, { tokenSeconds: 3_600 }])(
  "no committer starts if it would make no resend: %j",
  async (story) => {
    const { profile } = await quitInDoubt(story)

    await untilUnused(profile)

    expect(existsSync(join(profile, "committer.lock"))).toBe(false)
  },
)

test("a committer makes the resend, commits it and exits", { tags: "full" }, async () => {
  const one = await quitInDoubt({ replayPolicy: "grace:120" })

  await untilUnused(one.profile)

  expect(await readCachedToken(one.profile)).toMatchObject({ generation: 2 })
  expect(one.server.counters()).toMatchObject({ refreshes: 1, familiesRevoked: 0 })
})
