/**
 * Puts the account's state into words. The Slint window and the Electron page only draw the result.
 * An empty text or label means that the element is hidden.
 */

import {
  type ClusterStatus,
  describeDevices,
  describeStage,
  type DeviceDescription,
  type StageAction,
  type StageDescription,
  stageTexts,
} from "quorate"

import type { AccountState, Task } from "./account.ts"
import { type TokenHistory, type TokenView, tokenViewOf } from "./token-view.ts"

export type Tone = "good" | "busy" | "warning" | "bad" | "off"

/** The last API call, with its HTTP status or the reason why there was no response. */
export type Call =
  | { readonly atMs: number; readonly outcome: number | StageDescription }
  | "waiting"
  | null

export interface Button {
  readonly label: string
  /** The name of a task, or `call`, `confirm` or `cancel`. */
  readonly action: string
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
  /** A ticket to paste on another device. */
  readonly ticket: string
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
  readonly question: Task | null
  readonly call: Call
  readonly history: TokenHistory | null
  readonly nowMs: number
}

const button = (label: string, action: string, value = ""): Button => ({ label, action, value })
const NO_BUTTON = button("", "cancel")
const card = (tone: Tone, title: string, text = "", press = NO_BUTTON): Card => ({
  tone,
  title,
  text,
  button: press,
})
const dialog = (content: Card, cancel: string): Dialog => ({
  ...content,
  ticket: "",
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
    devices: status === null ? [] : describeDevices(status).map(deviceOf),
    advice: adviceOf(status),
    dialog: dialogOf(input),
  }
}

/** The welcome page shows a title even while the stage is silent. */
const TEXTS = { titles: { ready: "Logged in", retrying: "Starting…" } }

function bannerOf({ running, status }: ViewInput): Banner {
  if (status === null) {
    const starting = {
      shown: true,
      tone: "busy",
      title: "Starting…",
      text: "",
      buttons: [],
    } as const
    const buttons = [button("Try again", "open")]
    return running === null
      ? { ...starting, tone: "bad", title: "Your login can't be opened", buttons }
      : starting
  }
  const { actions, silent, text, title } = describeStage(status, TEXTS)
  const shown = !silent || status.stopsAt !== undefined
  return { shown, tone: "warning", title, text, buttons: actions.map(buttonOf) }
}

function buttonOf({ label, members = [], type }: StageAction): Button {
  // The value tells "Sign out anyway" from the application's own button.
  return button(label, type, type === "sign-out" ? "anyway" : members.join(" "))
}

/** The task of a button. A window can only choose among those that it was given. */
export function taskOf(
  action: string,
  value: string,
  { error, status }: AccountState,
): Task | undefined {
  if (action === "open" || action === "invite") return action
  if (action === "sign-out" && value === "") return action
  const stage = status && describeStage(status)
  return [error, stage, stage?.advice, ...(status === null ? [] : describeDevices(status))]
    .flatMap((description) => description?.actions ?? [])
    .find((one) => one.type === action && buttonOf(one).value === value)
}

export function asksFirst(task: Task): boolean {
  if (typeof task === "string") return task === "sign-out"
  return task.warning !== undefined || task.type === "join"
}

type TaskName = Extract<Task, string> | StageAction["type"]
export const nameOf = (task: Task): TaskName => (typeof task === "string" ? task : task.type)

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

function deviceOf({ actions, name, state, text }: DeviceDescription): Card {
  const tone = state === "connected" ? "good" : state === "away" ? "off" : "busy"
  return card(tone, name, text, actions.map(buttonOf)[0])
}

function adviceOf(status: ClusterStatus | null): Card {
  const advice = status === null ? undefined : describeStage(status).advice
  const [press = NO_BUTTON] = advice?.actions?.map(buttonOf) ?? []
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

function dialogOf({ error, invitation, question, running, status }: ViewInput): Dialog {
  if (question !== null) return questionOf(question, status)
  if (error !== null)
    return dialog(card("bad", error.title, error.text, error.actions.map(buttonOf)[0]), "Close")
  if (invitation !== null) {
    const { addsVote, ticket } = invitation
    const step = "On the other device, choose “Join another device” and paste this ticket."
    const text = addsVote ? `${step} ${stageTexts().inviteWarning}` : step
    return { ...dialog(card("good", "Add a device", text), "Cancel"), ticket }
  }
  if (running === null || running === "open") return dialog(card("off", ""), "")
  return WHILE_RUNNING[nameOf(running)] ?? dialog(card("busy", "One moment…"), "")
}

const IN_BROWSER = dialog(
  card("busy", "Continue in your browser", "The login page has opened there."),
  "Cancel",
)
/** The tasks that can be cancelled. */
const WHILE_RUNNING: Readonly<Partial<Record<TaskName, Dialog>>> = {
  login: IN_BROWSER,
  "standby-login": IN_BROWSER,
  invite: dialog(card("busy", "Creating a ticket…"), "Cancel"),
  join: dialog(card("busy", "Joining…", "Keep the other device open."), "Cancel"),
  retry: dialog(card("busy", "Trying again…"), "Cancel"),
}

function questionOf(task: Task, status: ClusterStatus | null): Dialog {
  const ask = (tone: Tone, title: string, text: string, label: string): Dialog =>
    dialog(card(tone, title, text, button(label, "confirm")), "Cancel")
  if (typeof task === "string")
    return ask("bad", "Sign out?", "Your other devices stay logged in.", "Sign out this device")
  const { label, members = [], type, warning } = task
  if (type === "join") {
    const text = warning ?? "On a device that is logged in, choose “Add a device” to get a ticket."
    return { ...ask("good", label, text, "Join"), field: "Paste the ticket" }
  }
  if (type !== "remove") return ask("warning", `${label}?`, warning ?? "", "Continue")
  const names = status?.members.filter(({ id }) => members.includes(id)).map(({ name }) => name)
  return ask("bad", `Remove ${names?.join(" and ") || "it"}?`, warning ?? "", "Remove device")
}
