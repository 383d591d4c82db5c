/**
 * Reads types and their comments from the source. It relies on the format of oxfmt, which indents
 * the members of a type by two spaces. TypeScript 7 has no stable parser yet that programs could
 * use.
 */

import { readFileSync } from "node:fs"
import { join } from "node:path"

import { ROOT } from "../../cluster/programs.ts"
import { importedFile } from "../subpath-imports.ts"

export interface Declaration {
  readonly file: string
  /** The text from `export` on, including the comments inside. */
  readonly text: string
  readonly comment: string
}

export interface Member {
  /** The file that declares it. */
  readonly file: string
  /** For example `listen?: readonly string[]`. */
  readonly signature: string
  readonly comment: string
}

const COMMENT = String.raw`(?:^ *\/\*\*((?:(?!\*\/)[^])*)\*\/\n)?`

const read = (file: string): string => readFileSync(join(ROOT, file), "utf8")
const resolve = (file: string, from: string): string => importedFile(file, from) ?? from

/** The files from which `file` exports everything. */
function starExportsOf(file: string): readonly string[] {
  const found = read(file).matchAll(/^export (?:type )?\* from "(.+)"/gm)
  return [...found].map(([, from = ""]) => resolve(file, from))
}

/** Returns every name that `file` exports. */
export function exportsOf(file: string): readonly string[] {
  const statements = read(file).matchAll(
    /^export (?:(?:type )?\{([^}]*)\}|(?:async )?(?:class|const|function|interface|type) (\w+))/gm,
  )
  const own = [...statements].flatMap(
    ([, list, name = ""]) => list?.match(/\w+(?=\s*(?:,|$))/g) ?? [name],
  )
  return [...new Set([...own, ...starExportsOf(file).flatMap(exportsOf)])]
}

/** Finds what `file` exports or imports by that name. A function has one for each overload. */
export function declarationsOf(
  name: string,
  file: string,
): readonly [Declaration, ...Declaration[]] {
  const [first, ...others] = findDeclarations(name, file)
  if (first === undefined) throw new Error(`${file} does not know ${name}`)
  // The last declaration of an overloaded function is its implementation.
  return [first, ...others.slice(0, -1)]
}

function findDeclarations(name: string, file: string): readonly Declaration[] {
  const source = read(file)
  const declared = new RegExp(
    String.raw`${COMMENT}^(export (?:(?:class|interface) ${name}\b[^]*?(?:\{\}|^\})|(?:async )?(?:const|type|function) ${name}\b[^]*?)\n)(?=\n(?! )|\/\*\*|export |$(?![^]))`,
    "gm",
  )
  const own = [...source.matchAll(declared)]
  if (own.length > 0) return own.map(([, comment = "", text = ""]) => ({ file, text, comment }))
  for (const [, names = "", from = ""] of source.matchAll(/\{([^{}]*)\} from "([.#][^"]+)"/g)) {
    const found = new RegExp(String.raw`(?:(\w+) as )?\b${name}\b`).exec(names)
    if (found !== null) return findDeclarations(found[1] ?? name, resolve(file, from))
  }
  return starExportsOf(file).flatMap((other) => findDeclarations(name, other))
}

/**
 * Returns the members of an interface, followed by those that it inherits. Members of a nested
 * object are named like `cluster.gateway`.
 */
