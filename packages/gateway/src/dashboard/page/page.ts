/**
 * The page: exchanges the code for a read-only key, listens to the server, and shows its messages.
 * Decides what the page says while there is nothing to show, and when it tries again. So it finds a
 * server that was restarted by itself.
 */

import { byId, setAttributeIfChanged } from "./dom.ts"
import { Graph } from "./graph.ts"
import { createListsRenderer } from "./lists.ts"
import { Members } from "./members.ts"
import { createStatusRenderer } from "./now.ts"
import { FORMAT, HEARTBEAT_MS, type TimedDashboardState } from "./picture.ts"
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
/** A server that has sent nothing for this long, in ms, is away, although its socket is open. */
const SILENCE_MS = 2 * HEARTBEAT_MS

const main = byId("main")
const notice = byId("notice")
const door = byId<HTMLFormElement>("door")

let frame: TimedDashboardState | null = null
let retryMs = RETRY_MS.first
/** The difference between the server's clock and this machine's, in ms. */
let offsetMs = 0

/** Ends the connection to the server, and the actions that wait for it. */
let connection = new AbortController()

/** What a page adds to the gateway's own parts. It may replace the table of members. */
export interface PageExtras {
  readonly members: Members
  readonly show: (frame: TimedDashboardState) => void
}

let more: PageExtras = { members: new Members(), show: () => {} }
const graph = new Graph()
const showNow = createStatusRenderer(
  () => sessionStorage.getItem(KEY) !== null,
  requestServerAction,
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

function post(path: string, secret: string, more: RequestInit = {}): Promise<Response> {
  return fetch(path, { method: "POST", headers: { authorization: `Bearer ${secret}` }, ...more })
}

/** Returns null if the code is wrong. Rejects if the server doesn't answer. */
async function enter(code: string): Promise<string | null> {
  // No secret has other characters, and `fetch` rejects most of them in a header.
  if (!/^[!-~]+$/.test(code)) return null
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
  connection = new AbortController()
  const { signal } = connection
  const lost = (): void => {
    clearTimeout(silence)
    connection.abort()
    socket.close()
    main.setAttribute("aria-busy", "true")
    againLater(pass)
  }
  let silence = setTimeout(lost, SILENCE_MS)
  const heard = ({ data }: MessageEvent): void => {
    clearTimeout(silence)
    silence = setTimeout(lost, SILENCE_MS)
    retryMs = RETRY_MS.first
    told(JSON.parse(String(data)) as TimedDashboardState)
  }
  socket.addEventListener("message", heard, { signal })
  socket.addEventListener("close", lost, { signal })
}

function againLater(pass: string): void {
  tell(localizedText("away"))
  setTimeout(() => void again(pass), retryMs)
  retryMs = Math.min(2 * retryMs, RETRY_MS.max)
}

/**
 * A browser doesn't say why a WebSocket was closed. So this asks the server whether the key is
 * still valid.
 */
async function again(pass: string): Promise<void> {
  if (frame === null && retryMs === RETRY_MS.first) tell(localizedText("loading"))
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
 * Asks the server to carry out an action, and returns its result.
 *
 * @throws Error with a message for the user.
 */
export async function requestServerAction<T>(what: object): Promise<T> {
  const secret = sessionStorage.getItem(KEY) ?? sessionStorage.getItem(PASS) ?? ""
  const request = { body: JSON.stringify(what), signal: connection.signal }
  const answer = (await post("do", secret, request)
    .then((response) => response.json())
    .catch(() => ({ error: { message: localizedText("unanswered") } }))) as {
    readonly error?: { readonly message: string }
  }
  if (answer.error !== undefined) throw new Error(answer.error.message)
  return answer as T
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
