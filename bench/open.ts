/**
 * Measures what an application pays to start its member: a paired profile with a valid token, in a
 * new process, while the other device runs. Also measures the stalls of pairing. All figures are
 * processor time, divided by that of Node's own start on the main thread.
 */

import { execFile } from "node:child_process"
import { copyFileSync, mkdirSync } from "node:fs"
import { dirname, join } from "node:path"
import { pathToFileURL } from "node:url"
import { promisify } from "node:util"

import { build } from "esbuild"

import others from "../test/process/others/package.json" with { type: "json" }
import { installed } from "../test/process/registry.ts"
import { withCrowd } from "./crowd.ts"
import { buildPackage, type Package, PACKAGE, quorate, secondDevice } from "./package.ts"
import { type Line, medianOf, print, short } from "./table.ts"

const PROGRAM = join(import.meta.dirname, "open-program.mjs")
export const MSAL = "@azure/msal-node"
const PROGRAM_MS_MAX = 60_000

/** The figures that the program prints, with the titles of their rows. */
const FIGURES = {
  token: "From `import` to a stored token",
  stall: "The longest stall, until the devices are connected",
  connected: "From `import` until the devices are connected",
  threads: "The same, in all threads",
  refresh: "The first refresh after that",
  invite: "The longest stall of the first `invite`, with a code",
  join: "The longest stall of `joinCluster`",
}
type Run = Partial<Record<keyof typeof FIGURES | "node", number>>
/** The module that the application imports, by the title of its column. */
type Libraries = ReadonlyMap<string, string>

export async function openings(rounds: number, beside: Package | null): Promise<readonly Line[]> {
  print(`Opening a session: ${rounds} times each, in turn`)
  buildPackage()
  const runs = new Map<string, Run[]>()
  const measure = async (column: string, ...args: Parameters<typeof run>): Promise<void> =>
    void runs.set(column, [...(runs.get(column) ?? []), await run(...args)])

  await withCrowd(1, 0, async ({ options: { profile }, processes: [primary] }) => {
    const directory = dirname(profile)
    const libraries = await librariesOf(beside === null ? [PACKAGE] : [PACKAGE, beside], directory)
    const msal = await loggedInMsal(join(directory, "msal"))
    const second = secondDevice(profile)
    // The new device gets its first token.
    quorate("token", "--force", "--profile", second)
    for (let round = 0; round < rounds; round += 1) {
      for (const [column, library] of libraries) await measure(column, "start", library, second)
      await measure(MSAL, "msal", ...msal)
    }
    for (let round = 0; round < rounds; round += 1) {
      for (const [column, library] of libraries) {
        const ticket = quorate("invite", "--profile", profile)
        await measure(column, "join", library, join(directory, `${column} ${round}`), ticket)
      }
    }
    await primary?.ask({ type: "close" })
    // A device without peers hasn't loaded the network yet.
    await withCrowd(1, 0, async ({ options: alone, processes: [first] }) => {
      await first?.ask({ type: "close" })
      for (let round = 0; round < rounds; round += 1)
        for (const [column, library] of libraries)
          await measure(column, "invite", library, alone.profile)
    })
  })
  return linesOf(runs)
}

async function run(scenario: string, library: string, ...args: readonly string[]): Promise<Run> {
  const command = [PROGRAM, scenario, pathToFileURL(library).href, ...args]
  const options = { timeout: PROGRAM_MS_MAX }
  return JSON.parse((await promisify(execFile)(process.execPath, command, options)).stdout) as Run
}

/** Returns each package as it is installed, and bundled into one file. */
async function librariesOf(packages: readonly Package[], directory: string): Promise<Libraries> {
  const libraries = new Map<string, string>()
  for (const { library, name } of packages) {
    const outfile = join(directory, `${name}.mjs`)
    await build({
      stdin: {
        contents: `export { joinCluster, openSession } from ${JSON.stringify(library)}`,
        resolveDir: directory,
      },
      bundle: true,
      platform: "node",
      format: "esm",
      logLevel: "error",
      outfile,
    })
    libraries.set(name, library).set(`${name}, bundled`, outfile)
  }
  return libraries
}

/** Installs only MSAL of the third-party packages. @returns its module and its cache file. */
export async function loggedInMsal(directory: string): Promise<readonly [string, string]> {
  mkdirSync(directory)
  if (!installed(directory, `${MSAL}@${others.devDependencies[MSAL]}`))
    throw new Error("the npm registry can't be reached")
  const [library, cache] = [join(directory, "msal.mjs"), join(directory, "cache.json")]
  copyFileSync(join(import.meta.dirname, "rivals/msal.mjs"), library)
  const { logIn } = (await import(pathToFileURL(library).href)) as {
    readonly logIn: (file: string) => Promise<void>
  }
  await logIn(cache)
  return [library, cache]
}

function linesOf(runs: ReadonlyMap<string, readonly Run[]>): readonly Line[] {
  const nodeMs = medianOf([...runs.values()].flat().flatMap(({ node }) => node ?? []))
  const lines = Object.entries(FIGURES).map(([figure, measured]) => {
    const cells = [...runs].map(([column, all]) => {
      const times = all.flatMap((one) => one[figure as keyof Run] ?? [])
      return [
        column,
        times.length === 0 ? "" : `${(medianOf(times) / nodeMs).toFixed(1)}×`,
      ] as const
    })
    const { [PACKAGE.name]: result = "", ...beside } = Object.fromEntries(cells)
    return { measured, result, beside }
  })
  return [...lines, { measured: "Node's own start, which is 1×", result: `${short(nodeMs)} ms` }]
}