export function membersOf({ file, text }: Declaration): readonly Member[] {
  const [, base = ""] = /^export interface \w+(?:<.*>)?\s+extends ([^{]+) \{/.exec(text) ?? []
  const body = text.includes("{\n") ? text.slice(text.indexOf("{\n") + 2) : ""
  const declared = text.startsWith("export class") ? publicPartOf(body) : body
  const own = membersIn(declared, "").map((one) => ({ ...one, file }))
  const names = new Set(own.map(nameOf))
  return [...own, ...inherited(base, file).filter((one) => !names.has(nameOf(one)))]
}

/** Returns the body of a class without its private members and its code. */
function publicPartOf(body: string): string {
  const isPrivate = String.raw`(?:(?:async|get|readonly|static) )*#`
  return body
    .replaceAll(/^( {2}(?:\S.*)?\)(?:: .*)?) \{\n(?:(?: {4}.*)?\n)*? {2}\}$/gm, "$1")
    .replaceAll(
      new RegExp(String.raw`${COMMENT}^ {2}${isPrivate}.*\n(?:(?: {4}|  [)}]).*\n)*`, "gm"),
      "",
    )
    .replaceAll(/^ {2}(?:(?:async|declare|override) )+/gm, "  ")
}

const nameOf = ({ signature }: Omit<Member, "file">): string => /^[\w.]+/.exec(signature)?.[0] ?? ""

/** Returns the members that come from `Other`, `Omit<Other, "x">` or `Pick<Other, "x" | "y">`. */
function inherited(base: string, file: string): readonly Member[] {
  const bases = base.matchAll(/(Omit|Pick)<\s*(\w+)([^>]*)>|(\w+)/g)
  return [...bases].flatMap(([, part, narrowed, keys = "", name = narrowed ?? ""]) => {
    const listed = [...keys.matchAll(/"(\w+)"/g)].map(([, member = ""]) => member)
    return findDeclarations(name, file)
      .filter(({ text }) => text.startsWith("export interface"))
      .flatMap(membersOf)
      .filter((one) => part === undefined || listed.includes(nameOf(one)) === (part === "Pick"))
  })
}

function membersIn(body: string, prefix: string): readonly Omit<Member, "file">[] {
  const member = new RegExp(
    String.raw`${COMMENT}^  (?! |\/|\*|\})((?:.*\n)(?:^(?:    .*|  [}\])>].*)\n)*)`,
    "gm",
  )
  return [...body.matchAll(member)].flatMap(([, comment = "", text = ""]) => {
    const inner = /^(?:readonly )?(\w+\??): (?:\w+ & )?\{\n([^]*)^  \}/m.exec(text)
    if (inner !== null && prefix === "") {
      return membersIn((inner[2] ?? "").replaceAll(/^ {2}/gm, ""), `${inner[1]}.`)
    }
    return [{ signature: `${prefix}${oneLine(text)}`, comment }]
  })
}

/** Returns a type on one line, without the parts that only the compiler needs. */
function oneLine(text: string): string {
  return text
    .replaceAll(/\/\*\*[^]*?\*\//g, "")
    .replaceAll(/ \/\/ (.*)/g, " /* $1 */")
    .replaceAll(/\breadonly (?=\w+\??:)/g, "")
    .replaceAll(/(?<=[^{(,|\s])\n\s+(?=\w+\??:)/g, "; ")
    .replaceAll(/ \| undefined\b/g, "")
    .replaceAll(/\s+/g, " ")
    .replaceAll(/([(<]) | (?=[)>])/g, "$1")
    .replace(/,(?=\))/, "")
    .replace(/ ?\{? ?$/, "")
    .trim()
}

/**
 * Replaces the names of short types with the types themselves, because `"full" | "witness"` says
 * more than `Capability`.
 */
export function withTypesSpelledOut({ file, signature }: Member): string {
  const short = /^export type \w+ = ((?:[\w"]|`\w).*)\n$/
  return signature.replaceAll(/(?<=[:|] |readonly )[A-Z]\w+(?=$| \||\[\])/g, (name, at: number) => {
    const [found] = findDeclarations(name, file)
    const [, type = ""] = short.exec(found?.text ?? "") ?? []
    if (found === undefined || type === "" || /[<(]|(?<!\$)\{/.test(type)) return name
    const member = { file: found.file, signature: `: ${type}`, comment: "" }
    const spelledOut = withTypesSpelledOut(member).slice(2)
    const isElement = signature.startsWith("[]", at + name.length)
    return isElement && spelledOut.includes(" | ") ? `(${spelledOut})` : spelledOut
  })
}
