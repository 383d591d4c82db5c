// On Windows, a path such as `/etc/machine-id` leads to the drive of the working directory.

import { hash } from "node:crypto"
import fs, { statSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, test } from "vitest"

import { readAuthorities } from "../../../src/io/http/authorities.ts"
import { readBootId } from "../../../src/io/machine/clock.ts"
import { fileLocationFingerprints } from "../../../src/io/machine/store-location.ts"
import { isContainer } from "../../../src/io/network/machine.ts"
import { testDirectory } from "../storage/directory.ts"
import { imitate, replaceIn, setVariables } from "./imitated.ts"

test("on Windows, a store's place doesn't depend on the drive of the working directory", () => {
  const file = join(testDirectory(), "state.db")
  writeFileSync(file, "")
  // Existing stores contain this mark.
  const mark = hash("sha256", ` ${statSync(file, { bigint: true }).ino}`).slice(0, 32)
  imitate("win32")
  replaceIn(fs, { readFileSync: () => "the ID of a Linux on this drive" })

  expect(fileLocationFingerprints(file)).toEqual([mark, mark])
})

test.each([
  ["the boot's ID", readBootId],
  ["a container's mounts", isContainer],
  ["certificate authorities", readAuthorities],
])("on Windows, no Unix path is searched for %s", (_, read) => {
  const paths: string[] = []
  const record = (path: string): never => {
    paths.push(path)
    throw new Error("no such file")
  }
  setVariables({ NODE_EXTRA_CA_CERTS: undefined, SSL_CERT_FILE: undefined })
  imitate("win32")
  replaceIn(fs, { readFileSync: record, statSync: record })

  read()

  expect(paths.filter((path) => path.startsWith("/"))).toEqual([])
})
