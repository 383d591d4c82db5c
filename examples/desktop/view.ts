/**
 * Puts the account's state into words. The Slint window and the Electron page only draw the result.
 * An empty text or label means that the element is hidden.
 */

import { type ClusterStatus, describeStage, type StageAction } from "quorate"

import type { AccountState, Task } from "./account.ts"
import { type TokenHistory, type TokenView, tokenViewOf } from "./token-view.ts"

const TASKS = [
  "open",
  "login",
  "standby-login",
  "invite",
  "join",
  "remove",
  "logout",
  "take-over",
  "recover",
  "retry",
] as const satisfies readonly Task[]

/** `ask-TASK` opens the dialog that precedes the task. */
export type Action = Task | `ask-${Task}` | "call" | "cancel"
export const ACTIONS: readonly Action[] = [
  ...TASKS.flatMap((task) => [task, `ask-${task}` as const]),
  "call",
  "cancel",
]
export type Tone = "good" | "busy" | "warning" | "bad" | "off"

export interface Question {
  readonly task: Task
  readonly value: string
}

export interface Button {
  readonly label: string
  readonly action: Action
  readonly value: string
}

export interface Card {
  readonly tone: Tone
  readonly title: string
  readonly text: string
  readonly button: Button
}

export interface Banner extends Omit<Card, "button"> {
  /** False while all is well. */
  readonly shown: boolean
  readonly buttons: readonly Button[]
}

export interface Dialog extends Card {
  /** A code to enter on another device. */
  readonly code: string
  /** The placeholder of a text field, whose content becomes the button's value. */
  readonly field: string
  /** The label of the button that cancels. */
  readonly cancel: string
}

export interface View {
  readonly device: string
  readonly account: string
  /** `welcome` shows only the banner. */
  readonly page: "welcome" | "home"
  readonly banner: Banner
  readonly token: TokenView
  readonly call: Card
  readonly devices: readonly Card[]
  readonly advice: Card
  readonly dialog: Dialog
}

export interface ViewInput extends AccountState {
  readonly device: string
  /** The task that the user is being asked about. */
  readonly question: Question | null
  readonly history: TokenHistory | null
  readonly nowMs: number
}

const button = (label: string, action: Action, value = ""): Button => ({ label, action, value })
const NO_BUTTON = button("", "cancel")
const card = (tone: Tone, title: string, text = "", press = NO_BUTTON): Card => ({
  tone,
  title,
  text,
  button: press,
})
const dialog = (content: Card, cancel: string): Dialog => ({
  ...content,
  code: "",
  field: "",
  cancel,
})

export function viewOf(input: ViewInput): View {
  const { device, history, nowMs, status } = input
  return {
    device,
    account: status?.account ?? "",
    page: status?.expiresAt == null || status.cause === "removed" ? "welcome" : "home",
    banner: bannerOf(input),
    token: tokenViewOf(status, history, nowMs),
    call: callOf(input),
    devices: status?.members.map((member) => deviceOf(member, status)) ?? [],
    advice: adviceOf(status),
    dialog: dialogOf(input),
  }
}

/** The welcome page shows a title even while the stage is silent. */
const TEXTS = { titles: { ready: "Logged in", retrying: "Starting…" } }

function bannerOf({ status, task }: ViewInput): Banner {
  if (status === null) {
    const starting = {
      shown: true,
      tone: "busy",
      title: "Starting…",
      text: "",
      buttons: [],
    } as const
    const buttons = [button("Try again", "open")]
    return task === null
      ? { ...starting, tone: "bad", title: "Your login can't be opened", buttons }
      : starting
  }
  const { actions, silent, text, title } = describeStage(status, TEXTS)
  const shown = !silent || status.stopsAt !== undefined
  return { shown, tone: "warning", title, text, buttons: actions.flatMap(buttonOf) }
}

/** Skips an action that this application doesn't have. */
function buttonOf({ label, members = [], type, warning }: StageAction): readonly Button[] {
  const task = TASKS.find((one) => one === type)
  if (task === undefined) return []
  const asksFirst = warning !== undefined || task === "join"
  return [button(label, asksFirst ? `ask-${task}` : task, members.join(" "))]
}

