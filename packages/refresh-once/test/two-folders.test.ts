// Programs that can't use the usual folder use a second one. A token must not be sent from both.

import { closeSync, existsSync, mkdirSync, rmSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import { expect, test, vi } from "vitest"

import { lockFile } from "../src/file-lock.ts"
import { recordFolders, sender } from "../src/record.ts"
import { machine, ownFetch } from "./machine.ts"

/** Whether the usual folder is usable for the first program, and for the second one. */
const CHANGES = [
  ["usable", false, true],
  ["unusable", true, false],
] as const

/** A folder that Syncthing copies to other machines isn't used. */
function setUsable(folder: string, isUsable: boolean): void {
  if (isUsable) rmSync(join(folder, ".stfolder"), { recursive: true, force: true })
  else mkdirSync(join(folder, ".stfolder"))
}

test.each(CHANGES)(
  "a refresh is waited for although the usual folder becomes %s meanwhile",
  async (_, before, after) => {
    const { folder, refresh, start } = await machine()
    const own = ownFetch()
    const answer = Promise.withResolvers<Response>()
    own.mockReturnValueOnce(answer.promise)
    setUsable(folder, before)
    const first = refresh(await start({}, own))
    await vi.waitFor(() => expect(own).toHaveBeenCalled())

    setUsable(folder, after)
    // After this time a request without an answer counts as lost, and may be sent again.
    vi.useFakeTimers({ toFake: ["Date"], now: Date.now() + 10_000 })
    const other = await start({}, own)
    await import("../src/answer-once.ts")
    const second = refresh(other)
    // Nothing shows that a program is waiting, so give the second one time to send by mistake.
    await Promise.race([second, pause(200)])
    answer.resolve(Response.json({ access_token: "a", refresh_token: "r", expires_in: 3_600 }))

    const both = await Promise.all([first, second])
    expect(both.map(({ access_token }) => access_token)).toEqual(["a", "a"])
    expect(own).toHaveBeenCalledTimes(1)
  },
)

test.each(CHANGES)(
  "a lost answer still counts after the usual folder has become %s",
  async (_, before, after) => {
    const { as, folder, refresh, start } = await machine({ dropReplyAfterCommit: 1 })
    setUsable(folder, before)
    await expect(refresh(await start())).rejects.toThrow("fetch failed")

    setUsable(folder, after)

    await expect(refresh(await start())).rejects.toMatchObject({ cause: { code: "IN_DOUBT" } })
    expect(as.counters()).toMatchObject({ posts: 1 })
  },
)

test("two programs that begin at the same moment in different folders send the token once", async () => {
  const { as, folder, refresh, start } = await machine({ delayAfterCommitMs: 50 })
  // The first program has checked the folder already, and goes on using it.
  const one = await start()
  const { refresh_token: token } = await refresh(one)
  const { answerOnce } = await import("../src/answer-once.ts")
  setUsable(folder, false)
  const other = await start()
  await import("../src/answer-once.ts")
  const url = as.tokenEndpoint
  const inUsualFolder: typeof fetch = (input, init) => {
    const text = (init!.body as URLSearchParams).toString()
    const options = { folder, sender: false } as const
    return answerOnce({ base: fetch, input, init, options, request: null, text, url })
  }

  await Promise.all([refresh(inUsualFolder, token), refresh(other, token)])

  expect(as.counters()).toMatchObject({ posts: 2, tokensSentTwice: 0 })
})

test("a program creates its own record before it looks at the record in another folder", async () => {
  const { first, folder, refresh, start } = await machine()
  const [usual = "", second = ""] = recordFolders(folder).map((one) => sender.path(one, first))
  const lock = await lockFile(usual, folder, new AbortController().signal)
  setUsable(folder, false)

  const waiting = refresh(await start())

  // Otherwise two programs could both look first, and neither would find the other.
  await expect.poll(() => existsSync(second), { timeout: 20_000 }).toBe(true)
  closeSync(lock)
  expect(await waiting).toMatchObject({ status: 200 })
})
