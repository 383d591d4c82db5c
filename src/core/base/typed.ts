/**
 * Reads words that people type and paste, and prints words that people will type. Shells, chats and
 * word processors put marks around words and turn hyphens into dashes. None of the addresses, names
 * and codes that are read here contain such characters.
 */

/** Zero-width characters, soft hyphens, direction marks and the byte order mark. */
const INVISIBLE = /[\u00ad\u200b-\u200f\u202a-\u202e\u2060-\u2064\ufeff]/g
/** The hyphen, non-breaking hyphen, figure dash, en dash, minus sign and full-width hyphen. */
const HYPHENS = /[\u2010-\u2013\u2212\uff0d]/g
/** Nobody types more than a few quotation marks, and the limit keeps the search linear. */
const MARKS =
  /^(?:["'`\u2018-\u201f\u00ab\u00bb]{1,8}(.*?)["'`\u2018-\u201f\u00ab\u00bb]{1,8}|<([^<>]+)>)$/s

/** The text without blanks and quotation marks around it, and with plain hyphens. */
export function withoutPasteMarks(text: string): string {
  const plain = text.replaceAll(INVISIBLE, "").replaceAll(HYPHENS, "-").trim()
  const [, quoted, linked] = MARKS.exec(plain) ?? []
  const inner = quoted ?? linked
  return inner === undefined ? plain : inner.trim()
}

/**
 * Quotes a word for a command in a hint, for example an address with `?` and `&`. Uses double
 * quotation marks where possible, because `cmd` on Windows knows no others.
 */
export function shellWord(text: string): string {
  if (/^[\w@+:,./-]+$/.test(text)) return text
  return /["$`\\!]/.test(text) ? `'${text.replaceAll("'", String.raw`'\''`)}'` : `"${text}"`
}
