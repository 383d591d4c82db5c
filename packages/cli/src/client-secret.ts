/**
 * Finds the client secret in a file that the user names: the secret alone, a provider's JSON
 * download, or a settings file. Such a file often holds other secrets too, which the authorization
 * server must never see. Messages never quote a value.
 */

import { quote } from "#base/errors"
import { type Parsed, parseLooseJson } from "#base/loose-json"
import { readNameValueLines } from "#base/name-value-lines"
import { isJsonObject, normalizeFieldName } from "#oauth/json"

interface Field {
  readonly name: string
  /** The JSON object or INI section that has the field. */
  readonly parent: string | null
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
const OF_CLIENT = /(?:client|consumer|oauth2?)secret$/
const ID_SUFFIX = /(?:client)?id$|(?:client|consumer)key$/
const SECRET_SUFFIX = /(?:client|consumer)?secret$/
/** Web frameworks expose the variables with these prefixes, so only the ID has one. */
const PUBLIC_PREFIX = /^(?:(?:next|nuxt|expo)?public|vite|(?:react|vue|ng)app|gatsby)/
/** A prefix that names no service. */
const NEUTRAL_PREFIX = /^(?:o?auth2?|oidc|openid)?$/
/**
 * A value that stands for another: `${NAME}`, `$NAME`, `%NAME%`, `{{ name }}`, `<name>`, a YAML
 * tag.
 */
const REFERENCE = /^[$%{<!*]|\$[({]/
const HINT = "write the secret alone in the file, or as client_secret=..."

/** @param clientId decides between the secrets of several clients. */
export function parseClientSecret(file: string, clientId: string): Parsed<string> {
  const text = file.trim()
  if (text === "") return { ok: false, problem: "is empty" }
  if (JSON_START.test(text)) {
    const json = parseLooseJson(text)
    if (!json.ok) return { ok: false, problem: `is not valid JSON: ${json.problem}` }
    return secretAmong(fieldsIn(json.value, "", DEPTH_MAX), clientId)
  }
  const { lines } = readNameValueLines(text)
  const isSetting = lines.some(({ name, value }) => SETTING.test(name) && !/^=+$/.test(value ?? ""))
  const rows = text.split(/[\r\n]+/).map((row) => row.trim())
  const [alone, ...more] = rows.length === 1 ? rows : rows.filter((row) => !/^(?:#|$)/.test(row))
  if (!isSetting && alone !== undefined && more.length === 0 && !/\s[=#]|[=:]\s/.test(alone))
    return checked(alone.replace(/^(["'])(.+)\1$/, "$2"), "the secret")
  const fields = lines.map(({ name, number, section: parent, value }) => {
    return { name, parent, place: `line ${number}`, value }
  })
  return secretAmong(fields, clientId)
}

function fieldsIn(value: unknown, at: string, depth: number): readonly Field[] {
  if (depth < 0 || !(isJsonObject(value) || Array.isArray(value))) return []
  return Object.entries(value).flatMap(([name, one]: [string, unknown]) =>
    typeof one === "object"
      ? fieldsIn(one, `${at}/${name}`, depth - 1)
      : [{ name, parent: at, place: quote(`${at}/${name}`, 128), value: one }],
  )
}

function secretAmong(fields: readonly Field[], clientId: string): Parsed<string> {
  const names = new Set(fields.map(({ name }) => plain(name)))
  const filled = fields.filter(({ value }) => value !== "")
  const secrets = filled.filter(({ name }) => plain(name).endsWith("secret"))
  const { distant, own, unclaimed } = byClient(secrets, filled, clientId)
  // If the client's own secret is empty, one that stands elsewhere is no substitute for it.
  const empty = fields.filter(({ name, value }) => value === "" && plain(name).endsWith("secret"))
  const isOwnEmpty = byClient(empty, filled, clientId).own.length > 0
  const matching = (among: readonly Field[], test: (name: string) => boolean): readonly Field[] =>
    among.filter(({ name }) => test(plain(name)))
  // The ID beside `GITHUB_SECRET` may be empty, or a variable.
  const hasIdField = (name: string): boolean =>
    name !== "secret" && ["id", "clientid"].some((id) => names.has(name.replace(/secret$/, id)))
  const found = [
    matching(own, (name) => OF_CLIENT.test(name)),
    matching(own, (name) => !OTHER_PURPOSE.test(name)),
    matching(unclaimed, (name) => name === "clientsecret"),
    matching(unclaimed, (name) => OF_CLIENT.test(name)),
    matching(unclaimed, (name) => !OTHER_PURPOSE.test(name) && hasIdField(name)),
    matching(unclaimed, (name) => name === "secret" && names.size === 1),
    matching(distant, (name) => OF_CLIENT.test(name) && !isOwnEmpty),
  ]
  const [first, ...rest] = found.find((matches) => matches.length > 0) ?? []
  if (first === undefined) {
    const whose = secrets.length > own.length + unclaimed.length ? " for this client ID" : ""
    return { ok: false, problem: `has no client secret${whose}`, hint: HINT }
  }
  const other = rest.find(({ value }) => value !== first.value)
  if (other === undefined) return checked(first.value, first.place)
  const problem = `has more than one client secret: ${first.place} and ${other.place}`
  return { ok: false, problem, hint: "copy the correct one into a separate file" }
}

const plain = (name: string): string => normalizeFieldName(name).replaceAll(/[\s.]/g, "")

/**
 * Pairs each secret with the ID that has the same parent and prefix, such as `GITHUB_SECRET` with
 * `GITHUB_ID`. Omits the secrets of other clients.
 *
 * @returns the secrets beside `clientId`, and those without an ID. Of these, the distant ones have
 *   another prefix or parent than `clientId`, so they are more likely another service's.
 */
function byClient(
  secrets: readonly Field[],
  fields: readonly Field[],
  clientId: string,
): Readonly<Record<"own" | "unclaimed" | "distant", readonly Field[]>> {
  const unexposed = ({ name }: Field): string => plain(name).replace(PUBLIC_PREFIX, "")
  const prefixOf = (field: Field, suffix: RegExp): string => unexposed(field).replace(suffix, "")
  const groupOf = (field: Field, suffix: RegExp): string =>
    `${field.parent}\n${prefixOf(field, suffix)}`
  const ids = fields.filter(({ name }) => ID_SUFFIX.test(plain(name)))
  const ownIds = ids.filter(({ value }) => isSameId(value, clientId))
  // Some providers export the key of their database as `id`.
  const otherIds = ids.filter(
    (id) => !ownIds.includes(id) && unexposed(id) !== "id" && isLiteral(id.value),
  )
  const ownGroups = new Set(ownIds.map((id) => groupOf(id, ID_SUFFIX)))
  const otherGroups = new Set(otherIds.map((id) => groupOf(id, ID_SUFFIX)))
  const ownParents = new Set(ownIds.map(({ parent }) => parent))
  const isIn = (groups: ReadonlySet<string>, secret: Field): boolean =>
    groups.has(groupOf(secret, SECRET_SUFFIX))
  const isNear = (secret: Field): boolean =>
    ownGroups.size === 0 ||
    (NEUTRAL_PREFIX.test(prefixOf(secret, SECRET_SUFFIX)) && ownParents.has(secret.parent))
  const withoutId = secrets.filter((one) => !isIn(ownGroups, one) && !isIn(otherGroups, one))
  return {
    own: secrets.filter((secret) => isIn(ownGroups, secret)),
    unclaimed: withoutId.filter(isNear),
    distant: withoutId.filter((secret) => !isNear(secret)),
  }
}

/** A GUID may be in either case, and a long JSON number has lost its last digits. */
function isSameId(value: unknown, clientId: string): boolean {
  return typeof value === "number"
    ? value === Number(clientId)
    : String(value).trim().toLowerCase() === clientId.toLowerCase()
}

function isLiteral(value: unknown): boolean {
  return typeof value === "number" || (typeof value === "string" && !REFERENCE.test(value))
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
