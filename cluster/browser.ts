/**
 * Starts Debian's Chromium and controls it over its debugging port, for pictures and for tests of
 * pages. Each browser has a new profile.
 */

import { spawn } from "node:child_process"
import { once } from "node:events"
import { existsSync, mkdtempSync, readFileSync } from "node:fs"
import { rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

/**
 * These flags prevent traffic beyond this machine: updates, the search for screens, and the lookup
 * of names that a page contains.
 */
const NO_OUTSIDE_TRAFFIC = [
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
  "--disable-quic",
  "--disable-features=MediaRouter,OptimizationHints,Translate",
  "--no-proxy-server",
  "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE localhost, EXCLUDE 127.0.0.1",
]
/** The flags for every Chromium that is started here. */
export const CHROMIUM_FLAGS: readonly string[] = [
  "--no-sandbox",
  "--disable-gpu",
  "--no-first-run",
  "--remote-debugging-port=0",
  ...NO_OUTSIDE_TRAFFIC,
]
/** Only reached if a page hangs. */
const PAGE_MS = 120_000

type Answer = Readonly<Record<string, unknown>>
type EventListener = (event: { readonly method: string; readonly params: Answer }) => void

export interface Page {
  say(method: string, params?: object): Promise<Answer>
  /**
   * Returns the value of an expression in the page. Waits if it is a promise.
   *
   * @throws Error with the page's own error.
   */
  evaluate(expression: string): Promise<unknown>
  /** Waits until an expression in the page is true. */
  until(expression: string): Promise<void>
  open(url: string): Promise<void>
  /** Returns a PNG of the page. */
  picture(): Promise<Buffer>
  readonly heard: Set<EventListener>
  disconnect(): void
}

export interface Browser {
  readonly page: Page
  readonly close: () => Promise<void>
}

export interface BrowserOptions {
  /** @defaultValue 1280 */
  readonly width?: number
  /** @defaultValue 900 */
  readonly height?: number
}

export async function startBrowser(options: BrowserOptions = {}): Promise<Browser> {
  const { height = 900, width = 1_280 } = options
  const directory = mkdtempSync(join(tmpdir(), "quorate-browser-"))
  const own = [`--user-data-dir=${directory}`, `--window-size=${width},${height}`]
  const child = spawn(
    "chromium",
    [...CHROMIUM_FLAGS, "--hide-scrollbars", ...own, "--headless", "about:blank"],
    {
      stdio: "ignore",
      env: { ...process.env, HOME: directory },
    },
  )
  const gone = once(child, "exit")
  const close = async (): Promise<void> => {
    child.kill()
    await gone
    await rm(directory, { recursive: true, force: true, maxRetries: 20, retryDelay: 100 })
  }
  try {
    const port = await portOf(join(directory, "DevToolsActivePort"))
    const targets = await (await fetch(`http://127.0.0.1:${port}/json/list`)).json()
    const { webSocketDebuggerUrl } = (
      targets as { type: string; webSocketDebuggerUrl: string }[]
    ).find(({ type }) => type === "page") ?? { webSocketDebuggerUrl: "" }
    const page = await connect(webSocketDebuggerUrl)
    const size = { width, height, deviceScaleFactor: 1, mobile: false }
    await page.say("Emulation.setDeviceMetricsOverride", size)
    await page.say("Page.enable")
    await page.say("Runtime.enable")
    return { page, close }
  } catch (error) {
    await close()
    throw error
  }
}

async function portOf(file: string): Promise<string> {
  const endsAtMs = performance.now() + PAGE_MS
  while (performance.now() < endsAtMs) {
    const [port = ""] = existsSync(file) ? readFileSync(file, "utf8").split("\n") : []
    if (port !== "") return port
    await pause(50)
  }
  throw new Error("chromium did not start")
}

/** Connects to the debugging socket of a page or of the browser. */
export async function connect(url: string): Promise<Page> {
  const socket = new WebSocket(url)
  await once(socket, "open")
  const waiting = new Map<number, (answer: Answer) => void>()
  const heard = new Set<EventListener>()
  let count = 0
  socket.addEventListener("message", ({ data }) => {
    const told = JSON.parse(String(data)) as {
      id?: number
      method: string
      params: Answer
    } & Answer
    if (told.id === undefined) return heard.forEach((listener) => listener(told))
    waiting.get(told.id)?.(told)
    waiting.delete(told.id)
  })
  socket.addEventListener("close", () => {
    for (const settle of waiting.values()) settle({ error: "the connection has closed" })
  })
  const say = async (method: string, params: object = {}): Promise<Answer> => {
    const id = (count += 1)
    const answer = new Promise<Answer>((resolve) => waiting.set(id, resolve))
    socket.send(JSON.stringify({ id, method, params }))
    const { error, result } = await answer
    if (error !== undefined) throw new Error(`${method}: ${JSON.stringify(error)}`)
    return result as Answer
  }
  const evaluate = async (expression: string): Promise<unknown> => {
    const options = { expression, awaitPromise: true, returnByValue: true, userGesture: true }
    const { exceptionDetails, result } = await say("Runtime.evaluate", options)
    if (exceptionDetails !== undefined) throw new Error(JSON.stringify(exceptionDetails))
    return (result as { readonly value?: unknown }).value
  }
  return {
    say,
    evaluate,
    heard,
    disconnect: () => socket.close(),
    until: async (expression) => {
      const endsAtMs = performance.now() + PAGE_MS
      while ((await evaluate(expression).catch(() => false)) !== true) {
        if (performance.now() > endsAtMs) {
          const text = await evaluate("document.body.innerText")
          throw new Error(`the page never came to ${expression}: ${String(text)}`)
        }
        await pause(50)
      }
    },
    open: async (url) => {
      await say("Page.navigate", { url })
    },
    picture: async () => {
      const { data } = await say("Page.captureScreenshot", { format: "png" })
      return Buffer.from(String(data), "base64")
    },
  }
}
