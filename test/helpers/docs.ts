/** Reads the manual for its tests: pages, headings, tables and code blocks. */

import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"

export const ROOT: string = join(import.meta.dirname, "../..")

/** All pages that are written for readers, by their paths in the repository. */
export const PAGES: readonly string[] = [
  "README.md",
  "CHANGELOG.md",
  "CONTRIBUTING.md",
  "SECURITY.md",
  ...globSync("{docs,packages/*/docs}/**/*.md", { cwd: ROOT }).map((path) =>
    path.replaceAll("\\", "/"),
  ),
]

export function page(path: string): string {
  return readFileSync(join(ROOT, path), "utf8")
}

export interface Block {
  /** The place in the manual, such as `docs/guides/cluster.md:7`. */
  readonly at: string
  readonly language: string
  readonly text: string
}

/** The fenced code blocks of all pages, or of the given ones. */
export function blocks(language: string, paths: readonly string[] = PAGES): readonly Block[] {
  return paths.flatMap((path) => {
    const text = page(path)
    return [...text.matchAll(/^```(\w*)\n([^]*?)^```$/gm)]
      .map((match) => ({
        at: `${path}:${text.slice(0, match.index).split("\n").length}`,
        language: match[1] ?? "",
        text: match[2] ?? "",
      }))
      .filter((block) => block.language === language)
  })
}

/** The text below a heading, up to the next heading of the same or a higher level. */
export function section(path: string, heading: string): string {
  const text = page(path)
  const start = text.indexOf(`\n${heading}\n`)
  if (start === -1) throw new Error(`${path} has no heading ${heading}`)
  const level = heading.indexOf(" ")
  const rest = text.slice(start + heading.length + 2)
  const end = rest.search(new RegExp(`^#{1,${level}} `, "m"))
  return end === -1 ? rest : rest.slice(0, end)
}

/** The names in code that are in the first column of a section's tables. */
export function named(text: string): readonly string[] {
  return text
    .split("\n")
    .filter((line) => line.startsWith("| ") && line.includes("`"))
    .flatMap((line) => codeIn(line.slice(2).split(" | ")[0] ?? ""))
}

/** The parts of a text that are formatted as code. */
export function codeIn(text: string): readonly string[] {
  return [...text.matchAll(/`([^`\n]+)`/g)].map(([, code = ""]) => code)
}

/**
 * Creates the anchor of a heading as GitHub does: in lower case, with only words and hyphens, and
 * with hyphens instead of spaces.
 */
export function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N}_ -]/gu, "")
    .replaceAll(" ", "-")
}
