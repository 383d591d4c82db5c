// Programs that can't use the usual folder use a second one. A token must not be sent from both.

import { spawn, spawnSync } from "node:child_process"
import { existsSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { text } from "node:stream/consumers"
import { setTimeout as pause } from "node:timers/promises"

import { expect, test, vi } from "vitest"

import { lockFile } from "../src/folder/file-lock.ts"
import { type Folder, recordFolders } from "../src/folder/folders.ts"
import { lockRecords } from "../src/folder/lock-records.ts"
import { recordName } from "../src/folder/record.ts"
import { machine, ownFetch } from "./machine.ts"

/** Whether the usual folder is usable for the first program, and for the second one. */
const CHANGES = [
  ["usable", false, true],
  ["unusable", true, false],
] as const

const LIBRARY = join(import.meta.dirname, "../src/index.ts")
const SANDBOX = ["--user", "--map-root-user", "--mount"]
const hasSandbox = spawnSync("unshare", [...SANDBOX, "true"]).status === 0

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
    const other = await start({}, own)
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
  "a lost response still counts after the usual folder has become %s",
  async (_, before, after) => {
    const { as, folder, refresh, start } = await machine()
    setUsable(folder, before)
    const { refresh_token: token } = await refresh(await start())
    as.knobs.dropReplyAfterCommit = 1
    await expect(refresh(await start(), token)).rejects.toThrow("fetch failed")

    setUsable(folder, after)

    await expect(refresh(await start(), token)).rejects.toMatchObject({
      cause: { code: "IN_DOUBT" },
    })
    expect(as.counters()).toMatchObject({ posts: 2 })
  },
)

test.runIf(hasSandbox)("a program that sees the folder read-only waits for a refresh", async () => {
  const { as, first, folder, refresh, rotated, start } = await machine({
    delayAfterCommitMs: Infinity,
  })
  const outside = refresh(await start())
  await rotated(1)
  const form = { grant_type: "refresh_token", client_id: as.clientId, refresh_token: first }
  const program = `import(${JSON.stringify(LIBRARY)}).then(async ({ refreshOnce }) => {
    const body = new URLSearchParams(${JSON.stringify(form)})
    const response = refreshOnce({ folder: process.argv[1] })("${as.tokenEndpoint}", { method: "POST", body })
    console.log((await (await response).json()).access_token)
  })`
  const script = 'mount --bind -o ro "$1" "$1" && exec "$2" -e "$3" "$1"'
  const words = [...SANDBOX, "sh", "-c", script, "sh", folder, process.execPath, program]
  const child = spawn("unshare", words, { stdio: ["ignore", "pipe", "inherit"] })
  const inside = text(child.stdout)
  // Give it time to start, and to send by mistake.
  await Promise.race([inside, pause(3_000)])
  as.knobs.delayAfterCommitMs = 0

  expect((await inside).trim()).toBe((await outside)["access_token"])
  expect(as.counters()).toMatchObject({ posts: 1 })
})

test("two programs that begin at the same moment in different folders send the token once", async () => {
  const { as, folder, refresh, start } = await machine({ delayAfterCommitMs: 50 })
  // The first program has checked the folder already, and goes on using it.
  const one = await start()
  const { refresh_token: token } = await refresh(one)
  setUsable(folder, false)
  const other = await start()

  await Promise.all([refresh(one, token), refresh(other, token)])

  expect(as.counters()).toMatchObject({ posts: 2, tokensSentTwice: 0 })
})

test("a program creates its own record before it looks at the record in another folder", async () => {
  const { first, folder, refresh, start } = await machine()
  const [usual = "", second = ""] = recordFolders(folder).map(({ path }) =>
    join(path, recordName(first)),
  )
  const lock = await lockFile(usual, folder, new AbortController().signal)
  setUsable(folder, false)

  const waiting = refresh(await start())

  // Otherwise two programs could both look first, and neither would find the other.
  await expect.poll(() => existsSync(second)).toBe(true)
  lock.release()
  expect(await waiting).toMatchObject({ status: 200 })
})

test.each([
  ["later", "exists", 0],
  ["later", "is new", 0],
  ["earlier", "exists", 1],
  ["earlier", "is new", 1],
])(
  "a program that waits for its lock finds a record made meanwhile in the %s folder, which %s",
  async (_, state, at) => {
    const { first, folder } = await machine()
    const folders = ["a", "b"].map((name): Folder => ({ path: join(folder, name), role: "named" }))
    const [own, other] = [folders[at]!, folders[1 - at]!]
    if (state === "exists") mkdirSync(other.path, { mode: 0o700 })
    const held = await lockRecords(first, [own], { folders, waitMs: 60_000 })

    const waiting = lockRecords(first, [own], { folders, waitMs: 60_000 })
    // The process that got the lock first stores its response in the other folder.
    mkdirSync(other.path, { recursive: true, mode: 0o700 })
    writeFileSync(join(other.path, recordName(first)), "", { mode: 0o600 })
    held.release()
    const locked = await waiting
    locked.release()

    expect(locked.all.map((record) => record.folder)).toEqual(folders)
  },
)

test.runIf(process.platform === "linux")(
  "programs with different XDG_STATE_HOME share a refresh",
  async () => {
    const { as, first, folder, refresh, start } = await machine()

    for (const state of [join(folder, "a"), join(folder, "b"), undefined]) {
      vi.stubEnv("XDG_STATE_HOME", state)
      expect(await refresh(await start({ folder: undefined }))).toMatchObject({ status: 200 })
    }

    expect(as.counters()).toMatchObject({ posts: 1 })
    expect(existsSync(join(folder, "a/refresh-once", recordName(first)))).toBe(true)
  },
)

test.runIf(process.platform === "linux")(
  "two paths to one folder don't wait for each other",
  async () => {
    const { folder, refresh, start } = await machine()
    mkdirSync(join(folder, ".local/state"), { recursive: true })
    symlinkSync(join(folder, ".local/state"), join(folder, "link"))
    vi.stubEnv("HOME", folder)
    vi.stubEnv("XDG_STATE_HOME", join(folder, "link"))

    expect(await refresh(await start({ folder: undefined }))).toMatchObject({ status: 200 })
  },
)
