/** Bundles everything that the `quorate` executable contains beside Node into a few scripts. */

import { build, type BuildOptions, type Metafile, type Plugin } from "esbuild"

import packageJson from "../../package.json" with { type: "json" }
import { withSenderProgram } from "../sender-program.ts"
import { ROOT } from "../../cluster/programs.ts"
import { WRAPPER } from "./wrapper.ts"

export interface Scripts {
  /** Source by file name. */
  readonly sources: Readonly<Record<string, string>>
  readonly metafile: Metafile
}

const SHARED = {
  absWorkingDir: ROOT,
  bundle: true,
  minify: true,
  charset: "ascii",
  legalComments: "none",
  platform: "node",
  target: "node26",
  format: "cjs",
  outdir: "/",
  // These packages are optional and have native code.
  external: ["pg-native", "msgpackr-extract"],
  alias: {
    "@serenity-kit/opaque": "@serenity-kit/opaque/esm/index.js",
    "@napi-rs/keyring": "./scripts/executable/keyring.ts",
  },
  // A script inside an executable can't import ES modules.
  supported: { "dynamic-import": false },
  logLevel: "warning",
  write: false,
} satisfies BuildOptions

/** The main script. @param warmUpDirectory - see `boot.ts`. */
export async function bootScript(warmUpDirectory: string | null): Promise<string> {
  const { outputFiles } = await build({
    ...SHARED,
    entryPoints: ["scripts/executable/boot.ts"],
    define: { WARM_UP_DIRECTORY: JSON.stringify(warmUpDirectory) },
  })
  return outputFiles[0]?.text ?? ""
}

/** The scripts that `boot.ts` loads. */
export async function scripts(): Promise<Scripts> {
  const { metafile, outputFiles } = await build({
    ...SHARED,
    entryPoints: {
      start: "packages/cli/src/entry.ts",
      main: "scripts/executable/main.ts",
      courier: "src/member/refresh-worker/program.ts",
    },
    define: {
      QUORATE_VERSION: JSON.stringify(packageJson.version),
      QUORATE_EXECUTABLE: "true",
      "import.meta.url": '"file:///quorate"',
    },
    banner: { js: WRAPPER.head },
    footer: { js: WRAPPER.tail },
    logOverride: { "empty-import-meta": "silent" },
    metafile: true,
    plugins: [separate, withSenderProgram],
  })
  const sources = outputFiles.map(({ path, text }) => [path.replace(/^.*[/\\]/, ""), text] as const)
  const wide = sources.find(([, text]) => /[^\0-\x7f]/.test(text))
  if (wide !== undefined) throw new Error(`${wide[0]} isn't ASCII`)
  return { sources: Object.fromEntries(sources), metafile }
}

/** Keeps `main.js` out of the small script that answers `quorate token`. */
const separate: Plugin = {
  name: "separate",
  setup(make) {
    make.onResolve({ filter: /^\.\/(?:main|fast-path)\.ts$/ }, ({ kind }) =>
      kind === "dynamic-import" ? { path: "./main.js", external: true } : null,
    )
  },
}
