/** Lists the members of interfaces, classes and unions, as the reference shows them. */

import { type Node, traverseFast } from "@babel/types"

import { type Declaration, findDeclarations } from "./declarations.ts"
import { docCommentOf, nameOf, sourceFile, textOf } from "./source-file.ts"

export interface Member {
  /** The file that declares it. */
  readonly file: string
  /** For a member of a nested object, the name of that object. */
  readonly name: string
  /** For example `listen?: readonly string[]`, or `cluster.gateway: string` in a nested object. */
  readonly signature: string
  readonly comment: string
}

/** Returns the public members of a class, or those of an interface and then its inherited ones. */
export function membersOf({ file, node }: Declaration): readonly Member[] {
  if (node.type === "ClassDeclaration") return membersIn(file, node.body.body)
  if (node.type !== "TSInterfaceDeclaration") return []
  const own = membersIn(file, node.body.body)
  const others = (node.extends ?? []).flatMap((base) => inheritedFrom(file, base))
  return [...own, ...others.filter(({ name }) => !own.some((one) => one.name === name))]
}

/** Returns the members of a base such as `Other`, `Partial<Other>` or `Omit<Other, "x" | "y">`. */
function inheritedFrom(file: string, base: Node | undefined): readonly Member[] {
  if (base?.type !== "TSInterfaceHeritage" && base?.type !== "TSTypeReference") return []
  const name = nameOf("typeName" in base ? base.typeName : base.expression)
  const [whole, keys] = base.typeArguments?.params ?? []
  if (name === "Partial") {
    return inheritedFrom(file, whole).map((one) => ({
      ...one,
      signature: one.signature.replace(/^(\w+)\??/, "$1?"),
    }))
  }
  if (name !== "Omit" && name !== "Pick") return findDeclarations(name, file).flatMap(membersOf)
  const listed = keys === undefined ? [] : alternativesOf(keys).map(literalOf)
  return inheritedFrom(file, whole).filter((one) => listed.includes(one.name) === (name === "Pick"))
}

const alternativesOf = (type: Node): readonly Node[] =>
  type.type === "TSUnionType" ? type.types : [type]

const literalOf = (type: Node): string =>
  type.type === "TSLiteralType" ? nameOf(type.literal) : ""

function membersIn(file: string, nodes: readonly Node[], isNested = false): readonly Member[] {
  return nodes.flatMap((node) => {
    if (node.type === "ClassPrivateMethod" || node.type === "ClassPrivateProperty") return []
    const name = "key" in node ? nameOf(node.key) : ""
    const nested = isNested ? [] : membersIn(file, nestedNodes(node), true)
    if (nested.every(({ comment }) => comment === ""))
      return [{ file, name, signature: oneLine(headOf(file, node)), comment: docCommentOf(node) }]
    const prefix = "optional" in node && node.optional === true ? `${name}?` : name
    return nested.map((one) => ({ ...one, name, signature: `${prefix}.${one.signature}` }))
  })
}

/** The members in a property of the type `{ ... }` or `Other & { ... }`. */
function nestedNodes(node: Node): readonly Node[] {
  const type = node.type === "TSPropertySignature" ? node.typeAnnotation?.typeAnnotation : null
  const last = type?.type === "TSIntersectionType" ? type.types.at(-1) : type
  return last?.type === "TSTypeLiteral" ? last.members : []
}

/** Returns a declaration without its modifiers, and a function also without its body. */
export function headOf(file: string, node: Node): string {
  const hasBody = node.type === "ClassMethod" || node.type === "FunctionDeclaration"
  const { text } = sourceFile(file)
  const end = (hasBody ? node.body.start : node.end) ?? 0
  let head = ""
  let from = node.start ?? 0
  for (const redundant of redundantUndefineds(node).filter(({ start }) => (start ?? 0) < end)) {
    head += text.slice(from, redundant.start ?? 0).replace(/\s*\|\s*$/, "")
    from = redundant.end ?? 0
  }
  return (head + text.slice(from, end))
    .replace(/^(?:(?:async|declare|function|override) )+/, "")
    .replaceAll(/\breadonly (?=\w+\??:)/g, "")
    .replace(/[;\s]+$/, "")
}

/** Finds each `| undefined` that only repeats a question mark, in the order of the source. */
function redundantUndefineds(declaration: Node): readonly Node[] {
  const found: Node[] = []
  traverseFast(declaration, (node) => {
    // The annotation of an optional method is its return type.
    const isOptional = "optional" in node && node.optional && node.type !== "TSMethodSignature"
    const annotation = isOptional && "typeAnnotation" in node ? node.typeAnnotation : null
    if (annotation?.type !== "TSTypeAnnotation") return
    const [, ...others] = alternativesOf(annotation.typeAnnotation)
    found.push(...others.filter(({ type }) => type === "TSUndefinedKeyword"))
  })
  return found.toSorted((one, other) => (one.start ?? 0) - (other.start ?? 0))
}

function oneLine(text: string): string {
  return text
    .replaceAll(/\/\*\*[^]*?\*\//g, "")
    .replaceAll(/ \/\/ (.*)/g, " /* $1 */")
    .replaceAll(/(?<=[^{(,|\s])\s*\n\s*(?=\w+\??:)/g, "; ")
    .replaceAll(/\s+/g, " ")
    .replaceAll(/([(<]) | (?=[)>])|(?<=:) \|/g, "$1")
    .replaceAll(/,(?=\))/g, "")
}

/** Returns the strings of a union type, each with the comment on its line. */
export function literalsOf({ file, node }: Declaration): ReadonlyMap<string, string> {
  const types = node.type === "TSTypeAliasDeclaration" ? alternativesOf(node.typeAnnotation) : []
  const comments = sourceFile(file).tree.comments ?? []
  const commentOf = ({ loc: at }: Node): string | undefined =>
    comments.find(({ loc }) => loc?.start.line === at?.start.line)?.value
  return new Map(types.map((type) => [literalOf(type), commentOf(type)?.trim() ?? ""]))
}

/** A longer type keeps its name. */
const SPELLED_OUT_LENGTH_MAX = 80

/**
 * Replaces the names of short types with the types themselves, because `"full" | "witness"` says
 * more than `Capability`.
 */
export function withTypesSpelledOut(file: string, signature: string): string {
  return signature.replaceAll(/(?<=[:|] |readonly )[A-Z]\w+(?=$| \||\[\])/g, (name, at: number) => {
    const [found] = findDeclarations(name, file)
    if (found?.node.type !== "TSTypeAliasDeclaration") return name
    const type = textOf(found.file, found.node.typeAnnotation)
      .replaceAll(/\s+/g, " ")
      // The alternatives before this one are only suggestions for editors.
      .replace(/^.*\(string & \{\}\)/, "string")
    const isPlain = /^(?:[\w"]|`\w)/.test(type) && !/[<(]|(?<!\$)\{/.test(type)
    if (!isPlain || type.length > SPELLED_OUT_LENGTH_MAX) return name
    const spelledOut = withTypesSpelledOut(found.file, `: ${type}`).slice(2)
    const isElement = signature.startsWith("[]", at + name.length)
    return isElement && spelledOut.includes(" | ") ? `(${spelledOut})` : spelledOut
  })
}
