/**
 * The least that a process must do to lose no login when it is killed. The request is sent by
 * another process, which outlives the broker. That process records the request before it sends the
 * first byte, and the response before anybody uses it. Whatever quorate takes beyond this is the
 * cost of quorate itself.
 */

import { fork, type ChildProcess } from "node:child_process"
import { once } from "node:events"
import { existsSync, fdatasyncSync, openSync, readFileSync, writeSync } from "node:fs"

import { ClientWithoutCluster } from "../bare.ts"

interface Login {
  readonly tokenUrl: string
  readonly clientId: string
  readonly refreshToken: string
  readonly journal: string
}

const ROOM_BYTES = 65_536

/** The broker's side, which starts the other process and gives it the order to refresh. */
export class Carrier {
  readonly #child: ChildProcess
  #refreshToken: string

  constructor(login: Login) {
    const journaled = existsSync(login.journal) ? readFileSync(login.journal, "utf8") : ""
    const refreshToken = /^received (\S+)/.exec(journaled)?.[1] ?? login.refreshToken
    this.#refreshToken = refreshToken
    this.#child = fork(import.meta.filename, [JSON.stringify({ ...login, refreshToken })])
  }

  get refreshToken(): string {
    return this.#refreshToken
  }

  async refresh(): Promise<void> {
    const answered = once(this.#child, "message")
    this.#child.send("go")
    const [token] = (await answered) as [string]
    this.#refreshToken = token
  }

  close(): void {
    if (this.#child.connected) this.#child.disconnect()
  }
}

/**
 * The process that sends the requests. Its journal has its full size from the start, because
 * syncing a file that grows takes longer.
 */
function carry({ clientId, journal, refreshToken, tokenUrl }: Login): void {
  const bare = new ClientWithoutCluster(tokenUrl, clientId, refreshToken)
  const file = openSync(journal, "w", 0o600)
  const write = (text: string): void => {
    writeSync(file, text.padEnd(ROOM_BYTES / 16), 0)
    fdatasyncSync(file)
  }
  writeSync(file, new Uint8Array(ROOM_BYTES), 0)
  write("ready")
  process.on("message", () => {
    write(`sending ${bare.refreshToken}`)
    void bare.refresh().then(() => {
      write(`received ${bare.refreshToken}`)
      if (process.connected) process.send?.(bare.refreshToken)
    })
  })
}

const [, , login] = process.argv
if (import.meta.main && login !== undefined) carry(JSON.parse(login) as Login)
