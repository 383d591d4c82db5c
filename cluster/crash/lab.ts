/**
 * A login at a strict server, a profile, and the command that refreshes it. Decides what a crash
 * may cost. Normally that is nothing. Only if the request was on its way and no refresh worker was
 * left to receive the response may the refresh be reported as unclear.
 */

import { spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { text } from "node:stream/consumers"

import { COMMITTER_FILES } from "../../src/io/machine/committer-files.ts"
import {
  openProfileDirectory,
  type ProfileDirectory,
  RESTING_FILE,
} from "../../src/io/machine/profile.ts"
import { attempts } from "../harness/journals.ts"
import { Account } from "../nemesis/account.ts"
import { programOf } from "../programs.ts"

export const COMMAND: string = programOf("packages/cli/src/entry.ts")

/** The server takes this long, in ms, so that some system calls happen meanwhile. */
const SERVER_MS = 20

export interface CommandResult {
  readonly code: number | null
  readonly value: Readonly<Record<string, unknown>>
}

/** What happened to the login after a crash. `wrong` describes what must not happen, or is null. */
export interface Afterwards {
  readonly doubt: boolean
  readonly wrong: string | null
}

export class Lab {
  readonly account: Account
  readonly directory: ProfileDirectory
  readonly #place: string
  readonly #secrets: string[] = []
  #printedGeneration = 0

  static async make(): Promise<Lab> {
    const account = await Account.start()
    const place = mkdtempSync(join(tmpdir(), "quorate-crash-"))
    const lab = new Lab(account, place)
    await account.configure({ delayBeforeCommitMs: SERVER_MS, delayAfterCommitMs: 0 })
    const { clientId, issuer } = account
    const how = ["--issuer", issuer, "--client-id", clientId, "--key", "file"]
    const { code, value } = await lab.run("init", ...how)
    if (code !== 0) throw new Error(`init: ${JSON.stringify(value)}`)
    await lab.login()
    return lab
  }

  private constructor(account: Account, place: string) {
    this.account = account
    this.#place = place
    this.directory = openProfileDirectory(join(place, "profile"))
  }

  /** The newest generation that a command has printed. */
  get generation(): number {
    return this.#printedGeneration
  }

  args(...words: readonly string[]): readonly string[] {
    return [COMMAND, ...words, "--json", "--profile", this.directory.path]
  }

  async run(...words: readonly string[]): Promise<CommandResult> {
    const child = spawn(process.execPath, this.args(...words), {
      stdio: ["ignore", "pipe", "pipe"],
    })
    const said = Promise.all([text(child.stdout), text(child.stderr)])
    const [code] = (await once(child, "close")) as [number | null]
    const [stdout, stderr] = await said
    return this.heard(code, stdout === "" ? stderr : stdout)
  }

  /** Records what a command has printed. */
  heard(code: number | null, stdout: string): CommandResult {
    const last = stdout.trimEnd().split("\n").at(-1) ?? ""
    const value = (last.startsWith("{") ? JSON.parse(last) : {}) as CommandResult["value"]
    const { access_token: secret, generation } = value
    if (typeof secret === "string") this.#secrets.push(secret)
    if (code === 0 && typeof generation === "number") this.#printedGeneration = generation
    return { code, value }
  }

  async login(): Promise<void> {
    const tokens = await this.account.mint()
    this.#secrets.push(tokens.refresh_token)
    const file = join(this.#place, "login.json")
    writeFileSync(file, JSON.stringify(tokens), { mode: 0o600 })
    const { code, value } = await this.run("login", "--import", file)
    if (code !== 0) throw new Error(`login: ${JSON.stringify(value)}`)
    this.#printedGeneration = 1
  }

  /**
   * Called after a crash. The next command must get a newer token. It may only report an unclear
   * refresh if the refresh worker died. The login continues, or is made again after an unclear
   * refresh.
   */
  async afterwards(mayDoubt: boolean): Promise<Afterwards> {
    const before = this.#printedGeneration
    const litter = this.#litter()
    if (litter !== null) return { doubt: false, wrong: litter }
    const { code, value } = await this.run("token", "--force", "--timeout", "15")
    const { familiesRevoked, tokensSentTwice } = await this.account.counters()
    if (tokensSentTwice > 0 || familiesRevoked > 0) {
      const wrong = `${tokensSentTwice} tokens were sent twice, ${familiesRevoked} logins revoked`
      return { doubt: false, wrong }
    }
    if (code === 0) {
      const isNewer = this.#printedGeneration > before
      return {
        doubt: false,
        wrong: isNewer ? null : `back from ${before} to ${this.#printedGeneration}`,
      }
    }
    const isSending = attempts(this.directory.courierDb).some(({ phase }) => phase === "sending")
    await this.login()
    if (mayDoubt && code === 4 && isSending) return { doubt: true, wrong: null }
    const wrong = `the next command ended with ${code}: ${JSON.stringify(value)}`
    return { doubt: false, wrong }
  }

  /** Finds files that don't belong to the profile, and secrets in clear text. */
  #litter(): string | null {
    const { path, ...files } = this.directory
    const names = Object.values(files).map((file) => String(file).slice(path.length + 1))
    const known = [...names, ...COMMITTER_FILES, RESTING_FILE, ".gitignore"]
    for (const name of readdirSync(path)) {
      if (!known.includes(name.replace(/-(?:wal|shm|journal)$/, "")))
        return `${name} was left behind`
      const bytes = name === "socket" ? "" : contentOf(join(path, name))
      if (this.#secrets.some((secret) => bytes.includes(secret))) return `a token stands in ${name}`
    }
    return null
  }

  async close(): Promise<void> {
    await this.account.close()
    await rm(this.#place, { recursive: true, force: true, maxRetries: 5 })
  }
}

/** A process that is still closing the store may delete files meanwhile. */
function contentOf(file: string): string {
  try {
    return readFileSync(file, "latin1")
  } catch (error) {
    if (error instanceof Error && "code" in error && error.code === "ENOENT") return ""
    throw error
  }
}
