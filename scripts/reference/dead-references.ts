/** Finds links and file names in comments that lead nowhere. Renames leave these behind. */

import { globSync, readFileSync } from "node:fs"
import { posix, resolve, sep } from "node:path"

import { type Node, traverseFast } from "@babel/types"

import { ROOT } from "../../cluster/programs.ts"
import { findDeclarations } from "./declarations.ts"
import { membersOf } from "./members.ts"
import { nameOf, sourceFile } from "./source-file.ts"

export const COMMENT: RegExp = /^[ \t]*(?:\/\*[^]*?\*\/|\/\/.*)|\s\/\/ .*/gm
const LINK = /\{@link[\s*]+([\w.#]+)/g
/** A source file or page, in backticks or as a path from the root. Built files don't match. */
const FILE_NAME =
  /(?:`[./]*|[\s(](?=(?:docs|packages|src|test)\/))(\w[\w./-]*(?<!\.d)\.(?:ts|md))\b/g
/** Any comment may link to the public API. */
const INDEX = "src/index.ts"

/** The sources and pages of the repository. */
export function repositoryFiles(): readonly string[] {
  const patterns = [
    "*.{ts,md}",
    "{bench,cluster,docs,examples,packages,scripts,src,test}/**/*.{ts,md}",
  ]
  const exclude = (path: string): boolean => /\b(?:node_modules|dist)$/.test(path)
  return globSync(patterns, { cwd: ROOT, exclude }).map((path) => path.replaceAll(sep, "/"))
}

/** @param files - the files that exist. @returns the dead names in the comments of `file`. */
export function deadReferences(file: string, files: readonly string[]): readonly string[] {
  const comments = readFileSync(resolve(ROOT, file), "utf8").match(COMMENT)?.join("\n") ?? ""
  // An example names the files of an application.
  const prose = comments.replaceAll(/```[^]*?```/g, "")
  const all = (pattern: RegExp): readonly string[] =>
    [...prose.matchAll(pattern)].map(([, name = ""]) => name)
  return [
    ...all(LINK).filter((link) => !isDeclared(link, file)),
    ...all(FILE_NAME).filter((name) => !isFile(name, file, files)),
  ]
}

function isDeclared(link: string, file: string): boolean {
  const [name = "", member] = link.replaceAll("#", "").split(".")
  const found =
    [file, INDEX].map((from) => findDeclarations(name, from)).find(({ length }) => length > 0) ?? []
  if (member === undefined) return found.length > 0 || declares(sourceFile(file).tree, name)
  return found.some(
    (one) => declares(one.node, member) || membersOf(one).some((own) => own.name === member),
  )
}

/** Whether a member, variable or import of this name is anywhere within `root`. */
function declares(root: Node, name: string): boolean {
  const names: string[] = []
  traverseFast(root, (node) => {
    if ("key" in node) names.push(nameOf(node.key))
    if ("id" in node) names.push(nameOf(node.id))
    if ("local" in node) names.push(nameOf(node.local))
  })
  return names.includes(name)
}

/**
 * A name may be the end of a path. A source file whose name is common must be in the same folder,
 * or above it, or be named with its folder. Otherwise a namesake would hide that it is gone.
 */
function isFile(name: string, file: string, files: readonly string[]): boolean {
  const end = `/${name}`
  const found = files.filter((path) => path === name || path.endsWith(end))
  if (found.length === 1 || !/^[^/]+\.ts$/.test(name)) return found.length > 0
  return found.some((path) => file.startsWith(`${posix.dirname(path)}/`))
}
