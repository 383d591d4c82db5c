import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"

import { expect, test } from "vitest"

import { describeFailure } from "../../cli/src/failure.ts"
import { QuorateError } from "../../../src/core/base/errors.ts"
import { CLI_HINT_REPLACEMENTS } from "../src/command-words.ts"
import { problemOf } from "../src/problem.ts"

const ROOT = join(import.meta.dirname, "../../..")

function refused(hint: string): QuorateError {
  return new QuorateError("HOLDS_TURN", "refused", "not now", { hint })
}

test.each([
  ["call `takeOver()` or log in again", "run `quorate takeover` or log in again"],
  ["choose another `profile`", "choose another --profile"],
  ["check `status().members`", "check `quorate devices`"],
  ["set `cluster.mdns` on each", "run `quorate up` on each at the same time"],
  ["it must answer `get` and `store`", "it must answer `get` and `store`"],
])("on a terminal and for a gateway's client, %j becomes %j", (hint, expected) => {
  expect(describeFailure(refused(hint)).hint).toBe(expected)
  expect(problemOf(refused(hint)).hint).toBe(expected)
})

test("the command replaces every method and option in the library's hints with its own words", () => {
  const files = globSync("{src,packages/*/src}/**/*.ts", {
    cwd: ROOT,
    exclude: ["packages/cli/**"],
  })
  const source = files.map((path) => readFileSync(join(ROOT, path), "utf8")).join("\n")
  const code = source.replaceAll(/\/\*[\s\S]*?\*\/|^\s*\/\/.*$/gm, "").replaceAll("\\`", "`")
  const named = [...code.matchAll(/`([a-zA-Z]+(?:\([^`$]*\)[.\w]*|: "\w[\w-]*"))`/g)]
    .map(([, name = ""]) => name)
    .filter((name) => !code.includes(`= \`${name}\``))
  const unused = Object.keys(CLI_HINT_REPLACEMENTS).filter((name) => !code.includes(`\`${name}\``))

  expect(named.length).toBeGreaterThan(10)
  expect(named.filter((name) => !Object.hasOwn(CLI_HINT_REPLACEMENTS, name))).toEqual([])
  expect(unused).toEqual([])
})
