/**
 * Reads types and their comments from the source. It relies on the format of oxfmt, which indents
 * the members of a type by two spaces. TypeScript 7 has no stable parser yet that programs could
 * use.
 */

import { readFileSync } from "node:fs"
import { dirname, join } from "node:path"

import { ROOT } from "../../cluster/programs.ts"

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

/** Finds the declaration that `file` exports or imports by that name. */
export function declarationOf(name: string, file: string): Declaration {
  const found = findDeclaration(name, file)
  if (found === null) throw new Error(`${file} does not know ${name}`)
  return found
}

function findDeclaration(name: string, file: string): Declaration | null {
  const source = readFileSync(join(ROOT, file), "utf8")
  const declared = new RegExp(
    String.raw`${COMMENT}^(export (?:class ${name}\b[^]*?^\}|(?:async )?(?:interface|type|function) ${name}\b[^]*?)\n)(?=\n|\/\*\*|export |$(?![^]))`,
    "gm",
  )
  const own = [...source.matchAll(declared)].find(([text]) => !text.includes("@deprecated"))
  if (own !== undefined) return { file, text: own[2] ?? "", comment: own[1] ?? "" }
  for (const [, names = "", from = ""] of source.matchAll(/\{([^{}]*)\} from "(\.[^"]+)"/g)) {
    if (new RegExp(String.raw`\b${name}\b`).test(names)) {
      return findDeclaration(name, join(dirname(file), from))
    }
  }
  return null
}

/**
 * Returns the members of an interface, followed by those that it inherits. Members of a nested
 * object are named like `cluster.gateway`.
 */
export function membersOf({ file, text }: Declaration): readonly Member[] {
  const [, base = ""] = /^export interface \w+(?: extends ([^{]+))? \{\n/.exec(text) ?? []
  const own = membersIn(text.slice(text.indexOf("{\n") + 2), "").map((one) => ({ ...one, file }))
  const names = new Set(own.map(nameOf))
  return [...own, ...inherited(base, file).filter((one) => !names.has(nameOf(one)))]
}

const nameOf = ({ signature }: Omit<Member, "file">): string => /^[\w.]+/.exec(signature)?.[0] ?? ""

/** Returns the members that come from `Other`, `Omit<Other, "x">` or `Pick<Other, "x" | "y">`. */
function inherited(base: string, file: string): readonly Member[] {
  const [, part, name = ""] = /(?:(Omit|Pick)<\s*)?(\w+)/.exec(base) ?? []
  if (name === "" || name === "Closable") return []
  const listed = [...base.matchAll(/"(\w+)"/g)].map(([, member = ""]) => member)
  return membersOf(declarationOf(name, file)).filter(
    (one) => part === undefined || listed.includes(nameOf(one)) === (part === "Pick"),
  )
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
  return signature.replaceAll(/(?<=[:|] |readonly )[A-Z]\w+(?=$| \||\[\])/g, (name) => {
    const found = findDeclaration(name, file)
    const [, type = ""] = short.exec(found?.text ?? "") ?? []
    if (found === null || type === "" || /[<(]|(?<!\$)\{/.test(type)) return name
    return withTypesSpelledOut({ file: found.file, signature: `: ${type}`, comment: "" }).slice(2)
  })
}
