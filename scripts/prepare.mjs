/**
 * Builds the checkout at the end of `npm install`, and fails if the build does. It is JavaScript,
 * because an installation without the development packages lacks the checkout's own Node, and the
 * user's may be too old for TypeScript.
 *
 * This is the `postprepare` script, which npm runs only for the project that it installs into.
 * Users of the tarball would be asked to approve a `prepare` script. With `ignore-scripts` npm
 * doesn't run it, so the scripts that build a package begin with it too.
 */

import { spawnSync } from "node:child_process"
import { existsSync } from "node:fs"

import { NODE_PROBLEM, ownNode, restoreNodeCommand } from "./node/own.mjs"

const { NODE_ENV, npm_config_dry_run, npm_config_package_lock_only } = process.env
// npm sets NODE_ENV for `--omit=dev`.
const isOmitted =
  NODE_ENV === "production" || [npm_config_dry_run, npm_config_package_lock_only].includes("true")

if (!existsSync("node_modules/esbuild")) {
  if (isOmitted) process.stderr.write("quorate isn't built without its development packages.\n")
  else
    fail(
      `quorate can't be built: its development packages are missing. Run \`npm install\` in ${process.cwd()}`,
    )
} else if (restoreNodeCommand()) {
  // Without that command, npm has started this file on the system's Node.
  const { status } = spawnSync(ownNode(), process.argv.slice(1), { stdio: "inherit" })
  process.exitCode = status ?? 1
} else if (process.features.typescript) await import("./build.ts")
else fail(NODE_PROBLEM)

function fail(line) {
  process.stderr.write(`${line}\n`)
  process.exitCode = 1
}
