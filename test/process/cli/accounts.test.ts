// Commands in unusual accounts and containers: users without a home directory, and profiles that
// can only be read.

import { spawnSync } from "node:child_process"

import { expect, test } from "vitest"

import { programOf } from "../../../cluster/programs.ts"
import { lab } from "./quorate.ts"

const UNKNOWN_USER = ["--user", "--map-user=54321", "--map-group=54321"]
const hasNamespaces = spawnSync("unshare", [...UNKNOWN_USER, "--mount", "true"]).status === 0

/** Runs a command in a namespace that `unshare` creates with `words`. */
function runInNamespace(
  words: readonly string[],
  env: NodeJS.ProcessEnv,
  args: readonly string[],
): string {
  const command = [...words, process.execPath, programOf("packages/cli/src/entry.ts"), ...args]
  const { status, stderr, stdout } = spawnSync("unshare", command, { env, encoding: "utf8" })
  return `${status} ${stdout}${stderr}`
}

test.runIf(hasNamespaces).each([undefined, ""])(
  "a user whom the system does not know, with HOME %j, is asked for a profile directory",
  (HOME) => {
    const said = runInNamespace(UNKNOWN_USER, { PATH: process.env["PATH"], HOME }, ["token"])

    expect(said).toMatch(/^2 quorate: this user has no home directory\nhint: .*--profile/)
  },
)

test.runIf(hasNamespaces)(
  "a valid token can be read from a profile that is mounted read-only, and a refresh fails with the reason",
  async () => {
    const one = await lab()
    const { access_token: token } = await one.loggedIn()
    const mount = 'mount --bind "$0" "$0" && mount -o remount,ro,bind "$0" && exec "$@"'
    const words = ["--user", "--map-root-user", "--mount", "sh", "-c", mount, one.profile]
    const env = { PATH: process.env["PATH"], HOME: one.directory, QUORATE_PROFILE: one.profile }

    expect(runInNamespace(words, env, ["token"])).toBe(`0 ${token}\n`)
    expect(runInNamespace(words, env, ["token", "--force"])).toMatch(
      /^5 quorate: .* (?:is mounted|is on a file system that is mounted) read-only\n/,
    )
  },
)
