/** Reads and replaces the fields of requests and responses: JSON, forms and multipart forms. */

/** Field names are in lower case, without `_` and `-`, so `refreshToken` is `refreshtoken`. */
export type Fields = Readonly<Record<string, unknown>>
export type Field = readonly [name: string, value: unknown]

const JSON_TOKEN = /("refresh[_-]?token"\s*:\s*)("(?:[^"\\]|\\.)*")/gi
const FORM_TOKEN = /((?:^|[?&])refresh[_-]?token=)([^&]*)/gi
/** A text field of a multipart form (RFC 7578 §4.2). */
const PART = /(; name="([^"]*)"\r\n(?:.+\r\n)*\r\n)([^]*?)(?=\r\n--)/g

export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

const isJson = (text: string): boolean => /^\s*[{[]/.test(text)
const isMultipart = (text: string): boolean => text.startsWith("--")
const plainName = (name: string): string => name.replace(/[_-]/g, "").toLowerCase()

function withPlainNames(fields: Iterable<Field>): Field[] {
  return [...fields].map(([name, value]) => [plainName(name), value])
}

/** Returns the top-level fields of a body or a query string. */
export function fieldsIn(text: string): Field[] {
  if (isJson(text)) return withPlainNames(Object.entries(parseJson(text) ?? {}))
  if (!isMultipart(text)) return withPlainNames(new URLSearchParams(text))
  return withPlainNames([...text.matchAll(PART)].map((part) => [part[2]!, part[3]]))
}

/** Returns the value if it can be a token. */
export function tokenOf(value: unknown): string | undefined {
  return typeof value === "string" && value !== "" ? value : undefined
}

/** Returns the fields of a token response (RFC 6749 §5.1), also from an envelope such as `data`. */
export function tokenFields(body: string): Fields {
  const top = fieldsIn(body)
  const nested = top.flatMap(([, value]) =>
    value && typeof value === "object" ? [withPlainNames(Object.entries(value))] : [],
  )
  const found = [top, ...nested]
    .map((fields): Fields => Object.fromEntries(fields))
    .find((fields) => tokenOf(fields["refreshtoken"]) ?? tokenOf(fields["accesstoken"]))
  return found ?? {}
}

/**
 * Returns the refresh token of a response that is cut off, has other text around its JSON, or has
 * several envelopes. A token of which only a part arrived is not returned.
 */
export function salvagedToken(body: string): unknown {
  const quoted = [...body.matchAll(JSON_TOKEN)][0]?.[2]
  return quoted ? parseJson(quoted) : tokenFields(body.replace(/[^&]*$/, ""))["refreshtoken"]
}

/** Replaces one refresh token in a body or a URL, and changes nothing else. */
export function replaceToken(text: string, old: string, token: string): string {
  if (old === token) return text
  if (isMultipart(text))
    return text.replace(PART, (all, head: string, _, value) => (value === old ? head + token : all))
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
