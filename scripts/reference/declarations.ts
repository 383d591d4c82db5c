/** Finds declarations and their comments in the source, across imports and re-exports. */

import type { Node, Statement } from "@babel/types"

import { importedFile } from "../subpath-imports.ts"
import { docCommentOf, nameOf, sourceFile } from "./source-file.ts"

export interface Declaration {
  readonly file: string
  /** The declaration without `export`. */
  readonly node: Node
  readonly comment: string
}

const statementsOf = (file: string): readonly Statement[] => sourceFile(file).tree.program.body

/** The files from which `file` exports everything. */
function starExportsOf(file: string): readonly string[] {
  return statementsOf(file).flatMap((one) =>
    one.type === "ExportAllDeclaration" ? (importedFile(file, one.source.value) ?? []) : [],
  )
}

function declaredNames(node: Node): readonly string[] {
  if (node.type === "VariableDeclaration") return node.declarations.map(({ id }) => nameOf(id))
  return "id" in node ? [nameOf(node.id)] : []
}

/** Returns every name that `file` exports. */
export function exportsOf(file: string): readonly string[] {
  const own = statementsOf(file)
    .filter((one) => one.type === "ExportNamedDeclaration")
    .flatMap(({ declaration, specifiers }) =>
      declaration ? declaredNames(declaration) : specifiers.map(({ exported }) => nameOf(exported)),
    )
  return [...new Set([...own, ...starExportsOf(file).flatMap(exportsOf)])]
}

/** Like {@link findDeclarations}. @throws Error if there is none. */
export function declarationsOf(
  name: string,
  file: string,
): readonly [Declaration, ...Declaration[]] {
  const [first, ...others] = findDeclarations(name, file)
  if (first === undefined) throw new Error(`${file} does not know ${name}`)
  return [first, ...others]
}

/**
 * Finds what `file` declares, imports or re-exports by that name, unless it is from another npm
 * package. A function has one declaration for each overload.
 */
export function findDeclarations(name: string, file: string): readonly Declaration[] {
  const own = statementsOf(file).flatMap((one) => {
    const node = one.type === "ExportNamedDeclaration" ? (one.declaration ?? one) : one
    return declaredNames(node).includes(name) ? [{ file, node, comment: docCommentOf(one) }] : []
  })
  const overloads = own.filter(({ node }) => node.type === "TSDeclareFunction")
  if (own.length > 0) return overloads.length > 0 ? overloads : own
  for (const one of statementsOf(file)) {
    if (one.type !== "ImportDeclaration" && one.type !== "ExportNamedDeclaration") continue
    const from = importedFile(file, nameOf(one.source))
    if (from === null) continue
    for (const specifier of one.specifiers) {
      if (specifier.type === "ImportSpecifier" && specifier.local.name === name)
        return findDeclarations(nameOf(specifier.imported), from)
      if (specifier.type === "ExportSpecifier" && nameOf(specifier.exported) === name)
        return findDeclarations(nameOf(specifier.local), from)
    }
  }
  return starExportsOf(file).flatMap((other) => findDeclarations(name, other))
}
