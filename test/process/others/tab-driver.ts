/**
 * Controls the tabs of Chromium or Firefox through WebSockets that their pages open. No debugger is
 * attached, because one would keep workers alive that the browser otherwise ends.
 */

import { spawn } from "node:child_process"
import { randomUUID } from "node:crypto"
import { EventEmitter, once } from "node:events"
import { mkdtempSync, writeFileSync } from "node:fs"
import { rm } from "node:fs/promises"
import { createServer, type RequestListener } from "node:http"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { type WebSocket, WebSocketServer } from "ws"

import { CHROMIUM_FLAGS } from "../../../cluster/browser.ts"
import { freePort } from "../../../cluster/free-port.ts"

export type BrowserName = "chromium" | "firefox-esr"

/** The script that makes a page obey its {@link Tab}. */
export const CONTROL_SCRIPT = `
  const socket = new WebSocket("ws://" + location.host + location.search)
  socket.onmessage = async ({ data }) => {
    const [id, expression] = JSON.parse(data)
    const reply = await (async () => (0, eval)(expression))().then(
      (value) => ({ value }),
      (error) => ({ error: String(error) }),
    )
    socket.send(JSON.stringify([id, reply]))
  }`

export class Tab {
  readonly #socket: WebSocket
  readonly #replies = new EventEmitter()
  readonly closed: Promise<unknown>

  constructor(socket: WebSocket) {
    this.#socket = socket
    this.closed = new Promise((resolve) => socket.on("close", resolve).on("error", () => {}))
    socket.on("message", (data: Buffer) => {
      this.#replies.emit(...(JSON.parse(data.toString()) as [string, unknown]))
    })
  }

  /** Returns the awaited value of an expression. It never settles if the page goes away first. */
  async run<T = unknown>(expression: string): Promise<T> {
    const id = randomUUID()
    this.#socket.send(JSON.stringify([id, expression]))
    const [reply] = (await once(this.#replies, id)) as [{ value: T; error?: string }]
    if (reply.error !== undefined) throw new Error(reply.error)
    return reply.value
  }

  async close(): Promise<void> {
    void this.run("close()")
    await this.closed
  }
}

export interface Site {
  readonly port: number
  /** Resolves with the tab that loads the query string which `load` is given. */
  readonly tab: (load: (query: string) => unknown) => Promise<Tab>
  readonly close: () => Promise<void>
}

/** Serves pages on loopback. Closing the site closes its tabs. */
export async function startSite(serve: RequestListener): Promise<Site> {
  const server = createServer(serve)
  const arrivals = new EventEmitter()
  const tabs: Tab[] = []
  new WebSocketServer({ server }).on("connection", (socket, { url = "" }) => {
    tabs.push(new Tab(socket.on("error", () => {})))
    arrivals.emit(url.slice(1), tabs.at(-1))
  })
  // The system may give out a port again, and the browser still has the storage of that origin.
  const port = await freePort()
  await once(server.listen(port, "127.0.0.1"), "listening")
  return {
    port,
    async tab(load) {
      const query = `?${randomUUID()}`
      const arrived = once(arrivals, query)
      load(query)
      return ((await arrived) as [Tab])[0]
    },
    async close() {
      for (const tab of tabs) void tab.run("close()")
      server.close().closeAllConnections()
    },
  }
}

export interface Browser {
  /** Opens a tab from a page of another site, which keeps nothing of the tab alive. */
  readonly open: (url: string) => void
  readonly close: () => Promise<void>
}

export async function startBrowser(name: BrowserName): Promise<Browser> {
  const profile = mkdtempSync(join(tmpdir(), "quorate-browser-"))
  const site = await startSite((_, response) => {
    response.setHeader("content-type", "text/html").end(`<script>${CONTROL_SCRIPT}</script>`)
  })
  writeFileSync(join(profile, "user.js"), firefoxPreferences(site.port))
  const flags =
    name === "chromium"
      ? [...CHROMIUM_FLAGS, "--disable-popup-blocking", `--user-data-dir=${profile}`]
      : ["--no-remote", "--profile", profile]
  let stop = async (): Promise<unknown> => undefined
  const opener = await site.tab((query) => {
    const child = spawn(name, [...flags, "--headless", `http://localhost:${site.port}/${query}`], {
      stdio: "ignore",
      env: { ...process.env, HOME: profile },
    })
    const exited = once(child, "exit")
    stop = () => (child.kill(), exited)
  })
  return {
    open: (url) => void opener.run(`void open(${JSON.stringify(url)}, "_blank", "noopener")`),
    async close() {
      await stop()
      await site.close()
      await rm(profile, { recursive: true, force: true, maxRetries: 20, retryDelay: 100 })
    },
  }
}

/** Allows pop-ups, and sends everything but loopback to a proxy that forwards nothing. */
function firefoxPreferences(proxyPort: number): string {
  const preferences = {
    "dom.disable_open_during_load": false,
    "dom.allow_scripts_to_close_windows": true,
    "dom.popup_maximum": 1_000,
    "network.dns.forceResolve": "127.0.0.1",
    "network.proxy.type": 1,
    "network.proxy.http": "127.0.0.1",
    "network.proxy.http_port": proxyPort,
    "network.proxy.ssl": "127.0.0.1",
    "network.proxy.ssl_port": proxyPort,
    "network.proxy.failover_direct": false,
    "network.proxy.allow_bypass": false,
  }
  return Object.entries(preferences)
    .map(([name, value]) => `user_pref("${name}", ${JSON.stringify(value)});\n`)
    .join("")
}
