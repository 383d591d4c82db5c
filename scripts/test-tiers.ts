/**
 * Decides the tier of each test, from its folder and its tags (docs/internals/testing.md). Each tier also
 * runs those before it: `quick` is `npm test`, `gate` is `.ci/run`, and `full` is
 * `npm run test:full`.
 */

import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"

export type Tier = "quick" | "gate" | "full"

/** The tags that a test must not have. */
export interface TagFilter {
  readonly noneOf: readonly string[]
}

/** Consensus, the refresh, and what they store and send. */
const QUICK_FOLDERS = /^test\/(?:core|member|io\/(?:crypto|files|http|storage|wire))\//
/** These need outside programs, or packages that the checkout doesn't install. */
const FULL_FOLDERS = /^test\/(?:external|process\/others)\//

/** The first tier that loads the file. A tag can move a single test to a later one. */
export function tierOfFile(path: string, source: string): Tier {
  const tags = new Set(source.match(/(?<=(?:\/\/|\*)\s*@module-tag\s+)[\w-]+/g))
  if (FULL_FOLDERS.test(path) || tags.has("full")) return "full"
  if (tags.has("long")) return "gate"
  return QUICK_FOLDERS.test(path) || tags.has("smoke") ? "quick" : "gate"
}

/** The tier of each test file, by its path below `root`, with forward slashes. */
export function testFiles(root: string): ReadonlyMap<string, Tier> {
  const paths = globSync(["test/**/*.test.ts", "packages/*/test/**/*.test.ts"], {
    cwd: root,
    exclude: ["**/node_modules"],
  }).map((path) => path.replaceAll("\\", "/"))
  return new Map(
    paths.map((path) => [path, tierOfFile(path, readFileSync(join(root, path), "utf8"))]),
  )
}

export function isSelected(tags: readonly string[], { noneOf }: TagFilter): boolean {
  return !noneOf.some((tag) => tags.includes(tag))
}

/** The same filter as Vitest's `--tags-filter` takes it. */
export function expressionOf({ noneOf }: TagFilter): string {
  return noneOf.map((tag) => `!${tag}`).join(" && ")
}
