// `release` writes a refresh token into a dotenv or shell file so that its readers get it whole.

import { execFileSync } from "node:child_process"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { parseEnv } from "node:util"

import { parse as parseDotenv } from "dotenv"
import * as fc from "fast-check"
import { expect, test } from "vitest"

import { planLoginRelease } from "../src/commands/gateway/released-file.ts"
import { hasSpecialValueBare } from "../../gateway/src/moves/shell-quoting.ts"
import { isPosix } from "../../../test/helpers/portable.ts"
import { directory } from "../../../test/session/profiles.ts"

const PLACEHOLDER = "quorate-refresh-ours"

/** Releases a file that had `original` in the place of `@`. Null stands for an unknown original. */
function released(file: string, template: string, original: string | null, token: string) {
  const withValue = (value: string): string => template.replaceAll("@", () => value)
  const wasSpecialBare =
    original === null ? undefined : hasSpecialValueBare(file, withValue(original), original)
  writeFileSync(file, withValue(PLACEHOLDER))
  const place = { at: "/TOKEN", placeholder: PLACEHOLDER, wasSpecialBare }
  return planLoginRelease(file, place, token, false)
}

test.each([
  [".env", "TOKEN=@\n", "old", "a.b-c/d+e=*!", "TOKEN=a.b-c/d+e=*!\n", null],
  [".env", "TOKEN=@ # mine\r\nN=1\r\n", "old", "a#b", "TOKEN='a#b' # mine\r\nN=1\r\n", "quoted"],
  [".env", "TOKEN = @\n", "old", "a#b", "TOKEN = 'a#b'\n", "quoted"],
  [".env", "TOKEN=@\nCOPY=@\n", "old", "$&", "TOKEN='$&'\nCOPY='$&'\n", "quoted"],
  ["secrets", "export TOKEN=@\n", "old", "a'b", `export TOKEN="a'b"\n`, "quoted"],
  ["secrets", 'TOKEN="@"\n', "o#ld", "a$b", "TOKEN='a$b'\n", "quoted"],
  ["secrets", 'TOKEN="@"\n', "old", "a#b", 'TOKEN="a#b"\n', null],
  ["secrets", 'export TOKEN="@";\n', "old", "a$b", "export TOKEN='a$b';\n", "quoted"],
  ["secrets", "readonly TOKEN=@\n", "old", "a$b", "readonly TOKEN='a$b'\n", "quoted"],
  ["a.ps1", '$env:TOKEN = "@"\n', "old", "a$b", "$env:TOKEN = 'a$b'\n", "quoted"],
  ["a.psm1", '$Env:TOKEN = "@"\n', "old", "a$b", "$Env:TOKEN = 'a$b'\n", "quoted"],
  ["a.ps1", '$TOKEN = "@"# mine\n', "old", "a$b", "$TOKEN = 'a$b'# mine\n", "quoted"],
  ["a.sh", "  local TOKEN=@\n", "old", "a$b", "  local TOKEN='a$b'\n", "quoted"],
  ["a.sh", "declare -r TOKEN=@\n", "old", "a$b", "declare -r TOKEN='a$b'\n", "quoted"],
  ["secrets", "typeset -g -x TOKEN=@\n", "old", "a$b", "typeset -g -x TOKEN='a$b'\n", "quoted"],
  [".env", "TOKEN=@\n", "o#ld", "a#b", "TOKEN=a#b\n", null],
  [".env", "TOKEN=@\n", null, "a#b", "TOKEN=a#b\n", "unknown"],
  [".env", "TOKEN=@\n", "old", "a'$b", "TOKEN=a'$b\n", "unsuited"],
  [".env", "TOKEN='@'\n", "old", "a'$b", `TOKEN="a'$b"\n`, "unsuited"],
  ["settings", "TOKEN=@\n[other]\na=1\n", "old", "a#b", "TOKEN=a#b\n[other]\na=1\n", null],
  ["settings", "TOKEN = @\n", "old", "a#b", "TOKEN = a#b\n", null],
  ["app.properties", "TOKEN=@\n", "old", "a#b", "TOKEN=a#b\n", null],
])("%s with %j and the original %j gets %j as %j", (name, text, old, token, after, quoting) => {
  expect(released(join(directory(), name), text, old, token)).toMatchObject({ after, quoting })
})

const CHARACTER = fc.oneof(
  fc.constantFrom(..."#$`\\\"' ~:;n".split("")),
  fc.integer({ min: 0x20, max: 0x7e }).map((code) => String.fromCodePoint(code)),
)
const TOKEN = fc.string({ unit: CHARACTER, minLength: 1, maxLength: 6 })
const LINE = fc.constantFrom("TOKEN=@", "export TOKEN=@", "TOKEN='@'", 'TOKEN="@"', "TOKEN=@ # a")

test.runIf(isPosix)(
  "sh, Node and dotenv read any token whole, unless `release` warns",
  async () => {
    const folder = directory()
    const files = (await fc.sample(fc.tuple(LINE, TOKEN), { numRuns: 300, seed: 1 })).flatMap(
      ([line, token], number) => {
        const file = join(folder, `${number}.env`)
        const { after, quoting } = released(file, `A=1\n${line}\nB='2'\n`, "old", token)
        writeFileSync(file, after)
        return quoting === "unsuited" ? [] : [{ file, token }]
      },
    )

    const script = `for file do . "$file"; printf '%s\\n' "$TOKEN"; done`
    const words = ["-c", script, "sh", ...files.map(({ file }) => file)]
    const bySh = execFileSync("sh", words, { cwd: folder, encoding: "utf8" }).split("\n")

    expect(files.length).toBeGreaterThan(250)
    for (const [number, { file, token }] of files.entries()) {
      const [text, whole] = [readFileSync(file, "utf8"), { A: "1", TOKEN: token, B: "2" }]
      expect([bySh[number], parseEnv(text), parseDotenv(text)], text).toEqual([token, whole, whole])
    }
  },
)
