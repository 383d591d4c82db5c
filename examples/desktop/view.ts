/**
 * Puts the account's state into words. The Slint window and the Electron page only draw the result.
 * An empty text or label means that the element is hidden.
 */

import { type ClusterStatus, describeStage, type StageDescription } from "quorate"

import type { AccountState, Task } from "./account.ts"

/** `ask-TASK` opens the dialog that precedes the task. */
export const ACTIONS = [
  "open",
  "login",
  "invite",
  "call",
  "cancel",
  "join",
  "ask-join",
  "logout",
  "ask-logout",
  "remove",
  "ask-remove",
  "standby",
  "ask-standby",
  "takeover",
] as const
export type Action = (typeof ACTIONS)[number]
export type Tone = "good" | "busy" | "warning" | "bad" | "off"

export interface Question {
  readonly task: "join" | "logout" | "remove" | "standby"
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
  /** `welcome` shows only the banner and `join`. */
  readonly page: "welcome" | "home"
  readonly banner: Card
  readonly join: Button
  readonly call: Card
  readonly devices: readonly Card[]
  readonly standby: Card
  readonly dialog: Dialog
}

export interface ViewInput extends AccountState {
  readonly device: string
  /** The task that the user is being asked about. */
  readonly question: Question | null
  /** The ID of the device that made the last refresh, if this one saw it. */
  readonly refreshedBy: string | null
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
  const { device, status } = input
  const isMember = status !== null && !mayJoin(status)
  return {
    device,
    account: status?.account ?? "",
    page: isMember && status.cause !== "logged_out" ? "home" : "welcome",
    banner: bannerOf(input),
    join: status === null || isMember ? NO_BUTTON : button("Join with a code", "ask-join"),
    call: callOf(input),
    devices: status?.members.map((member) => deviceOf(member, status, input.refreshedBy)) ?? [],
    standby: standbyOf(status),
    dialog: dialogOf(input),
  }
}

function mayJoin({ cause, members }: ClusterStatus): boolean {
  return cause === "removed" || (cause === "never_logged_in" && members.length === 1)
}

function bannerOf({ status, task }: ViewInput): Card {
  if (status === null) {
    return task === null
      ? card("bad", "Your login can't be opened", "", button("Try again", "open"))
      : card("busy", "Starting…")
  }
  const stage = describeStage(status)
  const text = sentencesOf(stage)
  const logIn = button("Log in", "login")
  if (status.cause === "never_logged_in")
    return card("good", stage.title, "Log in once, and use it on all your devices.", logIn)
  if (status.cause === "removed")
    return card("bad", stage.title, "To use it again, join with a new code.")
  if (status.cause === "logged_out")
    return card("off", "You are logged out", "Log in here, and your other devices follow.", logIn)
  if (status.stage === "relogin") return card("bad", stage.title, text, logIn)
  if (stage.button === "standby-login")
    return card("warning", stage.title, text, button("Log in on this device", "ask-standby"))
  if (status.takeoverAdvised === true)
    return card("warning", stage.title, text, button("Take over", "takeover"))
  if (!stage.silent || status.stopsAt !== undefined) {
    const advisesLogin = /\blog in\b/i.test(stage.action ?? "")
    return card("warning", stage.title, text, advisesLogin ? logIn : NO_BUTTON)
  }
  if (status.standby === "active")
    return card(
      "busy",
      "Working on its own",
      "This device uses its standby login until the shared one is available again.",
    )
  const { length } = status.members
  return card(
    "good",
    "Logged in",
    length > 1 ? `Your ${length} devices share one login.` : "Add a device to share this login.",
  )
}

/** `detail` is a lower-case fragment, and `action` is a sentence. */
function sentencesOf({ action, detail }: StageDescription): string {
  const reason = detail === null ? null : `${detail.charAt(0).toUpperCase()}${detail.slice(1)}.`
  return [reason, action].filter((sentence) => sentence !== null).join(" ")
}

function callOf({ call }: ViewInput): Card {
  const again = button("Call the API", "call")
  if (call === null) return card("off", "No request yet", "", again)
  if (call === "waiting") return card("busy", "Waiting…", "", again)
  const { atMs, outcome } = call
  const time = new Date(atMs).toLocaleTimeString("en-GB")
  return typeof outcome === "number"
    ? card(outcome < 400 ? "good" : "bad", `HTTP ${outcome}`, `Answered at ${time}`, again)
    : card("bad", `Failed at ${time}`, sentencesOf({ ...outcome, action: null }), again)
}

function deviceOf(
  { connected, id, name, self }: ClusterStatus["members"][number],
  { holder, quorum, standby }: ClusterStatus,
  refreshedBy: string | null,
): Card {
  const remove = self ? NO_BUTTON : button("Remove", "ask-remove", id)
  if (!self && !connected) return card("off", name, "Offline", remove)
  // Without the others, this device can't know who is refreshing the shared login.
  if (holder === id && quorum && standby !== "active")
    return card("busy", name, "Refreshing the login…", remove)
  const place = self ? "This device" : "Online"
  return card("good", name, id === refreshedBy ? `${place} · refreshed last` : place, remove)
}

function standbyOf(status: ClusterStatus | null): Card {
  if (status?.standby === "active") return card("busy", "Standby login", "In use")
  if (status?.standby === "ready")
    return card("good", "Standby login", "Ready for when your other devices are off")
  return status !== null && describeStage(status).advice?.button === "standby-login"
    ? card("off", "Standby login", "For when the others are off", button("Set up", "ask-standby"))
    : card("off", "")
}

function dialogOf({ code, error, question, status, task }: ViewInput): Dialog {
  if (error !== null) return dialog(card("bad", error.title, sentencesOf(error)), "Close")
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
  standby: IN_BROWSER,
  invite: dialog(card("busy", "Creating a code…"), "Cancel"),
  join: dialog(card("busy", "Joining…", "Keep the other device open."), "Cancel"),
  remove: dialog(card("busy", "Removing the device…"), ""),
  logout: dialog(card("busy", "Logging out…"), ""),
  takeover: dialog(card("busy", "Taking over…"), ""),
}

function questionOf({ task, value }: Question, status: ClusterStatus): Dialog {
  const ask = (tone: Tone, title: string, text: string, label: string): Dialog =>
    dialog(card(tone, title, text, button(label, task, value)), "Cancel")
  switch (task) {
    case "join": {
      const text = "On a device that is logged in, choose “Add a device” to get a code."
      return { ...ask("good", "Join with a code", text, "Join"), field: "XXXX-XXXX-XXXX-XXXX" }
    }
    case "logout":
      return ask("bad", "Log out?", "This logs you out on all your devices.", "Log out everywhere")
    case "remove": {
      const name = status.members.find(({ id }) => id === value)?.name ?? "this device"
      return ask("bad", `Remove ${name}?`, "It will no longer share your login.", "Remove device")
    }
    case "standby": {
      const { advice, warning = advice?.warning ?? "" } = describeStage(status)
      return ask(
        "warning",
        "Add a standby login?",
        `It is a second login that only this device uses. ${warning}`,
        "Continue",
      )
    }
  }
}
