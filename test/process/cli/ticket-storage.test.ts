// The CLI contacts the storage that a ticket names only after its user has confirmed it.

import { execFileSync } from "node:child_process"
import { existsSync, readFileSync } from "node:fs"
import { join } from "node:path"

import { expect, test } from "vitest"

import { memberKeyOf } from "../../../src/io/crypto/member-key.ts"
import { ticketText } from "../../../src/io/crypto/ticket.ts"
import { lab } from "./quorate.ts"

const NAMED = "https://storage.invalid/named.git"
const ALIAS = "https://storage.invalid/alias.git"

test.for([
  ["Enter", NAMED, [], "", "named.git"],
  ["another URL", NAMED, [], ALIAS, "alias.git"],
  ["a URL with a token", NAMED, [], ALIAS.replace("//", "//s3cr3t@"), "alias.git"],
  ["no", NAMED, [], "no", null],
  ["--yes", NAMED, ["--yes"], null, "named.git"],
  ["no terminal", NAMED, [], null, null],
  ["--yes, for a path", "PATH", ["--yes"], null, null],
] as const)(
  "the question about the storage: %s",
  { tags: "long" },
  async ([, url, flags, answer, contacted]) => {
    const one = await lab()
    const trace = join(one.directory, "git-trace")
    // The repositories don't exist, so the device doesn't wait for an invitation there.
    const GIT_CONFIG_PARAMETERS = ["", "s3cr3t@"]
      .map((user) => `'url.${one.directory}/.insteadOf=https://${user}storage.invalid/'`)
      .join(" ")
    const git = execFileSync("sh", ["-c", "command -v git"], { encoding: "utf8" }).trim()
    one.file("git", `#!/bin/sh\necho "$@" >>'${trace}'\nexec '${git}' "$@"\n`, 0o700)
    one.environment = { GIT_CONFIG_PARAMETERS, PATH: `${one.directory}:${process.env["PATH"]}` }
    const ticket = ticketText({
      inviter: memberKeyOf(new Uint8Array(32).fill(7)),
      secret: new Uint8Array(16),
      expiresAtMs: Date.now() + 600_000,
      addresses: [],
      storage: url.replace("PATH", join(one.directory, "named.git")),
    })
    const input = answer === null ? "" : [() => answer]

    const { code, stderr } = await one.startHere(input, "join", "--key", "file", ...flags, ticket)
      .ended

    const calls = existsSync(trace) ? readFileSync(trace, "utf8") : ""
    expect(code).not.toBe(0)
    expect(/(?:named|alias)\.git/.exec(calls)?.[0] ?? null).toBe(contacted)
    // The terminal echoes what the user types.
    expect(stderr.replace(answer ?? "", "")).not.toContain("s3cr3t")
  },
)
