/**
 * Runs VS Code's own server, with windows in Chromium: `main.ts EDITOR EXTENSION...`. Installs the
 * extensions and logs in as a user would. Then reloads a window during a refresh, and lets
 * extension hosts crash during others. Runs where only its own loopback can be reached.
 */

import { execFileSync, spawn } from "node:child_process"
import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import { openSession } from "quorate"

import { type Browser, startBrowser } from "../../../cluster/browser.ts"
import { show } from "../../../examples/lab.ts"
import { visit } from "../../process/cli/person.ts"

/** The path of the login's profile in the editor's data. */
const PROFILE = "User/globalStorage/example.example-login/login"
const ADDRESS = "http://127.0.0.1:8080/"
const QUESTION = "'reader' wants to sign in using Example"
/** VS Code offers this once an extension host has ended three times within five minutes. */
const RESTART = "Restart Remote Extension Host"
const [, , editor = "", ...extensions] = process.argv

interface Shown {
  /** The process ID of the window's extension host. */
  readonly pid: number
  readonly token: string
}

class Window {
  readonly #browser: Browser

  private constructor(browser: Browser) {
    this.#browser = browser
  }

  /** Opens a window in a browser without any saved data. */
  static async open(): Promise<Window> {
    const browser = await startBrowser()
    await browser.page.open(ADDRESS)
    return new Window(browser)
  }

  /** Waits until the text that a user sees matches. */
  async reads(pattern: RegExp): Promise<RegExpExecArray> {
    await this.#browser.page.until(`${pattern}.test(document.body.innerText)`)
    const text = await this.#browser.page.evaluate("document.body.innerText")
    return pattern.exec(String(text)) ?? this.reads(pattern)
  }

  async press(button: string): Promise<void> {
    const { page } = this.#browser
    const at = `[...document.querySelectorAll(".monaco-button")].find((one) => one.innerText === "${button}")`
    await page.until(`${at} !== undefined`)
    const middle = `(({ x, y, width, height }) => ({ x: x + width / 2, y: y + height / 2 }))(${at}.getBoundingClientRect())`
    const where = { ...((await page.evaluate(middle)) as object), button: "left", clickCount: 1 }
    for (const type of ["mousePressed", "mouseReleased"]) {
      await page.say("Input.dispatchMouseEvent", { ...where, type })
    }
  }

  /** Allows the extension `reader` to use the login, as a user would. */
  async allow(): Promise<void> {
    await this.reads(new RegExp(QUESTION))
    await this.press("Allow")
    await this.#browser.page.until(`!document.body.innerText.includes("${QUESTION}")`)
  }

  /** Returns what the extension `reader` shows, once it has another token than `before`. */
  async shows(before = "none"): Promise<Shown> {
    const either = `reader (\\d+) (?!none|${before})(\\w+)|${QUESTION}|${RESTART}`
    const [shown, pid, token] = await this.reads(new RegExp(either))
    if (token !== undefined) return { pid: Number(pid), token }
    // On a busy machine, the extension host may not have started in time, or a reloaded window may
    // have lost what the user allowed.
    await (shown === RESTART ? this.#restart() : this.allow())
    return this.shows(before)
  }

  async #restart(): Promise<void> {
    await this.press(RESTART)
    await this.#browser.page.until(`!document.body.innerText.includes("${RESTART}")`)
  }

  async reload(): Promise<void> {
    await this.#browser.page.say("Page.reload")
  }

  close(): Promise<void> {
    return this.#browser.close()
  }
}

await show(async ({ claim, profile: home, server }) => {
  const data = join(home, ".local/share/code-server")
  const env = { ...process.env, HOME: home, EXAMPLE_ISSUER: server.issuer }
  mkdirSync(join(data, "User"), { recursive: true })
  writeFileSync(join(data, "User/settings.json"), `{ "chat.disableAIFeatures": true }`)
  const install = extensions.flatMap((path) => ["--install-extension", path])
  execFileSync(process.execPath, [editor, ...install], { env, stdio: "ignore" })
  const running = spawn(process.execPath, [editor, "--auth=none"], { env, stdio: "ignore" })
  while (!(await fetch(ADDRESS).catch(() => null))?.ok) await pause(50)
  const windows: Window[] = []

  async function open(): Promise<Window> {
    const window = await Window.open()
    windows.push(window)
    await window.allow()
    return window
  }

  /**
   * Ends the window's extension host during a refresh. @returns true if all windows then have the
   * server's new token, and the server got one request.
   */
  async function endIn(window: Window, end: (pid: number) => unknown): Promise<boolean> {
    const { posts } = server.counters()
    const { pid, token } = await window.shows()
    server.knobs.delayAfterCommitMs = Infinity
    // Another program of the profile asks the window for a new token.
    const tool = await openSession({ profile: join(data, PROFILE) })
    tool.getToken({ mode: "force" }).catch(() => {})
    while (server.counters().inFlight === 0) await pause(10)
    await tool.close()
    await end(pid)
    while (isAlive(pid)) await pause(10)
    server.knobs.delayAfterCommitMs = 0
    const shown = await Promise.all(windows.map((one) => one.shows(token)))
    return (
      new Set(shown.map((one) => one.token)).size === 1 && server.counters().posts === posts + 1
    )
  }

  try {
    const first = await open()
    const [, code = "", page = ""] = await first.reads(/Enter (\S+) at (\S+)/)
    await visit(page, { user_code: code })
    const { token } = await first.shows()
    claim("a person logs in by a code, and another extension has the token", token !== "")
    claim(
      "a window is reloaded in a refresh: it has the answer",
      await endIn(first, () => first.reload()),
    )
    const kill = (pid: number): unknown => process.kill(pid, "SIGKILL")
    claim(
      "its extension host crashes in a refresh: the next one has the answer",
      await endIn(first, kill),
    )
    const second = await open()
    const both = await Promise.all([first.shows(), second.shows()])
    claim("a second window shares the login", both[0].token === both[1].token)
    claim(
      "the extension host of the first one crashes in a refresh: both have the answer",
      await endIn(first, kill),
    )
  } finally {
    for (const window of windows) await window.close()
    running.kill()
  }
})

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch {
    return false
  }
}
