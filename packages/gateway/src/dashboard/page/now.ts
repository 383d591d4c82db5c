/**
 * Shows what a visitor reads first: whose login it is, its state, and which devices carry on. If a
 * login is needed, a button begins it, and then a link leads to the login page. The page can't open
 * the login page by itself, because browsers allow that only right after a click.
 */

import { byId, setAttributeIfChanged, write } from "./dom.ts"
import type {
  TimedDashboardState,
  LoginActionRequest,
  LoginAttempt,
  LoginPrompt,
} from "./picture.ts"
import { formatEventTime, withTimes } from "./lists.ts"
import { localizedText, currentLanguage } from "./words.ts"

const LOOPBACK = /^(?:localhost|127\.\d+\.\d+\.\d+|\[::1\])$/

/** Resolves without a URL if no login is open. Rejects with a message for the user. */
type Act = (order: LoginActionRequest) => Promise<LoginPrompt | { readonly url?: undefined }>

/**
 * Returns a function that shows a frame.
 *
 * @param mayAct true if the user of this browser runs the gateway.
 */
export function createStatusRenderer(
  mayAct: () => boolean,
  act: Act,
): (frame: TimedDashboardState) => void {
  const stageLine = byId("stage")
  const whoseLine = byId("whose")
  const outlookLine = byId("outlook")
  const commandLine = byId("command")
  const loginButton = new LoginButton(act)
  return (frame) => {
    const { isEnding, loginCommand, mayLogIn = false, nextMs = null, nowMs } = frame
    const { outlook, said, stage, whose } = frame
    const { action, detail, title, warning = "" } = said[currentLanguage()]
    const isOffered = mayLogIn && mayAct()
    const isLater = stage === "connecting" && nextMs !== null && nextMs > nowMs
    const next = isLater ? localizedText("next", { time: formatEventTime(nextMs) }) : ""
    // The button or the command says the same as the `action`.
    const texts = [withTimes(title), sentence(detail) + next, mayLogIn ? warning : (action ?? "")]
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
  write(line, withTimes(text))
  line.hidden = text === ""
}

/**
 * The button, the link that replaces it while its login is open, and why that login has failed.
 * Only the link belongs to this page. The rest comes from the server, and so survives a reload.
 */
class LoginButton {
  readonly #button = byId("log-in")
  readonly #cancel = byId("cancel")
  readonly #place = byId("place")
  readonly #link = byId<HTMLAnchorElement>("link")
  readonly #note = byId("login-note")
  readonly #failure = byId("login-failure")
  readonly #details = byId("login-details")
  #prompt: LoginPrompt | null = null
  /** Why this page's login has ended, if the server can't say. */
  #ended: { readonly word: string; readonly why: string } | null = null
  #redraw = (): void => {}

  constructor(act: Act) {
    const send = (order: LoginActionRequest): Promise<void> => {
      this.#ended = null
      return act(order)
        .then((prompt) => (prompt.url === undefined ? undefined : this.#open(prompt)))
        .catch(({ message }: Error) => this.#end("failed", message))
        .finally(() => this.#redraw())
    }
    this.#cancel.addEventListener("click", () => void send({ do: "cancel" }))
    this.#button.addEventListener("click", () => {
      // A button that is `disabled` would lose the focus.
      if (this.#button.ariaDisabled === "true") return
      this.#button.ariaDisabled = "true"
      void send({ do: "log-in", here: LOOPBACK.test(location.hostname) }).finally(
        () => (this.#button.ariaDisabled = null),
      )
    })
  }

  show(frame: TimedDashboardState, isOffered: boolean): void {
    this.#redraw = () => this.show(frame, isOffered)
    const login = isOffered ? frame.login : undefined
    const beganAtMs = this.#prompt?.beganAtMs ?? Infinity
    if (!isOffered) this.#prompt = this.#ended = null
    else if (login?.beganAtMs === beganAtMs) {
      if (!login.isOpen) this.#prompt = null
    } else if (frame.nowMs > beganAtMs) this.#end(login ? "replaced" : "restarted")
    const parts = [this.#button, this.#place, this.#cancel]
    const focused = parts.find((part) => part.contains(document.activeElement))
    this.#button.hidden = !isOffered || this.#prompt !== null
    this.#place.hidden = this.#prompt === null
    this.#cancel.hidden = login?.isOpen !== true
    if (focused?.hidden === true) (this.#prompt ? this.#link : this.#button).focus()
    this.#explain(login)
  }

  #explain({ failure = null, waitsFor = null }: Partial<LoginAttempt> = {}): void {
    const port = this.#prompt?.busyPort
    const who = waitsFor?.join(", ") || localizedText("somebody")
    const usual = port === undefined ? "" : localizedText("busyPort", { port })
    show(this.#note, waitsFor === null ? usual : localizedText("waitsFor", { who }))
    // A failure is dated, because the gateway can't see every cause go away.
    const failed =
      failure &&
      localizedText("loginFailed", {
        time: formatEventTime(failure.atMs),
        why: failure.said[currentLanguage()],
      })
    const own = this.#ended && localizedText(this.#ended.word, this.#ended)
    show(this.#failure, own ?? failed ?? "")
    this.#details.hidden = own !== null || failure === null
    write(this.#details.lastElementChild ?? this.#details, failure?.message ?? "")
  }

  #open(prompt: LoginPrompt): void {
    // Only web addresses become a link. An address of another kind could start a program here.
    if (!/^https?:\/\//.test(prompt.url)) throw new Error(localizedText("noLink"))
    this.#link.href = prompt.url
    const code = byId("code")
    code.textContent = prompt.code
    const withCode = code.parentElement ?? code
    withCode.hidden = prompt.code === null
    this.#prompt = prompt
  }

  #end(word: string, why = ""): void {
    this.#prompt = null
    this.#ended = { word, why }
  }
}

/** Turns a reason into a sentence. The reason was written to follow other words. */
function sentence(detail: string | null): string {
  if (detail === null) return ""
  return `${detail.charAt(0).toUpperCase()}${detail.slice(1)}${currentLanguage() === "en" ? "." : "。"}`
}
