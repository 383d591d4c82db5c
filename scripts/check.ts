/** `npm run check`: everything that can be checked without running the code. */

import { spawnSync } from "node:child_process"

import { ROOT } from "../cluster/programs.ts"
import { toolArguments } from "../cluster/tool-arguments.ts"
import { deadReferences, repositoryFiles } from "./reference/dead-references.ts"

const USAGE = `usage: npm run check -- [--comments]

Checks the links and file names in comments, the types, the lint rules and the format.

  --comments  check only the comments`

const COMMANDS = [
  "tsc",
  "tsc -p src/core",
  "tsc -p packages/gateway/src/dashboard/page",
  "tsc -p packages/refresh-once/src/browser",
  "oxlint",
  "oxfmt --check",
]

const { values } = toolArguments(USAGE, { options: { comments: { type: "boolean" } } })
const files = repositoryFiles()
for (const file of files.filter((path) => path.endsWith(".ts"))) {
  for (const name of deadReferences(file, files)) {
    process.stderr.write(`${file}: a comment refers to ${name}, which can't be found from there\n`)
    process.exitCode = 1
  }
}
if (values.comments !== true) {
  const { status } = spawnSync(COMMANDS.join(" && "), { cwd: ROOT, shell: true, stdio: "inherit" })
  if (status !== 0) process.exitCode = 1
}
