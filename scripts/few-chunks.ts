/**
 * Reduces the number of files that opening a profile loads.
 *
 * esbuild makes one chunk for each set of entries that share code, and has no setting that joins
 * chunks. With a hundred entries, `open-profile.ts` alone would be 125 files, and Node needs longer
 * to resolve their imports than to compile them. So the entries that run beside an open profile
 * import all of that module. They then no longer split its code.
 */

import { readFileSync } from "node:fs"
import { dirname, join } from "node:path"

import type { Plugin } from "esbuild"

import { ROOT } from "../cluster/programs.ts"

const OPEN_PROFILE = join(ROOT, "src/session/process/open-profile.ts")

/**
 * The names of those entries. None of them may be a module that `open-profile.ts` imports
 * statically, because the cycle could change the order in which modules are evaluated.
 */
const BESIDE_A_PROFILE = [
  /^cli-commands-(?!completion)/,
  /^session-(?:fleet|invite|login|process|profile|standby)-/,
  /^(?:integrations|member|network|p2p|wire)-/,
  /^(?:committer|endpoint-protected-resource|io-oauth-revoke|testing)$/,
]

/** @param entries - the path of each entry in the repository, by its name. */
export function fewChunks(entries: Readonly<Record<string, string>>): Plugin {
  const paths = Object.entries(entries)
    .filter(([name]) => BESIDE_A_PROFILE.some((pattern) => pattern.test(name)))
    .map(([, path]) => join(ROOT, path))
  return {
    name: "few-chunks",
    setup(make) {
      make.onLoad({ filter: /\.ts$/ }, ({ path }) => {
        if (path === OPEN_PROFILE || !paths.includes(path)) return null
        // The package has `sideEffects: false`, so this import adds no code to the entry.
        const contents = `${readFileSync(path, "utf8")}\nimport ${JSON.stringify(OPEN_PROFILE)}`
        return { contents, loader: "ts" }
      })
    },
  }
}

interface File {
  readonly path: string
  readonly contents: string
}

const BARE_IMPORT = /^import "(\.[^"]+)";\n/gm
const NAMED_IMPORT = /^\} from "(\.[^"]+)";$/gm

/**
 * esbuild makes an entry import each of its chunks directly, and Node asks the file system about
 * every import. This removes those of chunks that the entry gets through its other imports.
 */
export function withoutImpliedImports(files: readonly File[]): readonly File[] {
  const named = new Map(
    files.map(({ contents, path }) => [
      path,
      [...contents.matchAll(NAMED_IMPORT)].map(([, file = ""]) => join(dirname(path), file)),
    ]),
  )
  return files.map(({ contents, path }) => {
    const implied = new Set(named.get(path))
    for (const one of implied) for (const next of named.get(one) ?? []) implied.add(next)
    const kept = (line: string, file: string): string =>
      implied.has(join(dirname(path), file)) ? "" : line
    return { path, contents: contents.replace(BARE_IMPORT, kept) }
  })
}
