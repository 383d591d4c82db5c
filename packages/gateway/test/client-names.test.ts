import { existsSync } from "node:fs"
import { join } from "node:path"

import { expect, test } from "vitest"

import { problemOfName, revokeClient, readOrCreateClientSecret } from "../src/clients.ts"
import { pretend } from "../../../test/helpers/portable.ts"
import { testDirectory } from "../../../test/io/storage/directory.ts"

test.each([
  ["editor", true, true],
  ["console", true, true],
  ["con.fig", true, false],
  ["NUL", true, false],
  ["com1", true, false],
  ["editor.", true, false],
  ["a/b", false, false],
] as const)("a client may have the name %s: %s, and on Windows: %s", (name, posix, windows) => {
  pretend("linux")
  expect(problemOfName(name) === null).toBe(posix)
  pretend("win32")
  expect(problemOfName(name) === null).toBe(windows)
})

/** True on Windows and macOS. */
const ignoresCase = existsSync(import.meta.filename.toUpperCase())

test("a gateway's client can only be revoked by its exact name", () => {
  const clients = join(testDirectory(), "gateway")
  const secret = readOrCreateClientSecret(clients, "editor")

  expect(revokeClient(clients, "Editor")).toBe(false)

  expect(readOrCreateClientSecret(clients, "editor")).toBe(secret)
})

test.runIf(ignoresCase)(
  "a second client can't get a name that leads to the first one's file",
  () => {
    const clients = join(testDirectory(), "gateway")
    readOrCreateClientSecret(clients, "editor")

    expect(() => readOrCreateClientSecret(clients, "Editor")).toThrow(
      "a client named editor already exists",
    )
  },
)
