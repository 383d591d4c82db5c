/**
 * Runs the usual commands once with an executable that saves what V8 has compiled when a process
 * ends. The real executable then contains this code. The server is the repository's own, on
 * loopback.
 */

import { spawn } from "node:child_process"
import { once } from "node:events"
import { existsSync, mkdtempSync } from "node:fs"
import { rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { text } from "node:stream/consumers"
import { setTimeout as sleep } from "node:timers/promises"

import { startAuthorizationServer } from "../../cluster/authorization-server/start.ts"
import { RESTING_FILE } from "../../src/io/machine/profile.ts"

/** The refresh worker waits for another refresh before it ends. */
const REFRESH_WORKER_MS = 60_000

/** @param directory - where the executable saves compiled code. */
export async function warmUp(executable: string, directory: string): Promise<void> {
  const home = mkdtempSync(join(tmpdir(), "quorate-warm-up-"))
  const server = await startAuthorizationServer()
  const env = {
    ...process.env,
    HOME: home,
    USERPROFILE: home,
    QUORATE_PROFILE: join(home, "profile"),
    QUORATE_REFRESHES_PER_MINUTE: "1000",
  }
  const start = (...args: readonly string[]) => spawn(executable, args, { env, stdio: "pipe" })
  const run = async (input: string, ...args: readonly string[]): Promise<void> => {
    const child = start(...args)
    child.stdout.resume()
    child.stdin.end(input)
    const ended = once(child, "close") as Promise<[number | null]>
    const [said, [code]] = await Promise.all([text(child.stderr), ended])
    if (code !== 0) throw new Error(`quorate ${args[0]} ended with ${code}: ${said}`)
  }
  try {
    const { clientId, issuer } = server
    const client = ["--issuer", issuer, "--client-id", clientId]
    await run("", "init", ...client, "--key", "file", "--listen", "127.0.0.1:0")
    await run(JSON.stringify(await server.mint()), "login", "--import", "-")
    const host = start("run")
    host.stderr.resume()
    await once(host.stdout, "data")
    await run("", "token", "--force")
    host.kill("SIGTERM")
    await once(host, "close")
    // Other commands share this code, so the member has to start.
    await rm(join(env.QUORATE_PROFILE, RESTING_FILE), { force: true })
    await run("", "status")
    // Each run replaces the code that the one before it saved, so the most common use comes last.
    await run("", "token", "--force")
    const endsAtMs = performance.now() + REFRESH_WORKER_MS
    while (!existsSync(join(directory, "courier.cache"))) {
      if (performance.now() > endsAtMs) throw new Error("the courier saved no compiled code")
      await sleep(100)
    }
    await run("", "token")
  } finally {
    await server.close()
    await rm(home, { recursive: true, force: true, maxRetries: 10 })
  }
}
