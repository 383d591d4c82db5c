/**
 * Runs Chromium without a display, in place of the browser that `xdg-open` would open. Tests see
 * and use its pages through the debugging port. Each browser has a new profile.
 */

import { spawn } from "node:child_process"
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { delimiter, join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import { onTestFinished } from "vitest"

import { CHROMIUM_FLAGS, connect, type Page } from "../../cluster/browser.ts"
import { removeFolder } from "../helpers/folders.ts"

const PATIENCE_MS = 30_000
const LOADED = "document.readyState === 'complete' && location.href"

export class Chromium {
  /**
   * The environment for a command that opens a browser: a display, and an `xdg-open` that leads to
   * this browser.
   */
  readonly environment: Readonly<Record<string, string>>
  readonly #data: string
  readonly #pid: string

  constructor(directory: string) {
    const bin = join(directory, "bin")
    this.#data = join(directory, "data")
    mkdirSync(bin)
    const script = join(bin, "xdg-open")
    const own = ["--headless", "--disable-quic", `--user-data-dir=${this.#data}`]
    const flags = [...CHROMIUM_FLAGS, ...own].map((flag) => `'${flag}'`).join(" ")
    this.#pid = join(directory, "pid")
    const lines = [
      "#!/bin/sh",
      `echo $$ >'${this.#pid}'`,
      `export HOME='${directory}'`,
      `exec chromium ${flags} "$1" 2>/dev/null`,
    ]
    writeFileSync(script, `${lines.join("\n")}\n`)
    chmodSync(script, 0o755)
    const path = `${bin}${delimiter}${process.env["PATH"] ?? ""}`
    this.environment = { PATH: path, DISPLAY: ":0", SSH_CONNECTION: "", SSH_TTY: "" }
  }

  /** Waits until the text of the page matches. @returns the text. */
  async shows(pattern: RegExp): Promise<string> {
    return until(async () => {
      const text = await this.#evaluate("document.body.innerText")
      return text !== null && pattern.test(text) ? text : null
    })
  }

  /** Runs `script` in the page, and then presses its button. */
  async press(script: string = ""): Promise<void> {
    await until(() => this.#evaluate("document.querySelector('button').innerText"))
    await this.#evaluate(`${script}; document.querySelector('button').click()`)
  }

  /** Opens another page, and starts the browser if it is not running. */
  async tab(url: string): Promise<Tab> {
    if (this.#address() === null) {
      const env = { ...process.env, ...this.environment }
      spawn("xdg-open", ["about:blank"], { env, stdio: "ignore" })
    }
    const address = await until(async () => this.#address())
    const tab = new Tab((await until(() => json(`${address}/json/new?${url}`, "PUT"))) as Target)
    // Commands for a page that is still loading would be lost.
    await until(async () => ((await tab.run(LOADED)) === url ? true : null))
    return tab
  }

  /** Resolves when the browser has ended and no longer writes to its profile. */
  async close(): Promise<void> {
    const address = this.#address()
    if (address === null) return
    const { webSocketDebuggerUrl } = (await json(`${address}/json/version`)) as Target
    const pid = Number(readFileSync(this.#pid, "utf8"))
    // The browser may end before it answers. Only its end counts.
    await connected(webSocketDebuggerUrl, (page) => page.say("Browser.close")).catch(
      () => undefined,
    )
    await until(async () => (isAlive(pid) ? null : true))
  }

  /** The address of the debugging port, or null if the browser is not running yet. */
  #address(): string | null {
    try {
      const [port] = readFileSync(join(this.#data, "DevToolsActivePort"), "utf8").split("\n")
      // For a moment the file exists without the port in it.
      return port === undefined || port === "" ? null : `http://127.0.0.1:${port}`
    } catch {
      return null
    }
  }

  /** The result of an expression in the page, or null if it is not a text. */
  async #evaluate(expression: string): Promise<string | null> {
    const address = await until(async () => this.#address())
    const targets = (await json(`${address}/json/list`)) as readonly Target[]
    const page = targets.find(({ type }) => type === "page")
    if (page === undefined) throw new Error("no page is open")
    // A page that is still loading or being left has no result.
    const value = await new Tab(page).run(expression).catch(() => null)
    return typeof value === "string" ? value : null
  }
}

/** A single page, which is controlled by its own id. */
export class Tab {
  readonly #url: string

  constructor({ webSocketDebuggerUrl }: Target) {
    this.#url = webSocketDebuggerUrl
  }

  /** The result of `expression` in the page. If it is a promise, the result is awaited. */
  async run(expression: string): Promise<unknown> {
    return connected(this.#url, (page) => page.evaluate(expression))
  }

  /**
   * Freezes the page as browsers do to save power when nobody looks at it. Then nothing in it runs.
   */
  async freeze(isFrozen: boolean): Promise<void> {
    const state = isFrozen ? "frozen" : "active"
    await connected(this.#url, (page) => page.say("Page.setWebLifecycleState", { state }))
  }

  async close(): Promise<void> {
    await connected(this.#url, (page) => page.say("Page.close")).catch(() => undefined)
  }
}

interface Target {
  readonly type: string
  readonly webSocketDebuggerUrl: string
}

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch {
    return false
  }
}

async function json(url: string, method = "GET"): Promise<unknown> {
  return (await fetch(url, { method })).json()
}

/** Uses a connection of its own, so that it doesn't matter which pages have come and gone. */
async function connected<T>(url: string, work: (page: Page) => Promise<T>): Promise<T> {
  const page = await connect(url)
  try {
    return await work(page)
  } finally {
    page.disconnect()
  }
}

/**
 * Waits until `look` returns something other than null. A page that is being left causes errors.
 */
async function until<T>(look: () => Promise<T | null>): Promise<T> {
  const endsAtMs = performance.now() + PATIENCE_MS
  for (;;) {
    const found = await look().catch((error: unknown) => {
      if (performance.now() > endsAtMs) throw error
      return null
    })
    if (found !== null) return found
    if (performance.now() > endsAtMs) throw new Error("the browser does not show what it should")
    await pause(50)
  }
}

/** A browser that ends with the test. */
export function chromium(): Chromium {
  const directory = mkdtempSync(join(tmpdir(), "quorate-chromium-"))
  const made = new Chromium(directory)
  onTestFinished(async () => {
    await made.close()
    await removeFolder(directory)
  })
  return made
}
