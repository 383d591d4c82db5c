/**
 * The page: exchanges the code for a read-only key, listens to the server, and shows its messages.
 * Decides what the page says while there is nothing to show, and when it tries again. So it finds a
 * server that was restarted by itself.
 */

import { byId, setAttributeIfChanged, write } from "./dom.ts"
import { Graph } from "./graph.ts"
import { createListsRenderer } from "./lists.ts"
import { Members } from "./members.ts"
import { createStatusRenderer } from "./now.ts"
import { FORMAT, type TimedDashboardState, type LoginPrompt } from "./picture.ts"
import { toggleLanguage, localizedText, translate } from "./words.ts"

/**
 * The read-only key is kept for this tab only. No other page or program on this machine gets it.
 */
const PASS = "quorate.pass"
/** The key with which the gateway's owner can log in from this page. */
const KEY = "quorate.key"
const RELOADED = "quorate.reloaded"
const THEME = "quorate.theme"
/** The backoff while the server is away. */
const RETRY_MS = { first: 1_000, max: 15_000 }

const main = byId("main")
const notice = byId("notice")
const failure = byId("failure")
const door = byId<HTMLFormElement>("door")

let frame: TimedDashboardState | null = null
let retryMs = RETRY_MS.first
/** The difference between the server's clock and this machine's, in ms. */
let offsetMs = 0

/** The element that had the focus when the action that failed began. */
let failedAt: Element | null = null

/** What a page adds to the gateway's own parts. It may replace the table of members. */
export interface PageExtras {
  readonly members: Members
  readonly show: (frame: TimedDashboardState) => void
}

let more: PageExtras = { members: new Members(), show: () => {} }
const graph = new Graph()
const showNow = createStatusRenderer(
  () => sessionStorage.getItem(KEY) !== null,
  (what) => requestServerAction(what) as Promise<LoginPrompt | null>,
)
const showLists = createListsRenderer()

export function draw(): void {
  if (frame === null) return
  more.members.show(frame)
  graph.show(frame)
  showLists(frame)
  more.show(frame)
  setAttributeIfChanged(main, "data-demo", frame.demo ? "yes" : "no")
  showNow(frame)
  tick()
}

function tick(): void {
  if (frame !== null) graph.tick(frame, Date.now() + offsetMs)
}

function told(next: TimedDashboardState): void {
  if (next.format !== FORMAT) return outdated(next.format)
  if (frame === null) sessionStorage.removeItem(RELOADED)
  frame = next
  offsetMs = next.nowMs - Date.now()
  notice.hidden = true
  main.hidden = false
  main.removeAttribute("aria-busy")
  draw()
}

/**
 * The server now has another version, and reloading fetches its page. The page reloads only once
 * for each format, so that it can't loop.
 */
function outdated(format: number): void {
  if (sessionStorage.getItem(RELOADED) === String(format)) return tell(localizedText("old"))
  sessionStorage.setItem(RELOADED, String(format))
  location.reload()
}

function tell(text: string): void {
  notice.textContent = text
  notice.hidden = false
}

function post(path: string, secret: string, body: string | null = null): Promise<Response> {
  return fetch(path, { method: "POST", headers: { authorization: `Bearer ${secret}` }, body })
}

/** Returns null if the server rejected the code. Rejects if the server doesn't answer. */
async function enter(code: string): Promise<string | null> {
  const response = await post("enter", code)
  if (!response.ok) return null
  const { key, pass } = (await response.json()) as { readonly key?: string; readonly pass: string }
  sessionStorage.setItem(PASS, pass)
  if (key !== undefined) sessionStorage.setItem(KEY, key)
  return pass
}

function listen(pass: string): void {
  door.hidden = true
  const url = new URL("live", location.href)
  url.protocol = url.protocol.replace("http", "ws")
  const socket = new WebSocket(url, ["quorate.dashboard", `pass.${pass}`])
  socket.addEventListener("message", ({ data }) =>
    told(JSON.parse(String(data)) as TimedDashboardState),
  )
  socket.addEventListener("open", () => (retryMs = RETRY_MS.first))
  socket.addEventListener("close", () => {
    main.setAttribute("aria-busy", "true")
    tell(localizedText("away"))
    againLater(pass)
  })
}

function againLater(pass: string): void {
  setTimeout(() => void again(pass), retryMs)
  retryMs = Math.min(2 * retryMs, RETRY_MS.max)
}

/**
 * A browser doesn't say why a WebSocket was closed. So this asks the server whether the key is
 * still valid.
 */
async function again(pass: string): Promise<void> {
  if (frame === null) tell(localizedText("loading"))
  try {
    const known = await enter(pass)
    if (known === null) ask(localizedText("wrong"))
    else listen(known)
  } catch {
    againLater(pass)
  }
}

/** Asks the user for a secret. */
function ask(why: string | null): void {
  sessionStorage.removeItem(PASS)
  sessionStorage.removeItem(KEY)
  main.hidden = true
  door.hidden = false
  if (why === null) notice.hidden = true
  else tell(why)
}

/**
 * Asks the server to carry out an action. Returns the result, or null if it failed. The error stays
 * on the page until the user dismisses it or another one replaces it.
 */
export async function requestServerAction(what: object): Promise<unknown> {
  const secret = sessionStorage.getItem(KEY) ?? sessionStorage.getItem(PASS) ?? ""
  const focused = document.activeElement
  try {
    const response = await post("do", secret, JSON.stringify(what))
    if (response.ok) return (await response.json()) as unknown
    const { error } = (await response.json()) as { readonly error: { readonly message: string } }
    failure.hidden = false
    failedAt = focused
    write(failure.firstElementChild ?? failure, localizedText("failed", { why: error.message }))
  } catch {
    // If the server doesn't answer, the WebSocket closes too, and the page says so.
  }
  return null
}

export function start(parts: PageExtras = more): void {
  more = parts
  translate()
  document.documentElement.dataset["theme"] = localStorage.getItem(THEME) ?? "auto"
  byId("language").addEventListener("click", () => {
    toggleLanguage()
    draw()
  })
  byId("theme").addEventListener("click", () => {
    const isDark = getComputedStyle(document.body).colorScheme === "dark"
    const theme = isDark ? "light" : "dark"
    document.documentElement.dataset["theme"] = theme
    localStorage.setItem(THEME, theme)
  })
  byId("dismiss").addEventListener("click", () => {
    failure.hidden = true
    if (failedAt instanceof HTMLElement) failedAt.focus({ preventScroll: true })
  })
  door.addEventListener("submit", (event) => {
    event.preventDefault()
    const secret = byId<HTMLInputElement>("secret")
    void again(secret.value.trim())
    secret.value = ""
  })
  setInterval(tick, 1_000)
  // A browser that already shows this page doesn't load it again for an address with another code.
  addEventListener("hashchange", () => location.reload())
  const code = location.hash.slice(1)
  // The code must not stay in the address, because browsers remember, show and copy addresses.
  if (code !== "") history.replaceState(null, "", location.pathname)
  const key = code === "" ? sessionStorage.getItem(PASS) : code
  if (key === null) ask(null)
  else void again(key)
}
