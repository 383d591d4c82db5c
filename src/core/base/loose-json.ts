/**
 * Reads JSON the way people write, print and paste it: with an extra comma, comments, curly
 * quotation marks, Python's words, or other text around it. Each of these has only one possible
 * meaning. Anything else is reported by its line number and never quoted, because it may hold a
 * token.
 */

/** A checked value, or a message for the user that says what is wrong with the text. */
export type Parsed<T> =
  | { readonly ok: true; readonly value: T }
  | { readonly ok: false; readonly problem: string; readonly hint?: string }

/** Each opening quotation mark with the marks that may close it. */
const QUOTES: Readonly<Record<string, string>> = {
  '"': '"',
  "'": "'",
  "\u201c": '\u201d\u201c"',
  "\u201e": '\u201c\u201d"',
  "\u201d": '\u201d"',
  "\u2018": "\u2019'",
  "\u2019": "\u2019'",
}
const SPACE = /(?:\s|\/\/.*|#.*|\/\*[^]*?\*\/)*/y
const NUMBER = /[-+]?\d+(?:\.\d+)?(?:[eE][-+]?\d+)?(?![\w.])/y
const WORD = /[A-Za-z_$][\w$-]*/y
const WORDS: ReadonlyMap<string, unknown> = new Map<string, unknown>([
  ["true", true],
  ["True", true],
  ["false", false],
  ["False", false],
  ["null", null],
  ["None", null],
  ["undefined", null],
])
/** What other quotation marks allow in a string, and how JSON writes it. */
const STRICT_ESCAPES: Readonly<Record<string, string>> = { '"': '\\"', "\\'": "'", "\t": "\\t" }
const DEPTH_MAX = 64

/**
 * Describes the problem of a text that was read as UTF-8 but was saved in another encoding. Null if
 * there is none. Without this check, names in the text would silently be wrong.
 */
export function encodingProblem(text: string): string | null {
  return text.includes("\ufffd") ? "it is not in UTF-8: save it in that encoding" : null
}

/** The only JSON value in the text. */
export function parseLooseJson(text: string): Parsed<unknown> {
  try {
    return { ok: true, value: JSON.parse(text) }
  } catch {
    return new Reader(text).document()
  }
}

/** Where a member of an object is in the text. */
export interface MemberSpan {
  readonly name: string
  /** Where the name begins and ends. */
  readonly from: number
  readonly nameEnd: number
  /** Where the value begins and ends. */
  readonly start: number
  readonly end: number
  /** The position of the comma after it. Null if there is none. */
  readonly comma: number | null
}

export interface JsonFile {
  readonly root: unknown
  /** For each object, the position of its opening brace and of its members. */
  readonly spans: ReadonlyMap<object, { start: number; members: readonly MemberSpan[] }>
}

/**
 * Reads a file that will be edited in place. Only comments may surround its value, because other
 * text may be the remainder of an interrupted write.
 */
export function parseJsonFile(text: string): Parsed<JsonFile> {
  return new Reader(text).file()
}

class Problem extends Error {}

class Reader {
  readonly #text: string
  readonly #spans = new Map<object, { start: number; members: readonly MemberSpan[] }>()
  #at = 0

  constructor(text: string) {
    this.#text = text
  }

  document(): Parsed<unknown> {
    const text = this.#text
    if (text.trim() === "") return { ok: false, problem: "it is empty" }
    const start = /^\s*\[/.test(text) ? text.indexOf("[") : text.indexOf("{")
    if (start === -1) return { ok: false, problem: "it is not JSON" }
    this.#at = start
    return this.#located(() => {
      const value = this.#value(0)
      if (text.includes("{", this.#at)) throw new Problem("another object begins")
      return value
    })
  }

  file(): Parsed<JsonFile> {
    return this.#located(() => {
      this.#take(SPACE)
      if (!/[[{]/.test(this.#text[this.#at] ?? "")) throw new Problem("it is not JSON")
      const root = this.#value(0)
      this.#take(SPACE)
      if (this.#at < this.#text.length) throw new Problem("more text follows the last bracket")
      return { root, spans: this.#spans }
    })
  }

  /** Adds the line number to a problem. */
  #located<T>(read: () => T): Parsed<T> {
    try {
      return { ok: true, value: read() }
    } catch (error) {
      if (!(error instanceof Problem)) throw error
      const line = this.#text.slice(0, this.#at).split("\n").length
      return { ok: false, problem: `line ${line}: ${error.message}` }
    }
  }

  #value(depth: number): unknown {
    this.#take(SPACE)
    if (depth > DEPTH_MAX) throw new Problem("it is nested too deeply")
    const char = this.#text[this.#at] ?? ""
    if (char === "{") return this.#object(depth)
    if (char === "[") return this.#list("]", () => this.#value(depth + 1))
    if (char in QUOTES) return this.#string()
    const number = this.#take(NUMBER)
    if (number !== "") return Number(number)
    const word = this.#take(WORD)
    if (WORDS.has(word)) return WORDS.get(word)
    if (char === "") throw new Problem("it ends in the middle")
    throw new Problem("a value is missing, or its quotation marks")
  }

  #object(depth: number): object {
    const start = this.#at
    const members = this.#list("}", () => this.#member(depth))
    const object = Object.fromEntries(members.map(({ name, value }) => [name, value]))
    this.#spans.set(object, { start, members })
    return object
  }

  /** Reads a list and its brackets. There may be a comma after the last item. */
  #list<T>(end: string, item: () => T): T[] {
    const items: T[] = []
    this.#at += 1
    for (;;) {
      this.#take(SPACE)
      if (this.#text[this.#at] === end) break
      items.push(item())
      this.#take(SPACE)
      const next = this.#text[this.#at]
      if (next === undefined) throw new Problem("it ends in the middle")
      if (next === ",") this.#at += 1
      else if (next !== end) throw new Problem("a comma is missing, or a quotation mark")
    }
    this.#at += 1
    return items
  }

  #member(depth: number): MemberSpan & { readonly value: unknown } {
    const from = this.#at
    const isQuoted = (this.#text[from] ?? "") in QUOTES
    const name = isQuoted ? this.#string() : this.#take(WORD)
    if (!isQuoted && name === "") throw new Problem("a name is missing")
    const nameEnd = this.#at
    this.#take(SPACE)
    if (this.#text[this.#at] !== ":") throw new Problem("a colon is missing, or a quotation mark")
    this.#at += 1
    this.#take(SPACE)
    const start = this.#at
    const value = this.#value(depth + 1)
    const end = this.#at
    this.#take(SPACE)
    const comma = this.#text[this.#at] === "," ? this.#at : null
    return { name, from, nameEnd, start, end, comma, value }
  }

  #string(): string {
    const start = this.#at
    const ends = QUOTES[this.#text[start] ?? ""] ?? ""
    for (let at = start + 1; at < this.#text.length; at += 1) {
      const char = this.#text[at] ?? ""
      if (char === "\\") at += 1
      else if (char === "\n") break
      else if (ends.includes(char)) {
        this.#at = at + 1
        return this.#plain(this.#text.slice(start + 1, at))
      }
    }
    throw new Problem("a quotation mark is missing")
  }

  #plain(raw: string): string {
    const strict = raw.replaceAll(/\\[^]|["\t]/g, (found) => STRICT_ESCAPES[found] ?? found)
    try {
      return JSON.parse(`"${strict}"`) as string
    } catch {
      throw new Problem("an escape sequence is invalid")
    }
  }

  #take(pattern: RegExp): string {
    pattern.lastIndex = this.#at
    const [found = ""] = pattern.exec(this.#text) ?? []
    this.#at += found.length
    return found
  }
}
