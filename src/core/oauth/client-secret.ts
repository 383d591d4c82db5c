/**
 * Finds the client secret in a file that the user names: the secret alone, a provider's JSON
 * download, or a settings file. Such a file often holds other secrets too, which the authorization
 * server must never see. Messages never quote a value.
 */

import { quote } from "../base/errors.ts"
import { type Parsed, parseLooseJson } from "../base/loose-json.ts"
import { readNameValueLines } from "../base/name-value-lines.ts"
import { isJsonObject, plainName } from "./json.ts"

interface Field {
  readonly name: string
  /** Names the field in a message. */
  readonly place: string
  readonly value: unknown
}

const DEPTH_MAX = 4
const JSON_START = /^(?:\s|\/\/[^\n]*\n)*(?:\[\s*)?\{\s*(?:["'\u201c/}]|\w+\s*:)/
/**
 * A secret may contain `=` or `:`. So a single line is only an assignment if it has such a name.
 */
const SETTING = /(?:^|[\s_.-]|client)(?:secret|id|key|token|password)$/i
const OTHER_PURPOSE = /session|cookie|jwt|webhook|signing/
const HINT = "write the secret alone in the file, or as client_secret=..."

export function parseClientSecret(file: string): Parsed<string> {
  const text = file.trim()
  if (text === "") return { ok: false, problem: "is empty" }
  if (JSON_START.test(text)) {
    const json = parseLooseJson(text)
    if (!json.ok) return { ok: false, problem: `is not valid JSON: ${json.problem}` }
    return secretAmong(fieldsIn(json.value, "", DEPTH_MAX))
  }
  const { lines } = readNameValueLines(text)
  const isSetting = lines.some(({ name, value }) => SETTING.test(name) && !/^=+$/.test(value ?? ""))
  const rows = text.split(/[\r\n]+/).map((row) => row.trim())
  const [alone, ...more] = rows.length === 1 ? rows : rows.filter((row) => !/^(?:#|$)/.test(row))
  if (!isSetting && alone !== undefined && more.length === 0 && !/\s[=#]|[=:]\s/.test(alone))
    return checked(alone.replace(/^(["'])(.+)\1$/, "$2"), "the secret")
  return secretAmong(
    lines.map(({ name, number, value }) => ({ name, place: `line ${number}`, value })),
  )
}

function fieldsIn(value: unknown, at: string, depth: number): readonly Field[] {
  if (depth < 0 || !(isJsonObject(value) || Array.isArray(value))) return []
  return Object.entries(value).flatMap(([name, one]: [string, unknown]) =>
    typeof one === "object"
      ? fieldsIn(one, `${at}/${name}`, depth - 1)
      : [{ name, place: quote(`${at}/${name}`, 128), value: one }],
  )
}

function secretAmong(fields: readonly Field[]): Parsed<string> {
  const names = new Set(fields.map(({ name }) => plain(name)))
  const filled = fields.filter(({ value }) => value !== "")
  const tests = [
    (name: string) => name === "clientsecret",
    (name: string) => /(?:client|consumer|oauth2?)secret$/.test(name),
    (name: string) => belongsToClient(name, names),
  ]
  const found = tests.map((test) => filled.filter(({ name }) => test(plain(name))))
  const [first, ...rest] = found.find((matches) => matches.length > 0) ?? []
  if (first === undefined) return { ok: false, problem: "has no client secret", hint: HINT }
  const other = rest.find(({ value }) => value !== first.value)
  if (other === undefined) return checked(first.value, first.place)
  const problem = `has more than one client secret: ${first.place} and ${other.place}`
  return { ok: false, problem, hint: "copy the correct one into a separate file" }
}

const plain = (name: string): string => plainName(name).replaceAll(/[\s.]/g, "")

/** True for `GITHUB_SECRET` beside `GITHUB_ID`, and for `secret` if it is the only setting. */
function belongsToClient(name: string, names: ReadonlySet<string>): boolean {
  if (!name.endsWith("secret") || OTHER_PURPOSE.test(name)) return false
  const prefix = name.slice(0, -"secret".length)
  if (prefix === "") return names.size === 1
  return names.has(`${prefix}id`) || names.has(`${prefix}clientid`)
}

function checked(value: unknown, place: string): Parsed<string> {
  const refuse = (what: string): Parsed<string> => ({
    ok: false,
    problem: `cannot be used: ${place} ${what}`,
    hint: HINT,
  })
  if (value === null) return refuse("has an unexpected quotation mark or backslash")
  if (typeof value !== "string") return refuse("is not a string")
  if (/^\$[({].*[)}]$|^<.*>$|^[|>][-+]?$/.test(value)) return refuse("is only a placeholder")
  if (value.includes("\ufffd")) return refuse("is not in UTF-8")
  return /[\r\n]/.test(value) ? refuse("has a line break") : { ok: true, value }
}
