/** Parses a TypeScript file with Babel, because TypeScript 7 has no stable API for that yet. */

import { readFileSync } from "node:fs"
import { resolve } from "node:path"

import { parse } from "@babel/parser"
import type { File, Node } from "@babel/types"

import { ROOT } from "../../cluster/programs.ts"

export interface SourceFile {
  readonly text: string
  readonly tree: File
}

const parsed = new Map<string, SourceFile>()

/** @param file - an absolute path, or one from the repository's root. */
export function sourceFile(file: string): SourceFile {
  const known = parsed.get(file)
  if (known !== undefined) return known
  const text = readFileSync(resolve(ROOT, file), "utf8")
  const source = { text, tree: parse(text, { sourceType: "module", plugins: ["typescript"] }) }
  parsed.set(file, source)
  return source
}

export function textOf(file: string, { end, start }: Node): string {
  return sourceFile(file).text.slice(start ?? 0, end ?? 0)
}

/** Returns the text of the doc comment directly above a node, or an empty string. */
export function docCommentOf({ leadingComments, loc }: Node): string {
  const comment = leadingComments?.at(-1)
  if (comment?.type !== "CommentBlock" || !comment.value.startsWith("*")) return ""
  // A comment that an empty line follows describes the file.
  const distance = (loc?.start.line ?? 0) - (comment.loc?.end.line ?? 0)
  return distance > 1 ? "" : comment.value.slice(1)
}

/** Returns the text of an identifier or string. Any other node has an empty name. */
export function nameOf(node: Node | null | undefined): string {
  if (node?.type === "Identifier") return node.name
  return node?.type === "StringLiteral" ? node.value : ""
}
