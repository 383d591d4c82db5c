import {
  chmodSync,
  chownSync,
  existsSync,
  linkSync,
  readFileSync,
  statSync,
  writeFileSync,
} from "node:fs"
import { join } from "node:path"

import { describe, expect, test } from "vitest"

import { keepTokenFile, parseTokenFileOption } from "../src/token-file.ts"
import { type ErrorCode, QuorateError } from "../../../src/core/base/errors.ts"
import { nextCheckMs } from "../../../src/session/tokens/follow-token.ts"
import type { Session } from "../../../src/session/types.ts"
import { directory } from "../../../test/session/profiles.ts"
import { isPosix } from "../../../test/helpers/portable.ts"

const contextOf = ({ signal }: AbortController) => ({ signal, profile: directory() })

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
async function writeOnce(path: string, isInPlace = false): Promise<void> {
  const ended = new AbortController()
  const getToken = async (): Promise<object> => ({ accessToken: "at-2", expiresAt: 9e15 })
  const session = { getToken, subscribe: () => () => {} } as unknown as Session
  const errors: unknown[] = []
  await keepTokenFile(
    session,
    parseTokenFileOption(path, "plain", isInPlace),
    contextOf(ended),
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