function callOf({ call }: ViewInput): Card {
  const again = button("Call the API", "call")
  if (call === null) return card("off", "No request yet", "", again)
  if (call === "waiting") return card("busy", "Waiting…", "", again)
  const { atMs, outcome } = call
  const time = new Date(atMs).toLocaleTimeString("en-GB")
  return typeof outcome === "number"
    ? card(outcome < 400 ? "good" : "bad", `HTTP ${outcome}`, `Answered at ${time}`, again)
    : card("bad", `Failed at ${time}`, outcome.text, again)
}

function deviceOf(
  { connected, id, name, self }: ClusterStatus["members"][number],
  { holder, quorum, standby }: ClusterStatus,
): Card {
  // A removal needs a quorum.
  const remove = self || !quorum ? NO_BUTTON : button("Remove", "ask-remove", id)
  if (!self && !connected) return card("off", name, "Offline", remove)
  // Without the others, this device can't know who is refreshing the shared login.
  if (holder === id && quorum && standby !== "active")
    return card("busy", name, "Refreshing the login…", remove)
  return card("good", name, self ? "This device" : "Online", remove)
}

function adviceOf(status: ClusterStatus | null): Card {
  const advice = status === null ? undefined : describeStage(status).advice
  const [press = NO_BUTTON] = advice?.actions?.flatMap(buttonOf) ?? []
  if (advice?.button === "standby-login")
    return card("off", "Standby login", "For when the others are off", {
      ...press,
      label: "Set up",
    })
  if (advice !== undefined) return card("warning", "Finish the setup", advice.text, press)
  if (status?.standby === "active") return card("busy", "Standby login", "In use")
  if (status?.standby === "ready")
    return card("good", "Standby login", "Ready for when your other devices are off")
  return card("off", "")
}

function dialogOf({ code, error, question, status, task }: ViewInput): Dialog {
  if (error !== null) return dialog(card("bad", error.title, error.text), "Close")
  if (code !== null) {
    const text = "On the other device, choose “Join with a code” and enter this one."
    return { ...dialog(card("good", "Add a device", text), "Cancel"), code }
  }
  if (task !== null && task !== "open") return WHILE_RUNNING[task]
  if (question === null || status === null) return dialog(card("off", ""), "")
  return questionOf(question, status)
}

const IN_BROWSER = dialog(
  card("busy", "Continue in your browser", "The login page has opened there."),
  "Cancel",
)
const WHILE_RUNNING: Readonly<Record<Exclude<Task, "open">, Dialog>> = {
  login: IN_BROWSER,
  "standby-login": IN_BROWSER,
  invite: dialog(card("busy", "Creating a code…"), "Cancel"),
  join: dialog(card("busy", "Joining…", "Keep the other device open."), "Cancel"),
  remove: dialog(card("busy", "Removing the device…"), ""),
  logout: dialog(card("busy", "Logging out…"), ""),
  retry: dialog(card("busy", "Trying again…"), "Cancel"),
  recover: dialog(card("busy", "Recovering…"), ""),
  "take-over": dialog(card("busy", "Taking over…"), ""),
}

function questionOf({ task, value }: Question, status: ClusterStatus): Dialog {
  const ask = (tone: Tone, title: string, text: string, label: string): Dialog =>
    dialog(card(tone, title, text, button(label, task, value)), "Cancel")
  if (task === "join") {
    const text = "On a device that is logged in, choose “Add a device” to get a code."
    return { ...ask("good", "Join with a code", text, "Join"), field: "XXXX-XXXX-XXXX-XXXX" }
  }
  if (task === "logout")
    return ask("bad", "Log out?", "This logs you out on all your devices.", "Log out everywhere")
  if (task === "remove") {
    const names = status.members.flatMap(({ id, name }) =>
      value.split(" ").includes(id) ? [name] : [],
    )
    const title = `Remove ${names.join(" and ") || "this device"}?`
    return ask("bad", title, "It will no longer share your login.", "Remove device")
  }
  // The dialog closes if the risk is no longer worth taking.
  const { actions, advice } = describeStage(status)
  const offered = [...actions, ...(advice?.actions ?? [])].find(({ type }) => type === task)
  return offered === undefined
    ? dialog(card("off", ""), "")
    : ask("warning", `${offered.label}?`, offered.warning ?? "", "Continue")
}
