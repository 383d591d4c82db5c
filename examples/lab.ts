/**
 * What the examples share: an authorization server that revokes the grant if a refresh token is
 * reused, a place for profiles, and checks. Applications need none of this.
 */

import { type ChildProcess, spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync } from "node:fs"
import { rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { openSession, type ProviderOptions, type Session } from "quorate"
import {
  type AuthorizationServer,
  startAuthorizationServer,
} from "quorate/testing/authorization-server"

export interface Lab {
  readonly server: AuthorizationServer
  readonly provider: ProviderOptions
  /** A directory that is deleted afterwards. */
  readonly profile: string
  /**
   * Opens a session with that profile. The key is in a file, so that the examples leave nothing in
   * your keychain.
   */
  readonly open: () => Promise<Session>
  /** Logs in, in place of a user. */
  readonly login: (session: Session) => Promise<void>
  /** Runs this file again in a separate process. */
  readonly start: (...args: readonly string[]) => ChildProcess
  /** Prints whether this is true. If it isn't, the example fails. */
  readonly claim: (what: string, isSo: boolean) => void
}

/** Runs an example to its end. The process fails if one of its claims was false. */
export async function show(run: (lab: Lab) => Promise<void>): Promise<void> {
  const server = await startAuthorizationServer()
  const profile = mkdtempSync(join(tmpdir(), "quorate-example-"))
  // quorate keeps a few notes outside of the profile. Those of an example are deleted together with
  // it.
  process.env["XDG_STATE_HOME"] = profile
  const provider = { issuer: server.issuer, clientId: server.clientId }
  const ends: (() => unknown)[] = []
  const lab: Lab = {
    server,
    provider,
    profile,
    async open() {
      const session = await openSession({ profile, provider, key: "file" })
      ends.push(() => session.close())
      return session
    },
    login: async (session) => session.ensureLogin({ tokens: await server.mint() }),
    start(...args) {
      const [, file = ""] = process.argv
      const child = spawn(process.execPath, [...process.execArgv, file, ...args], {
        stdio: ["ignore", "inherit", "inherit", "ipc"],
      })
      ends.push(() => end(child))
      return child
    },
    claim(what, isSo) {
      process.stdout.write(`${isSo ? "✓" : "✗"} ${what}\n`)
      if (!isSo) process.exitCode = 1
    },
  }
  try {
    await run(lab)
    const { familiesRevoked, tokensSentTwice } = server.counters()
    lab.claim(
      "no refresh token was reused, and no grant was revoked",
      tokensSentTwice + familiesRevoked === 0,
    )
  } finally {
    for (const each of ends.toReversed()) await each()
    await server.close()
    await rm(profile, { recursive: true, force: true, maxRetries: 20, retryDelay: 100 })
  }
}

/** Returns the next message from a process that {@link Lab.start} has started. */
export async function nextMessage(child: ChildProcess): Promise<number> {
  const [message] = (await once(child, "message")) as [number]
  return message
}

async function end(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return
  const gone = once(child, "exit")
  child.kill("SIGKILL")
  await gone
}
