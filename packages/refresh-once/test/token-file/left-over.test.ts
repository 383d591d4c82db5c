// What a refresh has left behind that was cut off. In the frozen files, only the journal has it.

import {
  closeSync,
  copyFileSync,
  existsSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs"
import { dirname, join } from "node:path"

import { expect, test } from "vitest"

import { encrypt } from "../../src/folder/record.ts"
import { refreshFile } from "../../src/token-file/index.ts"
import { refreshTokenHash, withCopyInJournal, writeJournal } from "../../src/token-file/journal.ts"
import { type Tool, tool } from "./tool.ts"

const OLD = join(
  import.meta.dirname,
  "../../../../test/released/formats/refresh-once/journal-without-records",
)

async function onlyInJournal(
  what: "answer" | "none",
): Promise<Tool & { readonly journal: string }> {
  const one = await tool()
  const journal = join(dirname(one.file), ".credentials.json.refresh")
  copyFileSync(join(OLD, `${what}.json`), one.file)
  copyFileSync(join(OLD, `${what}.refresh`), journal)
  return { ...one, journal }
}

test.each([
  ["the same login", "/work"],
  ["another login of the file", "/private"],
])(
  "a response that only the journal has gets into the file with the next call for %s",
  async (_, at) => {
    const { as, file, journal, options, tokens } = await onlyInJournal("answer")

    await refreshFile(file, { ...options, fields: { at }, force: at === "/private" }).catch(
      () => {},
    )

    expect(tokens()).toMatchObject({
      work: { access_token: "at-1", refresh_token: "rt-1" },
      private: { refresh_token: "rt-p" },
    })
    expect(readFileSync(journal, "utf8")).not.toContain("rt-1")
    expect(as.counters()).toMatchObject({ posts: at === "/work" ? 0 : 1 })
  },
)

test("a refresh token whose response the journal lacks isn't sent while the access token lives", async () => {
  const { as, file, options } = await onlyInJournal("none")
  const work = { ...options, fields: { at: "/work" } }

  await expect(refreshFile(file, { ...work, force: true })).rejects.toMatchObject({
    statusCause: "in_doubt",
  })
  expect(as.counters()).toMatchObject({ posts: 0 })
  await refreshFile(file, { ...work, rejected: "at-0" }).catch(() => {})
  expect(as.counters()).toMatchObject({ posts: 1 })
})

test.each([
  ["empty", () => ""],
  ["cut off", (text: string) => text.slice(0, 40)],
])("a file that is %s after a response couldn't be saved is repaired", async (_, damage) => {
  const { file, options, tokens } = await onlyInJournal("answer")
  writeFileSync(file, damage(readFileSync(file, "utf8")))

  const { refresh_token } = await refreshFile(file, { ...options, fields: { at: "/work" } })

  expect(refresh_token).toBe("rt-1")
  expect(tokens()).toMatchObject({ private: { refresh_token: "rt-p" } })
})

test("a rewrite that is cut off leaves the copy that decrypts the response", async () => {
  const { as, file, journal, options } = await onlyInJournal("none")
  const text = '{"refresh_token":"rt-0"}'
  const answer = { accessToken: "at-1", refreshToken: "rt-1", scope: null, issuedAtMs: Date.now() }
  const descriptor = openSync(journal, "w")
  writeJournal(descriptor, { sent: refreshTokenHash("rt-0"), sealed: encrypt(answer, "rt-0") })
  const rewrite = (isWhole: boolean): unknown =>
    withCopyInJournal(
      descriptor,
      { encoding: "utf8", text },
      () => true,
      () => isWhole,
    )

  rewrite(true)
  expect(readFileSync(journal, "utf8")).not.toContain("rt-0")
  rewrite(false)
  closeSync(descriptor)
  writeFileSync(file, text.slice(0, 10))

  expect(await refreshFile(file, options)).toMatchObject({ refresh_token: "rt-1" })
  expect([as.counters().posts, readFileSync(journal, "utf8")]).toEqual([0, ""])
})

test("an empty file has no login, and after a logout no token stays in the journal", async () => {
  const { file, journal, options } = await onlyInJournal("answer")
  rmSync(file)
  const error = { code: "LOGIN_REQUIRED" }
  await expect(refreshFile(file, options)).rejects.toMatchObject(error)
  expect(readFileSync(journal, "utf8")).toBe("")

  writeFileSync(file, "")
  await expect(refreshFile(file, options)).rejects.toMatchObject(error)
})

test("an old text of the file that is written back leads to the newest tokens", async () => {
  const { as, file, logIn, options } = await tool()
  await logIn()
  const old = readFileSync(file)
  const newest = await refreshFile(file, options)
  writeFileSync(file, old)

  expect(await refreshFile(file, options)).toEqual(newest)
  // The API rejects that token, so the old text must now lead to another one.
  writeFileSync(file, old)
  const rejected = newest.access_token
  expect((await refreshFile(file, { ...options, rejected })).access_token).not.toBe(rejected)
  expect(as.counters()).toMatchObject({ refreshes: 2, tokensSentTwice: 0 })
})

test("a file that is put aside during a refresh still has its login when it comes back", async () => {
  const { as, file, logIn, options, rotated } = await tool({ delayAfterCommitMs: Infinity })
  await logIn()
  const refreshing = refreshFile(file, options).catch((error: unknown) => error)
  await rotated(1)
  renameSync(file, `${file}.private`)
  as.knobs.delayAfterCommitMs = 0

  expect(await refreshing).toMatchObject({ code: "LOGIN_REQUIRED" })
  expect(existsSync(file)).toBe(false)
  renameSync(`${file}.private`, file)
  expect(await refreshFile(file, options)).toMatchObject({ user_id: "ada" })
  expect(as.counters()).toMatchObject({ refreshes: 1, tokensSentTwice: 0 })
})
