/** A command-line tool with a token file, as a process of its own, and the server of its login. */

import { type ChildProcess, spawn } from "node:child_process"
import {
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  writeFileSync,
} from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { onTestFinished } from "vitest"

import type { AuthorizationServerOptions } from "../../../../cluster/authorization-server/start.ts"
import { type WatchedServer, watchedServer } from "../watched-server.ts"
import { removeFolder } from "../../../../test/helpers/folders.ts"

const LIBRARY = new URL("../../src/token-file/index.ts", import.meta.url).href
const PROGRAM = `
  import(process.argv[1]).then(({ refreshFile }) => refreshFile(process.argv[2], JSON.parse(process.argv[3]))).then(
    ({ access_token }) => process.stdout.write(access_token),
    ({ code, statusCause }) => process.stdout.write(code + " " + statusCause),
  )`

interface RunningCommand {
  readonly child: ChildProcess
  readonly output: Promise<string>
}

export interface Tool extends WatchedServer {
  readonly file: string
  readonly options: { readonly issuer: string; readonly clientId: string }
  /** Saves a new login whose access token has ended. */
  readonly logIn: (more?: object) => Promise<string>
  /**
   * Runs a command of the tool. `through` is a program that starts it, with its first arguments.
   */
  readonly run: (options?: object, through?: readonly string[]) => RunningCommand
  readonly tokens: () => Record<string, unknown>
}

export async function tool(serverOptions: AuthorizationServerOptions = {}): Promise<Tool> {
  const { as, rotated } = await watchedServer(serverOptions)
  const directory = mkdtempSync(join(tmpdir(), "quorate-tool-"))
  onTestFinished(async () => {
    await as.close()
    await removeFolder(directory)
  })
  const file = join(directory, "credentials.json")
  const options = { issuer: as.issuer, clientId: as.clientId }
  return {
    as,
    rotated,
    file,
    options,
    async logIn(more = {}) {
      const { access_token, refresh_token } = await as.mint()
      const tokens = {
        access_token,
        refresh_token,
        expires_at: 1_700_000_000,
        user_id: "ada",
        ...more,
      }
      writeFileSync(file, JSON.stringify(tokens, null, 2), { mode: 0o600 })
      return refresh_token
    },
    run(more = {}, through = []) {
      const text = JSON.stringify({ ...options, ...more })
      const [program, ...args] = [...through, process.execPath, "-e", PROGRAM]
      const child = spawn(program, [...args, LIBRARY, file, text], {
        detached: true,
        stdio: ["ignore", "pipe", "inherit"],
      })
      const output = new Promise<string>((resolve) => {
        let all = ""
        child.stdout.on("data", (chunk) => (all += String(chunk)))
        child.once("close", () => resolve(all))
      })
      return { child, output }
    },
    tokens: () => JSON.parse(readFileSync(file, "utf8")) as Record<string, unknown>,
  }
}

/** The processes that have the file's journal open, and with it the lock. */
export function lockHolders(file: string): readonly number[] {
  const journal = file.replace(/([^/]+)$/, ".$1.refresh")
  return readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name) && existsSync(`/proc/${name}/fd`))
    .filter((name) => {
      try {
        return readdirSync(`/proc/${name}/fd`).some(
          (fd) => readlinkSync(`/proc/${name}/fd/${fd}`) === journal,
        )
      } catch {
        // The process has ended.
        return false
      }
    })
    .map(Number)
}
