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
 * @param logIn rejects with a message for the user.
 */
export function createStatusRenderer(
  mayAct: () => boolean,
  logIn: (order: LoginActionRequest) => Promise<LoginPrompt>,
): (frame: TimedDashboardState) => void {
  const stageLine = byId("stage")
  const whoseLine = byId("whose")
  const outlookLine = byId("outlook")
  const commandLine = byId("command")
  const loginButton = new LoginButton(logIn)
  return (frame) => {
    const { isEnding, loginCommand, mayLogIn = false, nextMs = null, nowMs } = frame
    const { outlook, said, stage, whose } = frame
    const { action, detail, title, warning = "" } = said[currentLanguage()]
    const isOffered = mayLogIn && mayAct()
    const isLater = stage === "connecting" && nextMs !== null && nextMs > nowMs
    const next = isLater ? localizedText("next", { time: formatEventTime(nextMs) }) : ""
    // The button or the command says the same as the `action`.
    const texts = [title, sentence(detail) + next, mayLogIn ? warning : (action ?? "")]
    texts.forEach((text, at) => write(stageLine.children[at] ?? stageLine, text))
    setAttributeIfChanged(stageLine, "data-stage", isEnding === true ? "connecting" : stage)
    setAttributeIfChanged(
      stageLine,
      "data-said",
      texts[1] === "" && texts[2] === "" ? "all" : "more",
    )
    show(whoseLine, whose?.[currentLanguage()])
    show(outlookLine, outlook?.[currentLanguage()].join(" "))
    commandLine.hidden = loginCommand === undefined || isOffered
    const who = loginCommand?.who ?? localizedText("somebody")
    const parts = [localizedText("command", { who }), loginCommand?.command ?? ""]
    parts.forEach((text, at) => write(commandLine.children[at] ?? commandLine, text))
    loginButton.show(frame, isOffered)
  }
}

/** Hides the line if there is nothing to say. */
function show(line: HTMLElement, text = ""): void {
  write(line, text)
  line.hidden = text === ""
}

/** The button, the link that replaces it while its login is open, and why that login has failed. */
class LoginButton {
  readonly #button = byId("log-in")
  readonly #place = byId("place")
  readonly #failure = byId("login-failure")
  #prompt: LoginPrompt | null = null
  #frame: TimedDashboardState | null = null

  constructor(logIn: (order: LoginActionRequest) => Promise<LoginPrompt>) {
    this.#button.addEventListener("click", () => {
      // A button that is `disabled` would lose the focus.
      if (this.#button.ariaDisabled === "true") return
      this.#button.ariaDisabled = "true"
      show(this.#failure)
      void logIn({ do: "log-in", here: LOOPBACK.test(location.hostname) })
        .then((prompt) => this.#open(prompt))
        .catch(({ message }: Error) => this.#end(localizedText("failed", { why: message })))
        .finally(() => (this.#button.ariaDisabled = null))
    })
  }

  show(frame: TimedDashboardState, isOffered: boolean): void {
    this.#frame = frame
    const { login, nowMs } = frame
    const beganAtMs = this.#prompt?.beganAtMs ?? Infinity
    if (!isOffered) this.#end("")
    else if (login?.beganAtMs === beganAtMs) {
      if (login.error !== null) this.#end(localizedText("failed", { why: login.error }))
    } else if (nowMs > beganAtMs) this.#end(localizedText(login ? "replaced" : "restarted"))
    this.#button.hidden = !isOffered || this.#prompt !== null
  }

  #open(prompt: LoginPrompt): void {
    const link = this.#place.querySelector("a")
    const code = this.#place.querySelector("b")
    // Only web addresses become a link. An address of another kind could start a program here.
    if (link === null || code === null || !/^https?:\/\//.test(prompt.url))
      throw new Error(localizedText("noLink"))
    const withCode = code.parentElement ?? code
    link.href = prompt.url
    code.textContent = prompt.code
    withCode.hidden = prompt.code === null
    this.#prompt = prompt
    this.#place.hidden = false
    link.focus()
    // The message with the result may have come first.
    if (this.#frame !== null) this.show(this.#frame, this.#frame.mayLogIn === true)
  }

  #end(message: string): void {
    const hadFocus = this.#place.contains(document.activeElement)
    this.#prompt = null
    this.#place.hidden = true
    show(this.#failure, message)
    if (!hadFocus) return
    this.#button.hidden = false
    this.#button.focus()
  }
}

/** Turns a reason into a sentence. The reason was written to follow other words. */
function sentence(detail: string | null): string {
  if (detail === null) return ""
  return `${detail.charAt(0).toUpperCase()}${detail.slice(1)}${currentLanguage() === "en" ? "." : "。"}`
}
