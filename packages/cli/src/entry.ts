#!/usr/bin/env node
/**
 * Starts the `quorate` command if this Node is new enough. Everything else is imported later,
 * because an older Node would fail while linking, with a stack trace instead of a sentence. There
 * is no top-level `await`, because the package contains this file as CommonJS, which starts in half
 * the time.
 */

import {
  nodeUpdateHint,
  nodeVersionProblem,
  REQUIRED_NODE,
} from "#internal/io/machine/node-version"

// Other users can read the arguments of a process. A ticket or token among them gives access to the
// login, so such arguments are overwritten before anything else is loaded. Other arguments stay,
// since administrators use them to tell services apart.
if (process.argv.some((word) => /^(?:(?:join|up|witness)$|--rejected)/.test(word)))
  process.title = "quorate"

/** How long the process may go on after its command has ended, in ms. */
const LAST_MS = 3_000

const problem = nodeVersionProblem(REQUIRED_NODE)
if (problem !== null) {
  process.stderr.write(
    `quorate: ${problem}\nhint: ${nodeUpdateHint()}, or use the quorate executable, which needs no Node\n`,
  )
  process.exitCode = 2
} else {
  void run(process.argv.slice(2)).then((code) => {
    process.exitCode = code
    // Whatever was not closed in time would keep the process alive.
    setTimeout(() => process.exit(), LAST_MS).unref()
  })
}

async function run(argv: readonly string[]): Promise<number> {
  await cacheStrippedCode()
  const { start } = await import("./start.ts")
  return start(argv)
}

/**
 * In a checkout, caches the code that Node compiles from the TypeScript. Without the cache, every
 * start takes three times as long.
 */
async function cacheStrippedCode(): Promise<void> {
  if (import.meta.filename?.endsWith(".ts") !== true) return
  const { enableCompileCache } = await import("node:module")
  // The cache is inside the checkout, which only its owner can write to. Any user could put code
  // into a shared cache.
  enableCompileCache(`${import.meta.dirname}/../../../node_modules/.cache/quorate`)
}
