/**
 * An imitation of a person's machine for the measurement of MCP programs: MCP clients, a browser,
 * and a person who logs in.
 */

import { type ChildProcess, spawn } from "node:child_process"
import { once } from "node:events"
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs"
import { rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { createInterface } from "node:readline"
import { setTimeout as pause } from "node:timers/promises"

import { visit } from "../test/process/cli/person.ts"

/** The arguments with which a client starts its MCP program, for the URL of the server. */
export type Program = (url: string) => readonly string[]

const INITIALIZE = {
  protocolVersion: "2025-11-25",
  capabilities: {},
  clientInfo: { name: "bench", version: "1" },
}
const ANSWER_MS = 20_000

export class Machine {
  /** How long the person takes to log in on a page, in ms. */
  personMs = 0
  readonly #home: string = mkdtempSync(join(tmpdir(), "quorate-mcp-"))
  readonly #program: Program
  readonly #url: string
  readonly #clients = new Set<Client>()
  readonly #person = new AbortController()

  constructor(program: Program, url: string) {
    this.#program = program
    this.#url = url
    const browser = join(this.#home, "browser")
    const script = `#!/bin/sh\nprintf '%s\\n' "$1" >> '${join(this.#home, "pages")}'\n`
    writeFileSync(browser, script, { mode: 0o700 })
    // Where a browser is installed, programs that open pages with `xdg-open` follow these files
    // instead of BROWSER.
    const entry = `[Desktop Entry]\nType=Application\nName=browser\nExec=${browser} %u\n`
    const applications = join(this.#home, ".local/share/applications")
    mkdirSync(applications, { recursive: true })
    writeFileSync(join(applications, "browser.desktop"), entry)
    const chosen = "[Default Applications]\nx-scheme-handler/http=browser.desktop\n"
    writeFileSync(join(this.#home, "mimeapps.list"), chosen)
    writeFileSync(join(this.#home, "pages"), "")
    this.#answer().catch(() => {})
  }

  /** All pages that a program has opened in the browser. */
  pages(): readonly string[] {
    return readFileSync(join(this.#home, "pages"), "utf8").split("\n").slice(0, -1)
  }

  start(): Client {
    const { SSH_CONNECTION: _, SSH_TTY: __, DBUS_SESSION_BUS_ADDRESS: ___, ...rest } = process.env
    const home = { HOME: this.#home, XDG_STATE_HOME: this.#home, XDG_CONFIG_HOME: this.#home }
    const env = { ...rest, ...home, BROWSER: join(this.#home, "browser"), DISPLAY: ":0" }
    const args = this.#program(this.#url)
    const client = new Client(spawn(process.execPath, args, { env, cwd: this.#home }))
    this.#clients.add(client)
    return client
  }

  async close(): Promise<void> {
    this.#person.abort()
    await Promise.all([...this.#clients].map((client) => client.end()))
    // A process that is still logging in may write into this folder for a moment longer.
    await pause(500)
    await rm(this.#home, { recursive: true, force: true, maxRetries: 10 })
  }

  async #answer(): Promise<void> {
    const { signal } = this.#person
    for (let seen = 0; !signal.aborted;) {
      const page = this.pages()[seen]
      await pause(page === undefined ? 20 : this.personMs, undefined, { signal })
      if (page === undefined) continue
      seen += 1
      void visit(page).catch(() => {})
    }
  }
}

/** A window of an MCP client, with the program that it started. */
export class Client {
  readonly #process: ChildProcess
  readonly #waiting = new Map<unknown, (answer: { readonly error?: unknown }) => void>()
  #id = 0

  constructor(process: ChildProcess) {
    this.#process = process
    process.stdin?.on("error", () => {})
    process.stderr?.resume()
    const { stdout } = process
    if (stdout === null) return
    createInterface(stdout).on("line", (line) => {
      const answer = JSON.parse(line) as { readonly id?: unknown; readonly error?: unknown }
      this.#waiting.get(answer.id)?.(answer)
    })
  }

  /** @returns false if the program answered with an error, ended, or did not answer in time. */
  async ask(method: string, params: object): Promise<boolean> {
    const id = (this.#id += 1)
    const answered = new Promise<boolean>((resolve) => {
      this.#waiting.set(id, ({ error }) => resolve(error === undefined))
      this.#process.once("close", () => resolve(false))
      setTimeout(() => resolve(false), ANSWER_MS).unref()
    })
    this.#send({ id, method, params })
    return answered
  }

  async begin(): Promise<boolean> {
    const isOpen = await this.ask("initialize", INITIALIZE)
    this.#send({ method: "notifications/initialized" })
    return isOpen
  }

  call(name: string = "read"): Promise<boolean> {
    return this.ask("tools/call", { name, arguments: {} })
  }

  /** In MB: all memory that the process has, and the part of it that no other process shares. */
  memory(): { readonly resident: number; readonly own: number } {
    const text = readFileSync(`/proc/${this.#process.pid}/smaps_rollup`, "utf8")
    const sum = (names: RegExp): number =>
      [...text.matchAll(names)].reduce((all, [, kb]) => all + Number(kb), 0) / 1_024
    return { resident: sum(/^Rss:\s+(\d+)/gm), own: sum(/^Private_\w+:\s+(\d+)/gm) }
  }

  async kill(): Promise<void> {
    const ended = once(this.#process, "close")
    if (this.#process.kill("SIGKILL")) await ended
  }

  /** Ends the program as MCP clients do, by closing its stdin. */
  async end(): Promise<void> {
    if (this.#process.exitCode !== null || this.#process.signalCode !== null) return
    this.#process.stdin?.end()
    const ended = once(this.#process, "close")
    await Promise.race([ended, pause(3_000)])
    await this.kill()
  }

  #send(message: object): void {
    this.#process.stdin?.write(`${JSON.stringify({ jsonrpc: "2.0", ...message })}\n`)
  }
}
