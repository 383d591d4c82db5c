/**
 * Builds the package `refresh-once`, which has the same code as `quorate/fetch` and `quorate/file`.
 * It runs before that package is packed.
 */

import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { ROOT } from "../cluster/programs.ts"
import { builtWebModules } from "./refresh-once-web.ts"
import { senderProgram } from "./sender-program.ts"
import { builtModules } from "./token-file.ts"
import { makeTypes } from "./types.ts"

makeTypes()
const folder = join(ROOT, "packages/refresh-once")
const types = readFileSync(join(ROOT, "dist/types/index.d.ts"), "utf8")
const files = {
  ...(await builtModules("index")),
  ...(await builtWebModules()),
  // Nothing loads this. It is the readable form of `programText`, for reviewers.
  "sender.txt": await senderProgram({ minify: false }),
  "index.d.ts": types,
  "index.d.cts": types,
}
rmSync(join(folder, "dist"), { recursive: true, force: true })
mkdirSync(join(folder, "dist"))
for (const [file, text] of Object.entries(files)) writeFileSync(join(folder, "dist", file), text)
copyFileSync(join(ROOT, "LICENSE"), join(folder, "LICENSE"))
