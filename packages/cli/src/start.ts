/**
 * Runs the command. Common command lines of scripts don't need the full parser. If there is a valid
 * token on the disk, `quorate token` doesn't need its own code either.
 */

import { attempt } from "#base/errors"
import { askOnce } from "#internal/io/machine/keys/profile-key"
import { readStoredLogin } from "#internal/session/profile/cached-token"
import { plainCommand } from "./plain-command.ts"
import { quickToken } from "./quick-token.ts"
import { directStreams } from "./terminal/direct-streams.ts"
import type { Streams } from "./terminal/output.ts"

const ASKING = "waiting for the keychain, which may be asking for a password"

/** @returns the exit code. */
export async function start(
  argv: readonly string[],
  streams: Streams = directStreams(),
): Promise<number> {
  askOnce(() => process.stderr.write(`quorate: ${ASKING}\n`))
  const plain = attempt(() => plainCommand(argv))
  if (plain == null) {
    const { main } = await import("./main.ts")
    return main(argv)
  }
  // If the profile can't be read, the command says why.
  const stored = await readStoredLogin(plain.profile).catch(() => null)
  const code = stored && plain.name !== "status" ? await quickToken(plain, stored, streams) : null
  if (code !== null) return code
  const { runPlainCommand } = await import("./fast-path.ts")
  return runPlainCommand(plain, stored)
}
