// Hints and messages may change in any release, so code decides by an error's `code`, `problem` and
// `statusCause`.

import { globSync, readFileSync } from "node:fs"
import { join, sep } from "node:path"

import { expect, test } from "vitest"

const ROOT = join(import.meta.dirname, "..")
const TEXT = String.raw`(?:[\w.?]*\b(?:hint|message|action)|messageOf\(\w+\))`
const READS_WORDING = new RegExp(
  String.raw`${TEXT}\??\.(?:includes|startsWith|endsWith|match|search|indexOf)\(` +
    String.raw`|\.(?:test|exec)\(\s*${TEXT}(?:\)| \?\?)`,
)

/** These read the messages of other software, which has no code for the case. */
const READ_OTHERS = [
  "packages/cli/src/usage.ts",
  "packages/fleet/src/stores/errors.ts",
  "packages/fleet/src/stores/etcd.ts",
  "packages/fleet/src/stores/postgres.ts",
  "packages/fleet/src/stores/redis-link.ts",
  "src/core/base/late.ts",
  "src/io/files/sqlite.ts",
]

test("no code searches one of quorate's own hints or messages", () => {
  const files = globSync(["src/**/*.ts", "packages/*/src/**/*.ts"], { cwd: ROOT })
    .filter((file) => READS_WORDING.test(readFileSync(join(ROOT, file), "utf8")))
    .map((file) => file.replaceAll(sep, "/"))

  expect(files.toSorted()).toEqual(READ_OTHERS)
})
