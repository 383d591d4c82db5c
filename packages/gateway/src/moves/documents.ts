/**
 * Reads the files of other programs as people write them: JSON, TOML, YAML, and lines of
 * `name = value` in sections. Changes one value in such a file and leaves every other byte alone.
 *
 * A change replaces one occurrence of the old value, then reads the whole file again. The change
 * counts only if the wanted value is the only difference. So quotes, comments and order stay, and
 * no parser ever has to write a file.
 */

import { isDeepStrictEqual } from "node:util"

import { parse as parseToml } from "smol-toml"
import { parseDocument } from "yaml"

import { attempt } from "../../../../src/core/base/errors.ts"
import { parseLooseJson } from "../../../../src/core/base/loose-json.ts"
import {
  isJsonObject,
  type JsonObject,
  parseJson,
  pointedAt,
} from "../../../../src/core/oauth/json.ts"

export type Scalar = string | number

interface ProgramDocument {
  readonly format: "json" | "toml" | "yaml" | "lines"
  readonly root: JsonObject
}

const SECTION = /^(?=[ \t]*\[[^\n]+\][ \t\r]*$)/m
const LINE = /^([ \t]*(?:export +)?([^\s=:#;[][^\n=:]*?)[ \t]*[=:][ \t]*)(.*?)(?=[ \t\r]*$)/gm
const QUOTED = /^(["'])(.*)\1[ \t]*(?:[#;].*)?$/
const LITERAL = /"(?:[^"\\\n]|\\.)*"/g
const DATE = /^\d{4}-\d\d-\d\d/
const DEPTH_MAX = 8
/** Some programs allow comments in JSON. */
const JSON_START = /^(?:\s|\/\/.*|\/\*[^]*?\*\/)*\{/
/** Give up after this many occurrences. A value such as `1` can be anywhere. */
const CANDIDATES_MAX = 200

export function documentOf(text: string): ProgramDocument {
  const plain = text.replace(/^\uFEFF/, "")
  const json = parseJson(plain)
  if (typeof json === "object" && json !== null) return { format: "json", root: json as JsonObject }
  const loose = JSON_START.test(plain) ? parseLooseJson(plain) : null
  if (loose?.ok === true) return { format: "json", root: loose.value as JsonObject }
  const toml = attempt(() => parseToml(plain))
  if (toml !== null) return { format: "toml", root: plainOf(toml) }
  const yaml = yamlIn(plain)
  if (yaml !== null) return { format: "yaml", root: yaml }
  return { format: "lines", root: linesIn(plain) }
}

/** Turns the parsers' own classes, such as TOML's dates, into plain values that can be compared. */
function plainOf(parsed: unknown): JsonObject {
  return JSON.parse(JSON.stringify(parsed)) as JsonObject
}

function yamlIn(text: string): JsonObject | null {
  const document = parseDocument(text, { logLevel: "silent" })
  if (document.errors.length > 0) return null
  const root = attempt(() => plainOf(document.toJS()))
  return isJsonObject(root) ? root : null
}

function linesIn(text: string): JsonObject {
  const entries = text.split(SECTION).flatMap((part): [string, unknown][] => {
    const section = /^[ \t]*\[([^\n]+)\]/.exec(part)?.[1]
    const lines = [...part.matchAll(LINE)].map(([, , name = "", value = ""]): [string, unknown] => [
      name,
      valueIn(value),
    ])
    return section === undefined ? lines : [[section, firstOfEach(lines)]]
  })
  return firstOfEach(entries)
}

/** If two lines or sections have the same name, the first one counts. */
function firstOfEach(entries: readonly (readonly [string, unknown])[]): JsonObject {
  const found = new Map<string, unknown>()
  for (const [name, value] of entries) if (!found.has(name)) found.set(name, value)
  return Object.fromEntries(found)
}

/** Returns null if the value begins with a quotation mark and the rest is not understood. */
function valueIn(value: string): unknown {
  const json = parseJson(value)
  if (isJsonObject(json) || typeof json === "string") return json
  const [, mark = "", within = ""] = QUOTED.exec(value) ?? []
  if (mark === "") return /^["']/.test(value) ? null : value
  return within.includes(mark) || within.includes("\\") ? null : within
}

/** Returns the text at a place, which is a JSON Pointer. Undefined if there is none. */
export function textAt(text: string, at: string): string | undefined {
  const value = pointedAt(documentOf(text).root, at)
  return typeof value === "string" ? value : undefined
}

/** Returns all texts and numbers in a file, with their places. */
export function scalarsIn(text: string): readonly (readonly [at: string, value: Scalar])[] {
  return scalarsWithin(documentOf(text).root, "")
}

/** Returns all texts in a file, with their places. */
export function textsIn(text: string): readonly (readonly [at: string, value: string])[] {
  return scalarsIn(text).filter((one): one is [string, string] => typeof one[1] === "string")
}

function scalarsWithin(value: unknown, at: string): readonly (readonly [string, Scalar])[] {
  if (typeof value === "string" || typeof value === "number") return [[at, value]]
  if (typeof value !== "object" || value === null || at.split("/").length > DEPTH_MAX) return []
  return Object.entries(value).flatMap(([name, one]) =>
    scalarsWithin(one, `${at}/${escaped(name)}`),
  )
}

export const escaped = (name: string): string => name.replaceAll("~", "~0").replaceAll("/", "~1")

/**
 * Puts `to` at a place.
 *
 * @param to null removes the line.
 * @returns null if the file has no such place, or if the value can't be changed by itself.
 */
export function withValue(text: string, at: string, to: Scalar | null): string | null {
  const { format, root } = documentOf(text)
  const before = pointedAt(root, at)
  if (before === (to ?? undefined)) return text
  const isScalar = typeof before === "string" || typeof before === "number"
  if (!isScalar && before !== undefined) return null
  const wanted = replaced(root, namesOf(at), to)
  if (wanted === null) return null
  const name = namesOf(at).at(-1) ?? ""
  const candidates = isScalar ? changed(text, name, before, to) : added(text, name, to, format)
  let tries = 0
  for (const changed of candidates) {
    if (isDeepStrictEqual(documentOf(changed).root, wanted)) return changed
    if ((tries += 1) >= CANDIDATES_MAX) return null
  }
  return null
}

const namesOf = (at: string): readonly string[] =>
  at
    .split("/")
    .slice(1)
    .map((name) => name.replaceAll("~1", "/").replaceAll("~0", "~"))

/** Copies the document with `to` at the place. Returns null if the place's parent doesn't exist. */
function replaced<T>(within: T, [name, ...rest]: readonly string[], to: Scalar | null): T | null {
  if (name === undefined || typeof within !== "object" || within === null) return null
  const copy = (Array.isArray(within) ? [...(within as unknown[])] : { ...within }) as Record<
    string,
    unknown
  >
  if (rest.length > 0) copy[name] = replaced(copy[name], rest, to)
  else if (to === null) delete copy[name]
  else copy[name] = to
  return copy[name] === null ? null : (copy as T)
}

/**
 * Yields texts in which one occurrence of the value was replaced. If `to` is null, it was removed
 * with its name.
 */
function* changed(
  text: string,
  name: string,
  before: Scalar,
  to: Scalar | null,
): Generator<string> {
  const put = (from: number, length: number, value: string): string =>
    text.slice(0, from) + value + text.slice(from + length)
  const old = String(before)
  const lines = [...text.matchAll(LINE)].filter((line) => line[2] === name)
  if (to === null) {
    for (const { index } of lines) {
      const next = text.indexOf("\n", index) + 1
      yield put(index, (next === 0 ? text.length : next) - index, "")
    }
    const member = `"${name}"\\s*:\\s*${JSON.stringify(before).replaceAll(/\W/g, "\\$&")}`
    for (const pattern of [`,\\s*${member}`, `${member}\\s*,\\s*`, member])
      for (const { 0: found, index } of text.matchAll(new RegExp(pattern, "g")))
        yield put(index, found.length, "")
    return
  }
  for (let at = text.indexOf(old); at >= 0 && old !== ""; at = text.indexOf(old, at + 1))
    yield put(at, old.length, String(to))
  // The parser writes TOML's dates in another form than the file. So only their year is replaced.
  if (DATE.test(old) && DATE.test(String(to)))
    for (const { index } of text.matchAll(new RegExp(old.slice(0, 10), "g")))
      yield put(index, 4, String(to).slice(0, 4))
  for (const { 0: literal, index } of text.matchAll(LITERAL))
    if (parseJson(literal) === before) yield put(index, literal.length, JSON.stringify(to))
  for (const { 1: start = "", 3: value = "", index } of lines)
    if (value === "" && old === "") yield put(index + start.length, 0, String(to))
}

/** Yields texts with a new line for a name that the section doesn't have yet. */
function* added(
  text: string,
  name: string,
  to: Scalar | null,
  format: ProgramDocument["format"],
): Generator<string> {
  if (to === null || format === "json" || format === "yaml") return
  const end = text.includes("\r\n") ? "\r\n" : "\n"
  const value = format === "toml" ? JSON.stringify(to) : to
  const line = `${name} = ${value}${end}`
  for (const { 0: section, index } of text.matchAll(/^[ \t]*\[[^\n]+\][ \t\r]*\n/gm)) {
    const from = index + section.length
    yield text.slice(0, from) + line + text.slice(from)
  }
}
