/**
 * Recognises texts that users paste by mistake instead of a token: a placeholder from an example, a
 * whole header, or a shortened text.
 */

const PLACEHOLDER =
  /[<>]|^[[{$%].*[\]}%]$|^\$\w+$|^(?:insert|enter|paste|replace)?[ _-]?your[ _-]|^(?:x{3,}|\*+|\.+|-+|redacted|changeme|null|none|undefined)$/i
const SHORTENED = /(?:\.{3}|\u2026|\*{3})/

/**
 * Returns what is wrong, or null if the value may be a token. The message never quotes the value.
 */
export function tokenProblem(name: string, value: unknown): string | null {
  if (typeof value !== "string") return `${name} must be a string`
  const text = value.trim()
  if (text === "") return `${name} is empty`
  if (/^(?:authorization: *)?bearer\s/i.test(text)) {
    return `${name} begins with "Bearer", which belongs to the header: pass only the token`
  }
  if (PLACEHOLDER.test(text)) return `${name} is a placeholder: replace it with the token`
  if (SHORTENED.test(text)) return `${name} is truncated: copy the whole token`
  if (/\s/.test(text))
    return `${name} contains spaces or line breaks, which are not valid in a token`
  return /^[\x21-\x7e]+$/.test(text)
    ? null
    : `${name} contains characters that are not valid in a token`
}
