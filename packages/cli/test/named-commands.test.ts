/** Messages name commands. Users type them, so each has to exist, with its options. */

import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"

import type { Command } from "commander"
import { expect, test } from "vitest"

import { buildCommandParser } from "../src/command-line.ts"
import { Output } from "../src/terminal/output.ts"

const ROOT = join(import.meta.dirname, "../../..")
const COMMENT = /^\s*(?:\/\*|\*|\/\/)/
const LITERAL = /"(?:[^"\\\n]|\\.)*"|`(?:[^`\\]|\\.)*`/g
/** In backticks, or after a colon. That one ends with its sentence, or with the text. */
const NAMED = /`quorate ([^`]+)`|: quorate ([^ .,;:)"]+(?: [^ ,;)"]*[^ .,;:)"])*)/g

const program = buildCommandParser(new Output(false), new AbortController().signal, () => {})

function namedCommands(): readonly string[] {
  const texts = globSync("{src,packages/*/src}/**/*.ts", { cwd: ROOT }).flatMap((path) => {
    const lines = readFileSync(join(ROOT, path), "utf8").split("\n")
    const code = lines.filter((line) => !COMMENT.test(line)).join("\n")
    return code.match(LITERAL) ?? []
  })
  const found = texts.flatMap((text) => {
    const said = text.slice(1, -1).replaceAll("\\`", "`")
    return [...said.matchAll(NAMED)].map(([, quoted, last]) => quoted ?? last ?? "")
  })
  return [...new Set(found)].toSorted()
}

/** Returns what is wrong with a command line, or null. */
function problemOf(line: string): string | null {
  const options = [program]
  let at: Command = program
  for (const word of line.split(/[\s|]+/)) {
    if (["help", "--help"].includes(word)) return null
    const next = at.commands.find((one) => [one.name(), ...one.aliases()].includes(word))
    if (next !== undefined) options.unshift((at = next))
    else if (/^--[a-z]/.test(word)) {
      const name = word.replace(/=.*/, "")
      if (!options.some((one) => one.options.some(({ long }) => long === name)))
        return `${line}: no ${name}`
    } else if (at === program && !/^[A-Z.$/]/.test(word)) return `${line}: no command ${word}`
  }
  return null
}

test("each command that a message names exists, with its options", () => {
  const named = namedCommands()

  expect(named.map(problemOf).filter((problem) => problem !== null)).toEqual([])
  expect(named.length).toBeGreaterThan(60)
})
