// @module-tag long

// A tool that is killed in the middle of a refresh, at each of its steps. The server ends the login
// if a refresh token comes twice.

import { readFileSync, unlinkSync, writeFileSync } from "node:fs"

import { expect, test, vi } from "vitest"

import { useOwnHome } from "../../../../test/setup/own-home.ts"
import { refreshFile } from "../../src/token-file/index.ts"
import { journalPath } from "../../src/token-file/journal.ts"
import { lockHolders, tool } from "./tool.ts"

/** `lockHolders` reads /proc. */
const hasProc = process.platform === "linux"

test.each(["SIGKILL", "SIGINT"] as const)(
  "a tool that ends by %s while the response is on its way loses nothing",
  async (signal) => {
    const { as, file, logIn, options, rotated, run, tokens } = await tool({
      delayAfterCommitMs: Infinity,
    })
    const old = await logIn()
    const { child, output } = run()
    await rotated(1)
    // A terminal sends Ctrl-C to the whole group.
    process.kill(-(child.pid ?? 0), signal)
    await output
    as.knobs.delayAfterCommitMs = 0

    const next = await refreshFile(file, options)

    expect(next.refresh_token).not.toBe(old)
    expect(next).toEqual(tokens())
    expect(as.counters()).toMatchObject({ refreshes: 1, tokensSentTwice: 0, familiesRevoked: 0 })
  },
)

test("a tool with another home directory recovers the response from the journal", async () => {
  const { as, file, logIn, options, rotated, run } = await tool({ delayAfterCommitMs: Infinity })
  await logIn()
  const { child, output } = run()
  await rotated(1)
  child.kill("SIGKILL")
  await output
  as.knobs.delayAfterCommitMs = 0
  useOwnHome()

  expect(as.isAlive(String((await refreshFile(file, options)).refresh_token))).toBe(true)
  expect(as.counters()).toMatchObject({ refreshes: 1, tokensSentTwice: 0 })
})

test.runIf(hasProc)("the journal has no readable secret, and outlasts a damaged file", async () => {
  const { as, file, logIn, options, rotated, run } = await tool({ delayAfterCommitMs: Infinity })
  const old = await logIn({ other: "another secret" })
  const text = readFileSync(file, "utf8")
  const { child, output } = run()
  await rotated(1)
  child.kill("SIGKILL")
  await output
  as.knobs.delayAfterCommitMs = 0
  await expect.poll(() => lockHolders(file)).toEqual([])
  const journal = readFileSync(journalPath(file), "utf8")
  useOwnHome()

  writeFileSync(file, text.slice(0, 20))
  await expect(refreshFile(file, options)).rejects.toMatchObject({ code: "STORE_UNUSABLE" })
  writeFileSync(file, text)
  const { access_token, refresh_token } = await refreshFile(file, options)

  expect(as.counters()).toMatchObject({ refreshes: 1, tokensSentTwice: 0 })
  for (const secret of [old, "another secret", access_token, refresh_token])
    expect(journal).not.toContain(secret)
})

test.runIf(hasProc)("nodemon's signal to the tool and its sender loses nothing", async () => {
  const { as, file, logIn, options, rotated, run } = await tool({ delayAfterCommitMs: Infinity })
  const old = await logIn()
  const { output } = run()
  await rotated(1)
  for (const pid of lockHolders(file)) process.kill(pid, "SIGUSR2")
  await output
  as.knobs.delayAfterCommitMs = 0

  expect((await refreshFile(file, options)).refresh_token).not.toBe(old)
  expect(as.counters()).toMatchObject({ refreshes: 1, tokensSentTwice: 0 })
})

test(
  "eight commands, of which some are killed at any moment, never send a refresh token twice",
  { tags: "full" },
  async () => {
    const { as, logIn, run } = await tool({ delayBeforeCommitMs: 20, delayAfterCommitMs: 20 })
    for (let round = 0; round < 3; round += 1) {
      await logIn()
      const commands = Array.from({ length: 8 }, () => run())
      // As many moments as rounds and commands: from the start of Node to after the refresh.
      for (const [index, { child }] of commands.slice(0, 5).entries())
        setTimeout(() => child.kill("SIGKILL"), 150 * (index + 1) + 50 * round)
      const left = await Promise.all(commands.slice(5).map(({ output }) => output))

      expect(new Set(left).size).toBe(1)
      expect(left[0]).toMatch(/^[\w-]{20,}$/)
    }
    expect(as.counters()).toMatchObject({ tokensSentTwice: 0, familiesRevoked: 0 })
  },
)

test.runIf(hasProc)(
  "a token whose response was lost is not sent again while the access token lives, and then once",
  async () => {
    const { as, file, logIn, options, run, tokens } = await tool({ delayBeforeCommitMs: 60_000 })
    await logIn({ expires_at: Math.floor(Date.now() / 1_000) + 600 })
    const { output } = run({ minTtlMs: 3_600_000 })
    await vi.waitFor(() => expect(as.counters().posts).toBe(1))
    // The tool, and the process that refreshes for it.
    for (const pid of lockHolders(file)) process.kill(pid, "SIGKILL")
    await output
    as.knobs.delayBeforeCommitMs = 0
    const rejected = String(tokens()["access_token"])

    expect(await refreshFile(file, { ...options, minTtlMs: 3_600_000 })).toMatchObject({
      access_token: rejected,
    })
    expect(as.counters()).toMatchObject({ posts: 1 })

    await refreshFile(file, { ...options, rejected })
    expect(as.counters()).toMatchObject({ posts: 2 })
  },
)

test.runIf(hasProc)(
  "a login that is made during a refresh wins, and one whose file is gone needs a new login",
  { tags: "full" },
  async () => {
    const { as, file, logIn, rotated, run, tokens } = await tool({ delayAfterCommitMs: Infinity })
    await logIn()
    const first = run()
    await rotated(1)
    const newer = await logIn({ expires_at: 4_000_000_000 })
    as.knobs.delayAfterCommitMs = 0
    await first.output
    expect(tokens()).toMatchObject({ refresh_token: newer })

    await logIn()
    as.knobs.delayAfterCommitMs = Infinity
    const second = run()
    await rotated(2)
    unlinkSync(file)
    as.knobs.delayAfterCommitMs = 0

    expect(await second.output).toBe("LOGIN_REQUIRED no_credentials")
    expect(lockHolders(file)).toEqual([])
  },
)
