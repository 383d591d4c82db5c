// @module-tag smoke

/** Checks the shape of the import graph. Imports of types count like all others. */

import { globSync, readFileSync } from "node:fs"
import { join, sep } from "node:path"

import { describe, expect, test } from "vitest"

import { importedFile } from "../scripts/subpath-imports.ts"

type Graph = ReadonlyMap<string, readonly string[]>

const ROOT = join(import.meta.dirname, "..")
const CYCLE_FILES_MAX = 5
/** Lower this number when the CLI needs fewer. Never raise it. */
const CLI_INTERNALS_MAX = 55

/** The files that a file imports: statically, for their types, or with `import()`. */
function importsOf(path: string, text: string): readonly string[] {
  const found = text.matchAll(/\b(?:from|import\(?)\s*"([.#][^"]+)"/g)
  return [...found].flatMap(([, target = ""]) => importedFile(path, target) ?? [])
}

/** The files that `start` imports, directly or not, and `start` itself. */
function reachableFrom(graph: Graph, start: string): ReadonlySet<string> {
  const reached = new Set([start])
  // The loop also visits the files that it adds.
  for (const file of reached) for (const next of graph.get(file) ?? []) reached.add(next)
  return reached
}

/** The strongly connected components with more than one file. */
function cyclesOf(graph: Graph): readonly (readonly string[])[] {
  const reach = new Map([...graph.keys()].map((file) => [file, reachableFrom(graph, file)]))
  return [...reach].flatMap(([file, reached]) => {
    const cycle = [...reached].filter((other) => reach.get(other)?.has(file)).toSorted()
    return cycle.length > 1 && cycle[0] === file ? [cycle] : []
  })
}

function graphOf(folder: string): Graph {
  return new Map(
    globSync(`${folder}/**/*.ts`, { cwd: ROOT }).map((found) => {
      const path = found.replaceAll(sep, "/")
      return [path, importsOf(path, readFileSync(join(ROOT, path), "utf8"))]
    }),
  )
}

const LIBRARY = graphOf("src")

test("a cycle is found through imports of every kind", () => {
  const texts = {
    "a.ts": 'import type { B } from "./in/b.ts"',
    "in/b.ts": 'export {\n  c,\n} from "../c.ts"',
    "c.ts": 'await import("./d.ts")',
    "d.ts": 'import "./a.ts"\nimport { e } from "./e.ts"',
    "e.ts": "",
  }
  const graph = new Map(Object.entries(texts).map(([path, text]) => [path, importsOf(path, text)]))

  expect(cyclesOf(graph)).toEqual([["a.ts", "c.ts", "d.ts", "in/b.ts"]])
})

test("no import cycle has more than five files", () => {
  expect(LIBRARY.size).toBeGreaterThan(100)
  expect(cyclesOf(LIBRARY).filter((cycle) => cycle.length > CYCLE_FILES_MAX)).toEqual([])
})

// The linter rejects the imports that `.oxlintrc.json` doesn't list.
test("the list of the internals that the CLI may import only shrinks", () => {
  const config = readFileSync(join(ROOT, ".oxlintrc.json"), "utf8")
  const [, list = ""] = /This list may only shrink\.([^\]]+)/.exec(config) ?? []
  const allowed = [...list.matchAll(/"!#internal\/(.+)"/g)].map(([, path = ""]) => `src/${path}.ts`)
  const imported = new Set([...graphOf("packages/cli/src").values()].flat())

  expect(allowed).not.toEqual([])
  expect(allowed.length).toBeLessThanOrEqual(CLI_INTERNALS_MAX)
  expect(
    allowed.filter((path) => !imported.has(path)),
    "unused entries",
  ).toEqual([])
})

describe("the units of a member", () => {
  const LOGIN = /^src\/member\/(?:refresh\/|(?:cluster-login|login|login-runner)\.ts)/
  const MEMBERSHIP = /^src\/member\/membership\//

  test.each([
    ["raft/replicated-log.ts", "the login", LOGIN],
    ["raft/replicated-log.ts", "membership", MEMBERSHIP],
    ["membership/membership.ts", "the login", LOGIN],
    ["cluster-login.ts", "membership", MEMBERSHIP],
  ])("%s imports nothing of %s", (unit, _, other) => {
    const reached = [...reachableFrom(LIBRARY, `src/member/${unit}`)]

    expect(reached).toContain("src/member/state/state-machine.ts")
    expect(reached.filter((file) => other.test(file))).toEqual([])
  })
})
