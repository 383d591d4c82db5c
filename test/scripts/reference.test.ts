import { writeFileSync } from "node:fs"
import { join } from "node:path"

import { expect, test } from "vitest"

import { apiReference, entryReference } from "../../scripts/reference/api.ts"
import { deadReferences } from "../../scripts/reference/dead-references.ts"
import { declarationsOf } from "../../scripts/reference/declarations.ts"
import { membersOf } from "../../scripts/reference/members.ts"
import { testDirectory } from "../io/storage/directory.ts"

function fileWith(source: string): string {
  const file = join(testDirectory(), "source.ts")
  writeFileSync(file, source)
  return file
}

const SOURCE = `
interface Base {
  readonly kept: number
  readonly omitted: number
}
export interface Options extends Partial<Omit<Base, "omitted">> {
  readonly cluster: {
    /** Its name. */
    readonly name?: string | undefined
  }
  /** Opens it. */
  open(
    path: string,
  ): void
}
export class Store {
  #size = 0
  async read(): Promise<number> {
    return this.#size
  }
}
`

test.each(["  ", "", "\t", "    "])("members are found with the indentation %j", (indent) => {
  const file = fileWith(SOURCE.replaceAll("  ", indent))
  const members = ["Options", "Store"].flatMap((name) => membersOf(declarationsOf(name, file)[0]))

  expect(members.map(({ comment, signature }) => [signature, comment.trim()])).toEqual([
    ["cluster.name?: string", "Its name."],
    ["open(path: string): void", "Opens it."],
    ["kept?: number", ""],
    ["read(): Promise<number>", ""],
  ])
})

test("a signature keeps `| undefined` unless a question mark says the same", () => {
  const signatures = [
    "hint: string | undefined",
    "find(key: string | undefined, options?: { ms?: number }): Token | undefined",
    "read?(): string | undefined",
    "load?: () => string | undefined",
    "list?: readonly (string | undefined)[]",
    "nested?: { id: string | undefined; name?: string }",
  ]
  const file = fileWith(`export interface Options {
    readonly hint: string | undefined
    find(key: string | undefined, options?: { ms?: number | undefined } | undefined): Token | undefined
    read?(): string | undefined
    load?: () => string | undefined
    list?: readonly (string | undefined)[] | undefined
    nested?:
      | { id: string | undefined; name?: string | undefined }
      | undefined
  }`)

  const members = membersOf(declarationsOf("Options", file)[0])

  expect(members.map(({ signature }) => signature)).toEqual(signatures)
})

test("the API reference has sections for entries that are too long for a row", () => {
  const lines = `${apiReference()}\n${entryReference()}`.split("\n")

  expect(lines.filter((line) => line.startsWith("|") && line.length > 400)).toEqual([])
  expect(lines.filter((line) => !line.startsWith("|") && line.includes("\\|"))).toEqual([])
  expect(lines).toContain("### `session.setWitnessStorage`")
  expect(lines).toContain("#### `SessionOptions.key`")
})

const FILES = ["src/a/program.ts", "src/b/program.ts", "src/a/only.ts", "docs/faq.md"]
const deadIn = (comment: string) => deadReferences(fileWith(`/** ${comment} */${SOURCE}`), FILES)

test("a link must lead to a declaration of its file or of the public API", () => {
  const alive = ["Store", "read", "Options.open", "Options.kept", "Session.getToken"]
  const dead = ["Shop", "Store.open", "Options.omitted", "Session.life"]

  expect(deadIn([...alive, ...dead].map((name) => `{@link ${name}}`).join(" "))).toEqual(dead)
})

test("a file name must identify a file", () => {
  expect(deadIn("`only.ts`, `a/program.ts` and `*.d.ts` (docs/faq.md)")).toEqual([])
  expect(deadIn("`gone.ts`, `b/only.ts` and `program.ts` (docs/gone.md)")).toEqual([
    "gone.ts",
    "b/only.ts",
    "program.ts",
    "docs/gone.md",
  ])
})
