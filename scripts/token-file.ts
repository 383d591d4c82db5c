/**
 * Builds `quorate/fetch` and `quorate/file` for Node 18 and newer. The package `refresh-once` has
 * the same code. Nothing is minified, because people review what touches their logins.
 */

import { readFileSync } from "node:fs"
import { createRequire } from "node:module"
import { basename, join } from "node:path"

import { build, type BuildOptions, type Plugin } from "esbuild"

import { ROOT } from "../cluster/programs.ts"

const FETCH = "packages/refresh-once/src"
const FILE = "packages/refresh-once/src/token-file"
type ModuleName = "fetch" | "file" | "index"
/** What each module exports. It loads most of its code when that is needed. */
const MODULES: Readonly<Record<ModuleName, string>> = {
  fetch: `export { refreshOnce } from "./${FETCH}/index.ts"`,
  file: `export { refreshFile, takeFromFile } from "./${FILE}/index.ts"`,
  index: `export { refreshOnce } from "./${FETCH}/index.ts"
const file = () => import("./${FILE}/index.ts")
export const refreshFile = async (...given) => (await file()).refreshFile(...given)
export const takeFromFile = async (...given) => (await file()).takeFromFile(...given)`,
}

/**
 * Replaces newer functions of the platform, which the shared modules use, with older ones that Node
 * 18 has.
 */
const OLDER: readonly (readonly [RegExp, string])[] = [
  [/\.toSorted\(/g, ".slice().sort("],
  [/\.toReversed\(\)/g, ".slice().reverse()"],
]

const plugin: Plugin = {
  name: "token-file",
  setup(make) {
    make.onResolve({ filter: /^module:/ }, ({ path }) => ({ path, namespace: "module" }))
    make.onLoad({ filter: /./, namespace: "module" }, ({ path }) => ({
      contents: MODULES[path.slice("module:".length) as ModuleName],
      resolveDir: ROOT,
    }))
    // Only a session passes these fields on.
    make.onLoad({ filter: /server-fields\.ts$/ }, () => ({
      contents: "export const serverFieldsIn = () => undefined",
    }))
    make.onLoad({ filter: /(?:src.(?:core|io)|refresh-once.src).+\.ts$/ }, ({ path }) => {
      let contents = readFileSync(path, "utf8")
      for (const [newer, older] of OLDER) contents = contents.replace(newer, older)
      // Only an entry of a log has a longest token.
      contents = contents.replace("!canBeKept(tokens.refreshToken)", "false")
      // Where a server's answer is documented is said for readers of the source.
      contents = contents.replace(/\b(?:from: \[[^\]]*\]|service: "[^"]*"),?/g, "")
      // esbuild keeps only comments about licences, which begin like this.
      contents = contents.replace(/^( *)\/\*\*/gm, "$1/*!").replace(/^( *)\/\/ /gm, "$1//! ")
      return { contents, loader: "ts" }
    })
  },
}

/**
 * Lets all files share one import of each of Node's modules, which makes a tool's bundle smaller.
 *
 * @param built the same files with imports of their own. They name only what is used, because Node
 *   18 doesn't have everything.
 */
function sharedImports(built: string): Plugin {
  const names = new Map<string, Set<string>>()
  for (const [, given = "", list = "", path = ""] of built.matchAll(
    /^import (?:(\w+), )?\{([^}]*)\} from "(node:.+)";$/gm,
  )) {
    const used = list.split(",").map((name) => name.trim().split(" as ")[0] ?? "")
    if (given !== "") used.push("default")
    names.set(path, new Set([...(names.get(path) ?? []), ...used]))
  }
  return {
    name: "shared-imports",
    setup(make) {
      make.onResolve({ filter: /^node:/ }, ({ namespace, path }) =>
        namespace === "node" || !names.has(path)
          ? { path, external: true }
          : { path, namespace: "node" },
      )
      make.onLoad({ filter: /./, namespace: "node" }, ({ path }) => {
        const used = names.get(path) ?? new Set()
        const all = ["default", ...Object.keys(createRequire(import.meta.url)(path) as object)]
        // Files that are left out in the end still need something to import.
        const unused = all.filter((name) => !used.has(name)).map((name) => `nothing as ${name}`)
        const contents = `export { ${[...used].join()} } from "${path}"
          const nothing = null
          export { ${unused.join()} }`
        return { contents }
      })
    },
  }
}

/** Returns the files of these modules by their names, as ES modules and as CommonJS. */
export async function builtModules(
  ...names: readonly ModuleName[]
): Promise<Readonly<Record<string, string>>> {
  const shared: BuildOptions = {
    absWorkingDir: ROOT,
    entryPoints: names.map((name) => ({ in: `module:${name}`, out: name })),
    outdir: "/",
    write: false,
    bundle: true,
    platform: "node",
    target: "node18",
    inject: ["scripts/older-node.ts"],
    define: { "URL.parse": "parseUrl" },
    legalComments: "inline",
    logLevel: "error",
    plugins: [plugin],
  }
  const first = await build({ ...shared, format: "esm", splitting: true })
  const texts = first.outputFiles?.map(({ text }) => text) ?? []
  const plugins = [sharedImports(texts.join("\n")), plugin]
  const built = await Promise.all([
    build({ ...shared, plugins, format: "esm", splitting: true, chunkNames: "chunk-[hash]" }),
    build({ ...shared, plugins, format: "cjs", outExtension: { ".js": ".cjs" } }),
  ])
  const files = built.flatMap(({ outputFiles = [] }) => outputFiles)
  return Object.fromEntries(files.map(({ path, text }) => [basename(path), withComments(text)]))
}

/** Undoes what the plugin has done, so that the bundles of tools don't keep the comments. */
const withComments = (text: string): string =>
  text.replace(/^( *)\/\*!/gm, "$1/**").replace(/^( *)\/\/! /gm, "$1// ")

/**
 * Returns the types as one file for each module. They import nothing, so TypeScript finds them with
 * all its settings.
 *
 * @param types the directory with the types of `src`.
 */
export function moduleTypes(types: string): Readonly<Record<ModuleName, string>> {
  const typesOf = (folder: string): string => {
    const read = (name: string): string => readFileSync(join(types, folder, name), "utf8")
    const functions = read("index.d.ts").replaceAll(/^(?:import|export type \*).*\n/gm, "")
    return `${read("types.d.ts")}\n${functions}`
  }
  const [fetch, file] = [typesOf(FETCH), typesOf(FILE)]
  return { fetch, file, index: `${fetch}\n${file}` }
}
