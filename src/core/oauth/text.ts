/**
 * Converts bytes to text: UTF-8, UTF-16 and base64url. These functions never throw, because their
 * input may be damaged.
 */

// The only functions of the platform that this folder uses. Node and all browsers have them.
declare const TextDecoder: new (encoding?: "utf-16le") => { decode(bytes: Uint8Array): string }
declare const TextEncoder: new () => { encode(text: string): Uint8Array }
declare const atob: (text: string) => string

/**
 * Reads the text of a response or a file, in UTF-8 or UTF-16. In Windows PowerShell 5, `>` writes
 * UTF-16. UTF-16 is recognised by its byte order mark, or by the zero next to the first letter,
 * because all texts that are read here begin with an ASCII character.
 */
export function decodeText(bytes: Uint8Array): string {
  const [first, second] = bytes
  if (first === undefined || second === undefined) return decodeUtf8(bytes)
  const isMarked = first + second === 0xfe + 0xff && first >= 0xfe
  if (!isMarked && (first === 0) === (second === 0)) return decodeUtf8(bytes)
  const isBigEndian = first === (isMarked ? 0xfe : 0)
  const units = bytes.subarray(0, bytes.length - (bytes.length % 2))
  // Swap the bytes of big-endian text, because Node can't read it without ICU.
  const little = isBigEndian ? units.map((_, at) => units[at ^ 1] ?? 0) : units
  return new TextDecoder("utf-16le").decode(little)
}

/** Reads UTF-8. Drops a byte order mark, and replaces invalid bytes by U+FFFD. Never throws. */
export function decodeUtf8(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes)
}

/** Returns how many bytes a text has in UTF-8. */
export function utf8Length(text: string): number {
  return new TextEncoder().encode(text).length
}

/**
 * Returns the bytes of a base64url text (RFC 4648 §5), with or without padding. Returns null for
 * any other text.
 */
export function decodeBase64Url(text: string): Uint8Array | null {
  const digits = text.replace(/={1,2}$/, "")
  if (!/^[\w-]*$/.test(digits) || digits.length % 4 === 1) return null
  const bytes = atob(digits.replaceAll("-", "+").replaceAll("_", "/"))
  return Uint8Array.from(bytes, (byte) => byte.charCodeAt(0))
}
