import {
  chmodSync,
  chownSync,
  existsSync,
  linkSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs"
import { join } from "node:path"

import { describe, expect, onTestFinished, test, vi } from "vitest"

import { resetProfile } from "../src/commands/up/reset.ts"
import type { Output } from "../src/terminal/output.ts"
import { keepTokenFile, parseTokenFileOption, removeTokenFiles } from "../src/token-file.ts"
import { writeDurably } from "../../../src/io/files/change-file.ts"
import { type ErrorCode, QuorateError } from "../../../src/core/base/errors.ts"
import { nextCheckMs } from "../../../src/session/features/tokens/follow-token.ts"
import type { Session } from "../../../src/session/contracts/types.ts"
import { directory } from "../../../test/session/profiles.ts"
import { isPosix } from "../../../test/helpers/portable.ts"

// Permissions don't bind root, so a test can't count on making a read-only folder.
vi.mock(import("../../../src/io/files/change-file.ts"), { spy: true })

const contextOf = ({ signal }: AbortController, profile = directory(), notes: string[] = []) => ({
  signal,
  profile,
  output: { note: (text: string) => void notes.push(text) } as unknown as Output,
})

test.each<[ErrorCode, boolean]>([
  ["LOGIN_REQUIRED", false],
  ["NOT_A_MEMBER", false],
  ["NO_QUORUM", true],
])("if `getToken` fails with %s, an existing token file stays: %j", async (code, stays) => {
  const path = join(directory(), "token")
  writeFileSync(path, "at-1")
  const ended = new AbortController()
  const getToken = async (): Promise<never> => {
    throw new QuorateError(code, "retryable", "")
  }
  const session = { getToken, subscribe: () => () => {} } as unknown as Session

  await keepTokenFile(session, parseTokenFileOption(path), contextOf(ended), () => ended.abort())

  expect(existsSync(path)).toBe(stays)
})

/** Writes one token into the file. */
async function writeOnce(path: string, isInPlace = false, profile = directory()): Promise<void> {
  const ended = new AbortController()
  const getToken = async (): Promise<object> => ({ accessToken: "at-2", expiresAt: 9e15 })
  const session = { getToken, subscribe: () => () => {} } as unknown as Session
  const errors: unknown[] = []
  await keepTokenFile(
    session,
    parseTokenFileOption(path, "plain", isInPlace),
    contextOf(ended, profile),
    (error) => {
      errors.push(error)
      ended.abort()
    },
  )
  expect(errors).toEqual([null])
}

describe.runIf(isPosix)("a token file that exists", () => {
  test.each([
    [0o640, 0o640],
    [0o660, 0o660],
    [0o400, 0o600],
    // With the usual umask every new file is like this. On macOS its group has all users.
    [0o644, 0o600],
  ])(
    "with mode %o gets %o, so that its group can still read it, and nobody else",
    async (old, now) => {
      const path = join(directory(), "token")
      writeFileSync(path, "")
      chmodSync(path, old)

      await writeOnce(path)

      expect([readFileSync(path, "utf8"), statSync(path).mode & 0o777]).toEqual(["at-2\n", now])
    },
  )

  test.runIf(process.getuid?.() === 0)("keeps its owner and group", async () => {
    const path = join(directory(), "token")
    writeFileSync(path, "")
    chownSync(path, 1_234, 5_678)

    await writeOnce(path)

    expect(statSync(path)).toMatchObject({ uid: 1_234, gid: 5_678 })
  })
})

test("a token file that is written in place is current for a container that has only the file, and empty after the login", async () => {
  const path = join(directory(), "token")
  const mounted = `${path}.mounted`
  writeFileSync(path, "a longer text than the token")
  linkSync(path, mounted)

  await writeOnce(path, true)
  expect(readFileSync(mounted, "utf8")).toBe("at-2\n")

  const ended = new AbortController()
  const getToken = async (): Promise<never> => {
    throw new QuorateError("LOGIN_REQUIRED", "retryable", "")
  }
  const session = { getToken, subscribe: () => () => {} } as unknown as Session
  await keepTokenFile(session, parseTokenFileOption(path, "plain", true), contextOf(ended), () =>
    ended.abort(),
  )
  expect([path, mounted].map((one) => readFileSync(one, "utf8"))).toEqual(["", ""])
})

test.each([
  ["ten seconds before it expires", 60_000, 50_010],
  ["at its expiry if its lifetime is very short", 3_000, 3_010],
  ["soon if it has only just expired", -5, 15],
])("the token of a token file is checked %s", (_, leftMs, waitMs) => {
  expect(nextCheckMs(leftMs)).toBe(waitMs)
})

test.runIf(isPosix).for(["exists", "is made later"])(
  "a token under a linked folder that %s isn't taken for foreign content",
  async (when) => {
    const [folder, profile, link] = [directory(), directory(), join(directory(), "link")]
    if (when === "exists") symlinkSync(folder, link)
    const file = parseTokenFileOption(join(link, "token"))
    if (when !== "exists") symlinkSync(folder, link)
    const ended = new AbortController()
    const getToken = async (): Promise<object> => ({ accessToken: "at-1", expiresAt: 9e15 })
    const session = { getToken, subscribe: () => () => {} } as unknown as Session
    await keepTokenFile(session, file, contextOf(ended, profile), () => ended.abort())

    await writeOnce(join(when === "exists" ? folder : link, "token"), false, profile)

    expect(readdirSync(folder)).toEqual(["token"])
  },
)

describe("content that quorate didn't write", () => {
  const KEY = '{"other-provider":"its-api-key"}'

  /** A file with a key, and a function that gives it one token. Null means that the login ended. */
  function fileWithKey(isInPlace = false) {
    const [folder, profile] = [directory(), directory()]
    const path = join(folder, "auth.json")
    writeFileSync(path, KEY, { mode: 0o644 })
    const notes: string[] = []
    const give = async (accessToken: string | null): Promise<unknown> => {
      const ended = new AbortController()
      const getToken = async (): Promise<object> => {
        if (accessToken === null) throw new QuorateError("LOGIN_REQUIRED", "login", "")
        return { accessToken, expiresAt: 9e15 }
      }
      const session = { getToken, subscribe: () => () => {} } as unknown as Session
      const file = parseTokenFileOption(path, "plain", isInPlace)
      let reported: unknown
      await keepTokenFile(session, file, contextOf(ended, profile, notes), (error) => {
        reported = error
        ended.abort()
      })
      return reported
    }
    const copies = (): string[] =>
      readdirSync(folder)
        .map((name) => join(folder, name))
        .filter((one) => one !== path)
    return { copies, give, notes, path, profile }
  }

  const read = (path: string): string => readFileSync(path, "utf8")

  function failCopies(...codes: string[]): void {
    for (const code of codes)
      vi.mocked(writeDurably).mockImplementationOnce(() => {
        throw Object.assign(new Error(code), { code })
      })
    onTestFinished(() => void vi.mocked(writeDurably).mockReset())
  }

  test.each([
    ["replaced", "at-1", false],
    ["overwritten", "at-1", true],
    ["removed", null, false],
    ["emptied", null, true],
  ])("is copied before the file is %s, and a warning names the copy", async (_, token, inPlace) => {
    const { copies, give, notes } = fileWithKey(inPlace)

    await give(token)

    const [copy = ""] = copies()
    expect(copies().map(read)).toEqual([KEY])
    expect(statSync(copy).mode & 0o077).toBe(isPosix ? 0 : 0o066)
    expect(notes).toEqual([expect.stringContaining(copy)])
  })

  test("is the only content that is copied, also by a later run, and `reset` leaves the copies", async () => {
    const { copies, give, path, profile } = fileWithKey()

    for (const token of ["at-1", "at-2", null, "at-3"]) await give(token)
    writeFileSync(path, "a second key")
    await give("at-4")
    removeTokenFiles(profile)

    expect(copies().map(read).toSorted()).toEqual(["a second key", KEY])
    expect(existsSync(path)).toBe(false)
  })

  test("doesn't include a token that was left when a run ended between its note and its write", async () => {
    const { copies, give, path } = fileWithKey()
    for (const token of ["at-1", "at-2"]) await give(token)
    writeFileSync(path, "at-1\n")

    await give("at-3")

    expect(copies().map(read)).toEqual([KEY])
  })

  test("is copied into the profile if the folder is read-only, and `reset` leaves it there", async () => {
    const { give, notes, path, profile } = fileWithKey(true)
    failCopies("EROFS")

    expect(await give("at-1")).toBeNull()

    expect(read(path)).toBe("at-1\n")
    await resetProfile(contextOf(new AbortController(), profile))
    const copies = readdirSync(profile)
      .filter((name) => name.startsWith("auth.json"))
      .map((name) => join(profile, name))
    expect(copies.map(read)).toEqual([KEY])
    expect(notes).toEqual([expect.stringContaining(copies[0]!)])
  })

  test.each(["at-1", null])("stays if no folder takes a copy, with the token %j", async (token) => {
    const { give, path } = fileWithKey()
    failCopies("EROFS", "ENOSPC")

    expect(await give(token)).toMatchObject({ message: expect.stringContaining("ENOSPC") })

    expect(read(path)).toBe(KEY)
  })
})

test.each([
  ["write each token", ["a1", "b1", "b2", "a2"]],
  ["are a token apart", ["a1", "a2", "b1", "b2"]],
  ["overwrite each other's newer token", ["a1", "b1", "a2", "a3", "b2", "a4"]],
  ["end the login before one has seen the last token", ["b1", "a1", "a2", "b", "a"]],
])("two members that share a file and %s leave no copy", async (_, steps) => {
  const folder = directory()
  const file = parseTokenFileOption(join(folder, "token"), "{access_token} {expires_at}")
  const profiles = [directory(), directory()]

  for (const [member, number] of steps) {
    const ended = new AbortController()
    const index = member === "a" ? 0 : 1
    const getToken = async (): Promise<object> => {
      if (number === undefined) throw new QuorateError("LOGIN_REQUIRED", "login", "")
      // Their clocks differ.
      return { accessToken: `at-${number}`, expiresAt: 4e12 + index * 1_000 }
    }
    const session = { getToken, subscribe: () => () => {} } as unknown as Session
    await keepTokenFile(session, file, contextOf(ended, profiles[index]), () => ended.abort())
  }

  expect(readdirSync(folder).filter((name) => name !== "token")).toEqual([])
})
