/** Reads and replaces the fields of requests and responses: JSON, forms and multipart forms. */

/** Field names are in lower case, without `_` and `-`, so `refreshToken` is `refreshtoken`. */
export type Fields = Readonly<Record<string, unknown>>
export type Field = readonly [name: string, value: unknown]

const JSON_TOKEN = /("refresh[_-]?token"\s*:\s*)("(?:[^"\\]|\\.)*")/gi
const FORM_TOKEN = /((?:^|[?&])refresh[_-]?token=)([^&]*)/gi
const BOUNDARY = "\r\n--"

export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

const isJson = (text: string): boolean => /^\s*[{[]/.test(text)
const isMultipart = (text: string): boolean => text.startsWith("--")
export const canonicalFieldName = (name: string): string => name.replace(/[_-]/g, "").toLowerCase()

function withPlainNames(fields: Iterable<Field>): Field[] {
  return [...fields].map(([name, value]) => [canonicalFieldName(name), value])
}

/** Splits a multipart form (RFC 7578 §4.2). Only the parts that are text fields have a name. */
function partsOf(text: string): { name: string | undefined; head: string; value: string }[] {
  return text.split(BOUNDARY).map((part, index, { length }) => {
    const end = part.indexOf("\r\n\r\n")
    const head = end < 0 || index === length - 1 ? "" : part.slice(0, end + 4)
    return { name: /; name="([^"]*)"\r\n/.exec(head)?.[1], head, value: part.slice(head.length) }
  })
}

/** Returns the top-level fields of a body or a query string. */
export function parseTopLevelFields(text: string): Field[] {
  if (isJson(text)) return withPlainNames(Object.entries(parseJson(text) ?? {}))
  if (!isMultipart(text)) return withPlainNames(new URLSearchParams(text))
  return partsOf(text).flatMap(({ name, value }): Field[] =>
    name ? [[canonicalFieldName(name), value]] : [],
  )
}

/** Returns the value if it can be a token. */
export function asTokenString(value: unknown): string | undefined {
  return typeof value === "string" && value !== "" ? value : undefined
}

/** Returns the fields of a token response (RFC 6749 §5.1), also from an envelope such as `data`. */
export function tokenFields(body: string): Fields {
  const top = parseTopLevelFields(body)
  const nested = top.flatMap(([, value]) =>
    value && typeof value === "object" ? [withPlainNames(Object.entries(value))] : [],
  )
  const [own = {}, ...inner] = [top, ...nested].map((fields): Fields => Object.fromEntries(fields))
  const hasAccess = (fields: Fields): unknown => asTokenString(fields["accesstoken"])
  const hasRefresh = (fields: Fields): unknown => asTokenString(fields["refreshtoken"])
  if (hasAccess(own) || hasRefresh(own)) return own
  const withAccess = inner.filter(hasAccess)
  return withAccess.find(hasRefresh) ?? withAccess[0] ?? inner.find(hasRefresh) ?? {}
}

/** Replaces one refresh token in a body or a URL, and changes nothing else. */
export function replaceToken(text: string, old: string, token: string): string {
  if (old === token) return text
  if (isMultipart(text))
    return partsOf(text)
      .map(({ head, name, value }) => head + (name && value === old ? token : value))
      .join(BOUNDARY)
  if (isJson(text))
    return text.replace(JSON_TOKEN, (all, head: string, value: string) =>
      parseJson(value) === old ? head + JSON.stringify(token) : all,
    )
  return text.replace(FORM_TOKEN, (all, head: string, value: string) =>
    new URLSearchParams(`t=${value}`).get("t") === old ? head + encodeURIComponent(token) : all,
  )
}

/** Returns a part of a JWT without verifying it: 0 is the header, and 1 has the claims. */
export function jwtPart(jwt: unknown, index: 0 | 1): Fields {
  // Most requests have no JWT, and an exception costs more than all other parsing.
  if (typeof jwt !== "string") return {}
  try {
    const part = jwt.split(".")[index]!
    return { ...(JSON.parse(atob(part.replace(/-/g, "+").replace(/_/g, "/"))) as Fields) }
  } catch {
    return {}
  }
}
