/**
 * `node scripts/freeze.ts`: stores samples of everything that this release reads, writes and
 * computes in `test/released/<version>`. Run it once for each release, on the release's commit.
 * Never change the stored files, because devices with that release are in use.
 */

import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs"
import { join, relative } from "node:path"
import { brotliCompressSync } from "node:zlib"

import { build } from "esbuild"

import { COMPRESSED, RELEASED, sumOf } from "../test/released/frozen-files.ts"
import * as program from "../test/released/program.ts"
import { SAMPLES } from "../test/released/samples.ts"
import { freezeProfile } from "./freeze/profile.ts"
import { storyOf } from "./freeze/stories.ts"
import { licencesOf } from "./licences.ts"
import { ROOT } from "../cluster/programs.ts"

/** How many seeds of the simulator are run to store their logs. */
const SEEDS = 150

/** Stores the release's code as one file, with the licences of the packages in it. */
async function freezeProgram(directory: string): Promise<void> {
  const { metafile } = await build({
    absWorkingDir: ROOT,
    entryPoints: ["test/released/program.ts"],
    outfile: join(directory, "program.js"),
    bundle: true,
    minify: true,
    platform: "node",
    format: "esm",
    target: "node26",
    metafile: true,
    banner: {
      js: 'import { createRequire } from "node:module"; const require = createRequire(import.meta.url);',
    },
  })
  writeFileSync(join(directory, "licences.txt"), licencesOf([metafile]))
}

const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString("base64")

function freezeSamples(directory: string): void {
  const formats = { ...program.CONSENSUS, ...program.SHARED }
  const written = Object.entries(formats).map(([name, { write }]) => [
    name,
    (SAMPLES[name] ?? []).map((value) => base64(write(value))),
  ])
  writeFileSync(
    join(directory, "samples.json"),
    `${JSON.stringify(Object.fromEntries(written), null, 1)}\n`,
  )
}

async function freezeStories(directory: string): Promise<void> {
  const stories = []
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const story = await storyOf(seed)
    if (story !== null) stories.push(story)
  }
  const written = stories.map(({ clusterId, entries, isReal, start }) => ({
    clusterId,
    isReal,
    start: base64(start),
    entries: entries.map((one) => ({ ...one, data: base64(one.data) })),
  }))
  writeFileSync(join(directory, "stories.json.br"), brotliCompressSync(JSON.stringify(written)))
}

/** Adds the digest of each new file to `sums.txt`, so that a test notices a change. */
function freezeSums(directory: string): void {
  const lines = readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .toSorted()
    .map((path) => `${sumOf(readFileSync(path))}  ${relative(RELEASED, path)}\n`)
  appendFileSync(join(RELEASED, "sums.txt"), lines.join(""))
}

function compress(path: string): void {
  writeFileSync(`${path}.br`, brotliCompressSync(readFileSync(path)))
  rmSync(path)
}

const { version } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8")) as {
  readonly version: string
}
const directory = join(RELEASED, version)
if (existsSync(directory)) {
  process.stderr.write(`${version} is frozen already: a release needs a version of its own\n`)
  process.exitCode = 1
} else {
  mkdirSync(directory)
  await freezeProgram(directory)
  freezeSamples(directory)
  await freezeStories(directory)
  await freezeProfile(join(directory, "profile"))
  freezeSums(directory)
  for (const name of COMPRESSED) compress(join(directory, name))
}
