/**
 * Shows what a visitor reads first: whose login it is, its state, and which devices carry on. If a
 * login is needed, a button begins it, and then a link leads to the login page. The page can't open
 * the login page by itself, because browsers allow that only right after a click.
 */

import { byId, setAttributeIfChanged, write } from "./dom.ts"
import type { TimedDashboardState, LoginActionRequest, LoginPrompt } from "./picture.ts"
import { formatEventTime } from "./lists.ts"
import { localizedText, currentLanguage } from "./words.ts"

const LOOPBACK = /^(?:localhost|127\.\d+\.\d+\.\d+|\[::1\])$/

/**
 * Returns a function that shows a frame.
 *
 * @param mayAct true if the user of this browser runs the gateway.
 * @param logIn returns null if the login failed. The user was told why in that case.
 */
export function createStatusRenderer(
  mayAct: () => boolean,
  logIn: (order: LoginActionRequest) => Promise<LoginPrompt | null>,
): (frame: TimedDashboardState) => void {
  const stageLine = byId("stage")
  const whoseLine = byId("whose")
  const outlookLine = byId("outlook")
  const button = byId<HTMLButtonElement>("log-in")
  const placeLine = byId("place")
  button.addEventListener("click", () => void begin(button, placeLine, logIn))
  return ({ isEnding, mayLogIn = false, nextMs = null, nowMs, outlook, said, stage, whose }) => {
    const { action, detail, title, warning = "" } = said[currentLanguage()]
    const isOffered = mayLogIn && mayAct()
    // If the button is shown, the text leaves out the `action`, because the button says the same.
    const isLater = stage === "connecting" && nextMs !== null && nextMs > nowMs
    const next = isLater ? localizedText("next", { time: formatEventTime(nextMs) }) : ""
    const texts = [title, sentence(detail) + next, isOffered ? warning : (action ?? "")]
    texts.forEach((text, at) => write(stageLine.children[at] ?? stageLine, text))
    setAttributeIfChanged(stageLine, "data-stage", isEnding === true ? "connecting" : stage)
    setAttributeIfChanged(
      stageLine,
      "data-said",
      texts[1] === "" && texts[2] === "" ? "all" : "more",
    )
    show(whoseLine, whose?.[currentLanguage()])
    show(outlookLine, outlook?.[currentLanguage()].join(" "))
    if (!isOffered) placeLine.hidden = true
    button.hidden = !isOffered || !placeLine.hidden
  }
}

/** Hides the line if there is nothing to say. */
function show(line: HTMLElement, text = ""): void {
  write(line, text)
  line.hidden = text === ""
}

async function begin(
  button: HTMLButtonElement,
  placeLine: HTMLElement,
  logIn: (order: LoginActionRequest) => Promise<LoginPrompt | null>,
): Promise<void> {
  // A button that is `disabled` would lose the focus.
  if (button.ariaDisabled === "true") return
  button.ariaDisabled = "true"
  const place = await logIn({ do: "log-in", here: LOOPBACK.test(location.hostname) })
  button.ariaDisabled = null
  if (place === null) return
  const link = placeLine.querySelector("a")
  const code = placeLine.querySelector("b")
  // Only web addresses become a link. An address of another kind could start a program here.
  if (link === null || code === null || !/^https?:\/\//.test(place.url)) return
  const withCode = code.parentElement ?? code
  link.href = place.url
  code.textContent = place.code
  withCode.hidden = place.code === null
  placeLine.hidden = false
  link.focus()
  button.hidden = true
}

/** Turns a reason into a sentence. The reason was written to follow other words. */
function sentence(detail: string | null): string {
  if (detail === null) return ""
  return `${detail.charAt(0).toUpperCase()}${detail.slice(1)}${currentLanguage() === "en" ? "." : "。"}`
}
