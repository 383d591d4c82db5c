// @module-tag full

// `quorate mcp` has to pass the authorization scenarios of the MCP project's own conformance suite.
// They run without access to other machines.

import { spawnSync } from "node:child_process"
import { join } from "node:path"

import { beforeAll, beforeEach, expect, test } from "vitest"

import { LOOPBACK_ONLY } from "../../../cluster/machines.ts"
import { makeDirectory } from "../../io/storage/directory.ts"
import { installed } from "../registry.ts"
import { removeFolder } from "../../helpers/folders.ts"

const CLIENT = join(import.meta.dirname, "conformance-client.ts")
/**
 * `client-credentials-*` and `cross-app-access-*` are left out. They are for programs without a
 * user, which `quorate mcp` doesn't support.
 */
const SCENARIOS = [
  "metadata-default",
  "metadata-var1",
  "metadata-var2",
  "metadata-var3",
  "basic-cimd",
  "scope-from-www-authenticate",
  "scope-from-scopes-supported",
  "scope-omitted-when-undefined",
  "scope-step-up",
  "scope-retry-limit",
  "token-endpoint-auth-basic",
  "token-endpoint-auth-post",
  "token-endpoint-auth-none",
  "pre-registration",
  "2025-03-26-oauth-metadata-backcompat",
  "2025-03-26-oauth-endpoint-fallback",
  "resource-mismatch",
  "offline-access-scope",
  "offline-access-not-supported",
]

const hasNamespaces = spawnSync("unshare", [...LOOPBACK_ONLY, "true"]).status === 0

let suite: string | null = null
beforeAll(() => {
  const directory = makeDirectory()
  if (hasNamespaces && installed(directory, "@modelcontextprotocol/conformance@0.1.16"))
    suite = join(directory, "node_modules/@modelcontextprotocol/conformance/dist/index.js")
  return () => removeFolder(directory)
})
beforeEach(({ skip }) => skip(suite === null, "needs root, iproute2 and the npm registry"))

test.each(SCENARIOS)("the conformance suite of MCP finds no fault in its scenario %s", (name) => {
  const client = ["client", "--command", `${process.execPath} ${CLIENT}`]
  const scenario = ["--scenario", `auth/${name}`, "--timeout", "60000"]
  const words = [process.execPath, suite ?? "", ...client, ...scenario]

  const { status, stderr, stdout } = spawnSync("unshare", [...LOOPBACK_ONLY, ...words], {
    encoding: "utf8",
  })

  const said = `${stdout}${stderr}`
  expect(said).toMatch(/Passed: [1-9]/)
  expect(said).toMatch(/\b0 failed/i)
  expect(status, said).toBe(0)
})
