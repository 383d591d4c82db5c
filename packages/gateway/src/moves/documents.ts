/**
 * Reads the files of other programs as people write them: JSON, TOML, YAML, and lines of
 * `name = value` in sections. Changes one value in such a file and leaves every other byte alone.
 *
 * A change replaces one occurrence of the old value, then reads the whole file again. The change
 * counts only if the wanted value is the only difference. So quotes, comments and order stay, and
 * no parser ever has to write a file.
 */

import { isDeepStrictEqual } from "node:util"

import { parse as parseToml, TomlError } from "smol-toml"
import { isScalar as isYamlScalar, parseDocument, visit } from "yaml"

import { tryOrNull } from "#base/errors"
import { parseLooseJson } from "#base/loose-json"
import { readNameValueLines } from "#base/name-value-lines"
import { isJsonObject, type JsonObject, parseJson, resolveJsonPointer } from "#oauth/json"

export type Scalar = string | number

interface ProgramDocument {
  readonly format: "json" | "toml" | "yaml" | "lines"
  readonly root: JsonObject
}

const LINE = /^([ \t]*(?:export +)?([^\s=:#;[][^\r\n=:]*)[=:][ \t]*)(.*)/gm
/** An unfinished string matches too. Otherwise the search would start again at each `\"` in it. */
const LITERAL = /"(?:[^"\\\n]|\\.)*"?/g
const DATE = /^\d{4}-\d\d-\d\d/
const DEPTH_MAX = 8
/** Some programs allow comments in JSON. */
const JSON_START = /^(?:\s|\/\/[^\n]*\n|\/\*(?:[^*]|\*(?!\/))*\*\/)*\{/
/** Give up after this many occurrences. A value such as `1` can be anywhere. */
const CANDIDATES_MAX = 200

/**
 * One move looks at the same few texts dozens of times, and large YAML is slow to parse. The texts
 * hold tokens, so they are only kept until the next garbage collection.
 */
let recent: WeakRef<Map<string, ProgramDocument>> | null = null
const RECENT_MAX = 8

export function documentOf(text: string): ProgramDocument {
  const known = recent?.deref() ?? new Map<string, ProgramDocument>()
  recent = new WeakRef(known)
  const document = known.get(text) ?? parsed(text)
  if (!known.has(text) && known.size >= RECENT_MAX) known.clear()
  known.set(text, document)
  return document
}

function parsed(text: string): ProgramDocument {
  const plain = text.replace(/^\uFEFF/, "")
  const json = parseJson(plain)
  if (typeof json === "object" && json !== null) return { format: "json", root: json as JsonObject }
  const loose = JSON_START.test(plain) ? parseLooseJson(plain) : null
  if (loose?.ok === true) return { format: "json", root: loose.value as JsonObject }
  const toml = tryOrNull(() => parseToml(plain))
  if (toml !== null) return { format: "toml", root: plainOf(toml) }
  const yaml = yamlIn(plain)
  if (yaml !== null) return { format: "yaml", root: yaml }
  return { format: "lines", root: linesIn(plain) }
}

/** Turns the parsers' own classes, such as TOML's dates, into plain values that can be compared. */
function plainOf(value: unknown): JsonObject {
  return JSON.parse(JSON.stringify(value)) as JsonObject
}

function yamlIn(text: string): JsonObject | null {
  // The library's own check for duplicate keys takes quadratic time.
  const document = parseDocument(text, { logLevel: "silent", uniqueKeys: false })
  let isValid = document.errors.length === 0
  visit(document, {
    Map(_, { items }) {
      const keys = new Set(items.map(({ key }) => (isYamlScalar(key) ? key.value : key)))
      isValid &&= keys.size === items.length
    },
  })
  const root = isValid ? tryOrNull(() => plainOf(document.toJS())) : null
  return isJsonObject(root) ? root : null
}

/** Of two lines or sections with the same name, the first one counts. */
function linesIn(text: string): JsonObject {
  const root = new Map<string, unknown>()
  const file = readNameValueLines(text)
  const sections = new Map(file.sections.map((name) => [name, new Map<string, unknown>()]))
  for (const { name, section, value } of file.lines) {
    const within = section === null ? root : (sections.get(section) ?? root)
    const json = parseJson(value ?? "")
    if (!within.has(name)) within.set(name, isJsonObject(json) ? json : value)
  }
  for (const [name, lines] of sections)
    if (!root.has(name)) root.set(name, Object.fromEntries(lines))
  return Object.fromEntries(root)
}

/**
 * Returns the first syntax error of a file in the format that its name or its beginning suggests.
 * Null if there is none. The text is never quoted, because it may hold a token.
 */
export function syntaxErrorOf(path: string, text: string): string | null {
  const plain = text.replace(/^\uFEFF/, "")
  if (documentOf(plain).format !== "lines") return null
  if (JSON_START.test(plain)) {
    const json = parseLooseJson(plain)
    return json.ok ? null : `is not valid JSON: ${json.problem}`
  }
  if (/\.ya?ml$/i.test(path)) {
    const [error] = parseDocument(plain, { logLevel: "silent", uniqueKeys: false }).errors
    if (error === undefined) return "is not a YAML mapping with unique keys"
    const cause = error.code.toLowerCase().replaceAll("_", " ")
    return `is not valid YAML: line ${error.linePos?.[0].line ?? 1}: ${cause}`
  }
  try {
    if (/\.toml$/i.test(path)) parseToml(plain)
  } catch (error) {
    if (error instanceof TomlError) return `is not valid TOML: line ${error.line}`
  }
  const { lines, unreadable } = readNameValueLines(plain)
  const line = unreadable[0] ?? lines.find(({ value }) => value === null)?.number
  return line === undefined ? null : `has a line that is not understood: line ${line}`
}

/** Returns the text at a place, which is a JSON Pointer. Undefined if there is none. */
export function textAt(text: string, at: string): string | undefined {
  const value = resolveJsonPointer(documentOf(text).root, at)
  return typeof value === "string" ? value : undefined
}

/** Returns all texts and numbers in a file, with their places. */
export function listScalarValues(text: string): readonly (readonly [at: string, value: Scalar])[] {
  return scalarsWithin(documentOf(text).root, "")
}

/** Returns all texts in a file, with their places. */
export function listStringValues(text: string): readonly (readonly [at: string, value: string])[] {
  return listScalarValues(text).filter((one): one is [string, string] => typeof one[1] === "string")
}

function scalarsWithin(value: unknown, at: string): readonly (readonly [string, Scalar])[] {
  if (typeof value === "string" || typeof value === "number") return [[at, value]]
  if (typeof value !== "object" || value === null || at.split("/").length > DEPTH_MAX) return []
  return Object.entries(value).flatMap(([name, one]) =>
    scalarsWithin(one, `${at}/${escapeJsonPointerToken(name)}`),
  )
}

export const escapeJsonPointerToken = (name: string): string =>
  name.replaceAll("~", "~0").replaceAll("/", "~1")

/**
 * Puts `to` at a place.
 *
 * @param to null removes the line.
 * @returns null if the file has no such place, or if the value can't be changed by itself.
 */
export function replaceValueAtPointer(text: string, at: string, to: Scalar | null): string | null {
  const { format, root } = documentOf(text)
  const before = resolveJsonPointer(root, at)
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
  const lines = [...text.matchAll(LINE)].filter((line) => line[2]?.trimEnd() === name)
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
  for (const { 0: section, index } of text.matchAll(/^\uFEFF?[ \t]*\[(?=[^\n]+\])[^\n]*\n/gm)) {
    const from = index + section.length
    yield text.slice(0, from) + line + text.slice(from)
  }
}
