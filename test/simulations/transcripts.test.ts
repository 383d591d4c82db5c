// @module-tag smoke

// After a change to the protocol, `npx vitest run test/simulations/transcripts --update` writes the new transcripts.

import { readFileSync } from "node:fs"
import { join } from "node:path"

import { expect, test } from "vitest"

import { ROOT } from "../../cluster/programs.ts"
import { TOURS, transcriptOf } from "../../cluster/simulate/transcripts/tours.ts"

const read = (path: string) => readFileSync(join(ROOT, path), "utf8")
const fileOf = (name: string) => `cluster/simulate/transcripts/${name}.txt`

/** A section of Architecture, up to the next heading. */
function section(heading: string): string {
  return read("docs/internals/architecture.md").split(`### ${heading}\n`)[1]!.split("\n#")[0]!
}

const SECTIONS = { refresh: "The path of a refresh", failover: "A failover" }

test.for([...TOURS])("the transcript of a %s is current", async ([name, tour]) => {
  await expect(await transcriptOf(tour)).toMatchFileSnapshot(join(ROOT, fileOf(name)))
})

test.for(Object.entries(SECTIONS))("Architecture quotes the %s in its order", ([name, heading]) => {
  const blocks = [...section(heading).matchAll(/```text\n([^`]+)\n```/g)]
  const quoted = blocks.flatMap(([, block = ""]) => block.split("\n"))
  const missing = [...quoted]
  for (const line of read(fileOf(name)).split("\n")) if (line === missing[0]) missing.shift()

  expect(quoted.length).toBeGreaterThan(10)
  expect(missing).toEqual([])
})

test("each function that the tour names is declared in the file that it names", () => {
  const tour = Object.values(SECTIONS).map(section).join("")
  const named = [...tour.matchAll(/`(#?\w+(?:\.#?\w+)?)`\s\(`([\w/-]+\.ts)`\)/g)]
  const missing = named.filter(([, names = "", path]) =>
    names.split(".").some((name) => {
      const declaration = new RegExp(`(?:function|class|interface|^ |^  async) ${name}\\b`, "m")
      return !declaration.test(read(`src/${path}`))
    }),
  )

  expect(named.length).toBeGreaterThan(20)
  expect(missing.map(([text]) => text)).toEqual([])
})
