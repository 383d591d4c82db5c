/** Reads JSON from outside, without exceptions and without assumptions about its content. */

// Node and all browsers have it.
declare const URLSearchParams: new (text: string) => Iterable<readonly [string, string]>

export type JsonObject = Readonly<Record<string, unknown>>

export function isJsonObject(value: unknown): value is JsonObject {
  return typeof value === "object" && value !== null && !Array.isArray(value)
}

/** Returns the value if it is an object. Returns an object without fields for anything else. */
export function asObjectOrEmpty(value: unknown): JsonObject {
  return isJsonObject(value) ? value : {}
}

/** The longest field name to look at. No field that quorate needs has a longer name. */
const NAME_LENGTH_MAX = 64

/** Returns the value, or `undefined` if the text isn't JSON. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

export function isAbsent(value: unknown): boolean {
  return value === undefined || value === null
}

/** Returns the values of all fields with one of these names, in the order of the names. */
export type FieldFinder = (...names: readonly string[]) => readonly unknown[]

/**
 * Finds fields by their names in RFC 6749, in any spelling: `expires_in` also finds `expiresIn` and
 * `ExpiresIn`.
 */
export function fieldFinder(body: JsonObject): FieldFinder {
  const known = Object.entries(body)
    .filter(([name, value]) => name.length <= NAME_LENGTH_MAX && !isAbsent(value))
    .map(([name, value]) => ({ name: normalizeFieldName(name), value }))
  return (...names) =>
    names.flatMap((wanted) => {
      const plain = normalizeFieldName(wanted)
      return known.filter(({ name }) => name === plain).map(({ value }) => value)
    })
}

/** Returns the first of the values that is a text and isn't empty. */
export function firstText(values: readonly unknown[]): string | undefined {
  return values.find((value): value is string => typeof value === "string" && value !== "")
}

/** Returns a field's name as it is in all spellings: `expiresin` for `expires_in`. */
export function normalizeFieldName(name: string): string {
  return name.toLowerCase().replaceAll(/[_-]/g, "")
}

/** Returns the names in a JSON Pointer (RFC 6901). */
export function parseJsonPointer(pointer = ""): readonly string[] {
  const names = pointer.split("/").slice(1)
  return names.map((name) => name.replaceAll("~1", "/").replaceAll("~0", "~"))
}

/** Returns the value to which a JSON Pointer points, or undefined. "" is the whole document. */
export function resolveJsonPointer(document: unknown, pointer = ""): unknown {
  return parseJsonPointer(pointer).reduce<unknown>(
    (value, name) =>
      typeof value === "object" && value !== null && Object.hasOwn(value, name)
        ? (value as JsonObject)[name]
        : undefined,
    document,
  )
}

/** Returns the fields of a body that is a JSON object or a form, or null if it is neither. */
export function parseBody(text: string): JsonObject | null {
  const json = parseJson(text)
  return isJsonObject(json) ? json : parseForm(text)
}

/**
 * Returns the fields of an `application/x-www-form-urlencoded` body, or null if the text doesn't
 * look like one.
 */
export function parseForm(text: string): JsonObject | null {
  if (!/^[A-Za-z_]{1,64}=[^\s<>{}"]*$/.test(text.trim())) return null
  return parseQuery(text.trim())
}

export function parseQuery(text: string): JsonObject {
  return Object.fromEntries(new URLSearchParams(text))
}
