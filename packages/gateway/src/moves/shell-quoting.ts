/**
 * Writes a value into a dotenv or shell file so that `sh`, Node's `parseEnv` and dotenv all read it
 * whole. They give a meaning to characters that quorate's own reader takes literally.
 */

import { basename } from "node:path"

import { readNameValueLines } from "#base/name-value-lines"

/** One of the three readers ends or changes a bare value at these. */
const SPECIAL = /[\s#$`\\"';&|<>()]|(?:^|:)~/
/** No escape works in all three. dotenv may take a final backslash for one. */
const SUITS: Readonly<Record<string, (value: string) => boolean>> = {
  "": (value) => !SPECIAL.test(value),
  "'": (value) => !/['\r\n]|\\$/.test(value),
  '"': (value) => !/["$`\\\r\n]/.test(value),
}

const SHELL_NAME = /^\.env\b|\.(?:env|psm?1|sh)$/i
/** The readers of these formats keep quotes, or have other rules for them. */
const OTHER_NAME = /\.(?:bat|cfg|cmd|ini|properties|py|toml|ya?ml)$/i
const ASSIGNMENT =
  /^(\uFEFF?[ \t]*(?:(?:export|readonly|local|declare|typeset)(?:[ \t]+-\w+)*[ \t]+|\$(?:env:)?)?[\w.-]+([ \t]*=[ \t]*))(["']?)(\S+?)\3(?=\s|$|(?<=["'])[;#])/gim

/** Replaces each assignment of the value. Changes nothing in a file of another kind. */
function replaceAssigned(
  path: string,
  text: string,
  value: string,
  replace: (quote: string) => string,
): string {
  const name = basename(path)
  const isNamed = SHELL_NAME.test(name)
  const hasSections = readNameValueLines(text).sections.length > 0
  if (OTHER_NAME.test(name) || (hasSections && !isNamed)) return text
  return text.replace(
    ASSIGNMENT,
    (whole, start: string, equals: string, quote: string, found: string) =>
      // Spaces around the sign mean INI, unless the file's name says otherwise.
      found === value && (equals === "=" || isNamed) ? start + replace(quote) : whole,
  )
}

/**
 * True if a dotenv or shell file has this value without quotes, despite its special characters. Its
 * program then reads values literally, and would keep quotes, as Docker does.
 */
export function hasSpecialValueBare(path: string, text: string, value: string): boolean {
  const mark = (quote: string): string => (quote === "" ? "" : quote + value + quote)
  return SPECIAL.test(value) && replaceAssigned(path, text, value, mark) !== text
}

/**
 * - `quoted`: the value has got quotes, or other ones.
 * - `unsuited`: no form suits all three readers.
 * - `unknown`: the value needs quotes, but it isn't known whether the program would keep them.
 */
export type Quoting = "quoted" | "unsuited" | "unknown"

/**
 * Puts `value` in the place of each assigned `placeholder`.
 *
 * @param wasSpecialBare the result of {@link hasSpecialValueBare} for the program's own value.
 * @returns the text, and what the user should be told, if anything.
 */
export function assignValue(
  path: string,
  text: string,
  { placeholder, value }: { readonly placeholder: string; readonly value: string },
  wasSpecialBare: boolean | undefined,
): { readonly text: string; readonly quoting: Quoting | null } {
  let quoting: Quoting | null = null
  const written = (quote: string): string => {
    if (SUITS[quote]?.(value) === true) return quote + value + quote
    if (quote === "" && wasSpecialBare !== false && !/[\r\n]/.test(value)) {
      if (wasSpecialBare === undefined) quoting = "unknown"
      return value
    }
    const other = ["'", '"'].find((one) => SUITS[one]?.(value))
    quoting = other === undefined ? "unsuited" : "quoted"
    return other === undefined ? readableByQuorate(quote, value) : other + value + other
  }
  return { text: replaceAssigned(path, text, placeholder, written), quoting }
}

/** Keeps the quotes if quorate can read the value in them. It can always read a JSON string. */
function readableByQuorate(quote: string, value: string): string {
  const plain = quote + value + quote
  return readNameValueLines(`A=${plain}`).lines[0]?.value === value ? plain : JSON.stringify(value)
}
