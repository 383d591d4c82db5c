/**
 * Makes a sample profile. It is logged in, hardened and refreshed once, and has an adopted program.
 * It also has a response that a refresh worker recorded after its host was killed. Every later
 * release must be able to open it.
 */

import { type ChildProcess, execFile, spawn } from "node:child_process"
import { cpSync, existsSync, mkdtempSync, renameSync, writeFileSync } from "node:fs"
import { rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { createInterface } from "node:readline"
import { DatabaseSync } from "node:sqlite"
import { setTimeout as pause } from "node:timers/promises"
import { promisify } from "node:util"

import {
  type AuthorizationServer,
  startAuthorizationServer,
} from "../../cluster/authorization-server/start.ts"
import { programOf } from "../../cluster/programs.ts"

/**
 * The access tokens are valid for ten years, so that a later test needs no server to open the
 * profile.
 */
const LIFETIME_SECONDS = 315_360_000
const FILES = ["state.db", "courier.db", "key", "gateway", "rclone.conf"]

/** Makes the profile in `target`. */
export async function freezeProfile(target: string): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "quorate-freeze-"))
  const profile = join(directory, "profile")
  const command = [programOf("packages/cli/src/entry.ts"), "--profile", profile]
  const run = async (...args: readonly string[]): Promise<void> => {
    await promisify(execFile)(process.execPath, [...command, ...args])
  }
  let host: ChildProcess | undefined
  const server = await startAuthorizationServer({
    accessTokenTtlSeconds: LIFETIME_SECONDS,
    onCommit: () => host?.kill("SIGKILL"),
  })
  try {
    const { clientId, issuer } = server
    const login = join(directory, "login.json")
    writeFileSync(login, JSON.stringify(await server.mint()))
    await run("init", "--issuer", issuer, "--client-id", clientId, "--key", "file")
    await run("login", "--import", login)
    await run("gateway", "secret", "editor")
    await adopt(command, join(profile, "rclone.conf"), server)
    // This uses the newest level of the log.
    await run("harden")
    await run("token", "--force")
    server.knobs.delayAfterCommitMs = 500
    host = spawn(process.execPath, [...command, "token", "--force"], { stdio: "ignore" })
    await new Promise((resolve) => host?.once("exit", resolve))
    // Without the key, the program that the refresh worker starts can't commit the response, so the
    // response stays in the sample.
    renameSync(join(profile, "key"), join(directory, "key"))
    await recorded(join(profile, "courier.db"))
    renameSync(join(directory, "key"), join(profile, "key"))
    for (const name of ["state.db", "courier.db"]) foldWal(join(profile, name))
    for (const name of FILES) {
      if (existsSync(join(profile, name)))
        cpSync(join(profile, name), join(target, name), { recursive: true })
    }
  } finally {
    await server.close()
    await rm(directory, { recursive: true, force: true, maxRetries: 10 })
  }
}

/** Writes the settings of an rclone that has a login of its own, and lets quorate adopt it. */
async function adopt(
  command: readonly string[],
  file: string,
  server: AuthorizationServer,
): Promise<void> {
  const token = JSON.stringify({ ...(await server.mint()), expiry: "2020-01-01T00:00:00Z" })
  const { clientId, tokenEndpoint } = server
  writeFileSync(
    file,
    `[files]\ntype = box\nclient_id = ${clientId}\ntoken_url = ${tokenEndpoint}\ntoken = ${token}\n`,
    { mode: 0o600 },
  )
  const args = [...command, "gateway", "--listen", "127.0.0.1:0", "--json"]
  const gateway = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "inherit"] })
  const url = await new Promise<string>((resolve) => {
    createInterface({ input: gateway.stdout }).on("line", (line) => {
      const told = JSON.parse(line) as { readonly event: string; readonly url?: string }
      if (told.event === "listening") resolve(told.url ?? "")
    })
  })
  const adoption = [...command, "adopt", file, "--yes", "--gateway", url]
  await promisify(execFile)(process.execPath, adoption)
  gateway.kill()
  await new Promise((resolve) => gateway.once("exit", resolve))
}

async function recorded(path: string): Promise<void> {
  const answers = "SELECT COUNT(*) AS n FROM attempt WHERE phase = 'answered'"
  for (;;) {
    const db = new DatabaseSync(path, { readOnly: true, timeout: 1_000 })
    const n = db.prepare(answers).get()?.["n"]
    db.close()
    if (n === 1) break
    await pause(50)
  }
  // Wait until the program that was started for the response has looked for the key and ended.
  await pause(3_000)
}

/** Moves everything from the write-ahead log into the main file. */
function foldWal(path: string): void {
  const db = new DatabaseSync(path)
  db.prepare("PRAGMA wal_checkpoint(TRUNCATE)").all()
  db.close()
}
