/**
 * Reads files of `name = value` lines: dotenv, INI, shell and PowerShell assignments, and flat
 * YAML. Every command that accepts such a file reads it here.
 */

export interface NameValueLine {
  /** Counted from 1. */
  readonly number: number
  /** The INI section. Null before the first one. */
  readonly section: string | null
  readonly name: string
  /** Without quotation marks and comment. Null if its quotation marks don't pair up. */
  readonly value: string | null
}

export interface NameValueLines {
  readonly lines: readonly NameValueLine[]
  /** The names of all INI sections, including empty ones. */
  readonly sections: readonly string[]
  /** The numbers of the lines that are not blank, a comment, a section or an assignment. */
  readonly unreadable: readonly number[]
}

const COMMENT = /^(?:[#;]|\/\/|rem |@echo |---$)/i
const SECTION = /^\[(.+?)\](?:\s*[#;].*)?$/
/** The words with which shells begin an assignment. */
const KEYWORD = /^(?:(?:export|set|declare -x)\s+|\$env:|\$)/i
/** A comment after a value begins with whitespace, so that a value may contain `#` and `;`. */
const TRAILING_COMMENT = /(?:^|\s)(?:#|;|\/\/\s)/
const DOUBLE_QUOTED = /^("(?:[^"\\]|\\.)*")[;,]?\s*(?:(?:[#;]|\/\/).*)?$/
const SINGLE_QUOTED = /^'([^']*)'[;,]?\s*(?:(?:[#;]|\/\/).*)?$/

export function readNameValueLines(text: string): NameValueLines {
  const lines: NameValueLine[] = []
  const unreadable: number[] = []
  const sections: string[] = []
  for (const [index, raw] of text.split(/\r\n?|\n/).entries()) {
    const line = raw.trim()
    if (line === "" || COMMENT.test(line)) continue
    const heading = SECTION.exec(line)?.[1]
    // cmd.exe quotes the whole assignment: `set "NAME=value"`.
    const assignment = line.replace(/^set "(\w+=.*)"$/i, "$1").replace(KEYWORD, "")
    const at = assignment.search(/[=:]/)
    if (heading !== undefined) sections.push(heading)
    else if (at < 1) unreadable.push(index + 1)
    else {
      const name = assignment.slice(0, at).trim()
      const value = valueOf(assignment.slice(at + 1))
      const section = sections.at(-1) ?? null
      lines.push({ number: index + 1, section, name: name.replace(/^"(.+)"$/, "$1"), value })
    }
  }
  return { lines, sections, unreadable }
}

function valueOf(text: string): string | null {
  const value = text.trim()
  if (value.startsWith("'")) return SINGLE_QUOTED.exec(value)?.[1] ?? null
  if (value.startsWith('"')) return unescaped(DOUBLE_QUOTED.exec(value)?.[1])
  // rclone saves JSON as a value, and its strings may contain anything.
  if (value.startsWith("{") && value.endsWith("}")) return value
  // `NAME=#x` has a value, but `NAME= # x` has only a comment.
  const from = /^[#;]/.test(text) ? 1 : 0
  const at = value.slice(from).search(TRAILING_COMMENT)
  return at === -1 ? value : value.slice(0, from + at).trimEnd()
}

function unescaped(literal: string | undefined): string | null {
  try {
    return literal === undefined ? null : (JSON.parse(literal) as string)
  } catch {
    // Each format has escapes of its own, so the value would be a guess.
    return null
  }
}
