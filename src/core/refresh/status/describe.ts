/**
 * Turns a stage and its cause into words. Decides which sentence of `texts.ts` a cause gets, and
 * which devices the sentence names. `status.ts` decides the stage itself.
 *
 * This file is pure and uses no packages, so IPC clients and user interfaces can load it.
 */

import { sanitizeLine } from "../../base/errors.ts"
import type { StatusMeaning } from "../../oauth/answers/http-status.ts"
import { textOfKind } from "../../oauth/servers/refusals.ts"
import type { RefusalReason } from "../../oauth/types.ts"
import { parseCause } from "../causes.ts"
import { isStorageWitness } from "../state/member-id.ts"
import type { Capability, MemberId } from "../types.ts"
import { devicesThatCanLogIn } from "./permissions.ts"
import type { Stage } from "./status.ts"
import { describeStorageProblem } from "./storage-texts.ts"
import { type AllStageTexts, type OwnTexts, type Reason, stageTexts } from "./texts.ts"

/** The parts of a status that describe its stage. Any `ClusterStatus` fits. */
export interface StageStatus {
  /** Whether callers get tokens. `describeStage` turns it into a text for users. */
  readonly stage: Stage
  /** A code for what keeps the login from being refreshed. Null if nothing does. */
  readonly cause: string | null
  /** The IDs of the members that may have used the refresh token. */
  readonly suspects: readonly MemberId[]
  /** When the login entered this stage, in ms since 1970. @defaultValue unknown */
  readonly since?: number | undefined
  /** See `ClusterStatus`. */
  readonly stopsAt?: number | undefined
  /** See `ClusterStatus`. */
  readonly copied?: boolean | undefined
  /** See `ClusterStatus`. */
  readonly standby?: string | undefined
  /** See `ClusterStatus`. */
  readonly standbyRisk?: string | undefined
  /** See `ClusterStatus`. */
  readonly fallbackAdvice?: string | undefined
  /** See `ClusterStatus`. */
  readonly storageWitness?: string | undefined
  /** @defaultValue none */
  readonly outdated?: readonly MemberId[] | undefined
  /** All members of the cluster, including this one. */
  readonly members: readonly {
    readonly id: MemberId
    readonly name: string
    readonly connected: boolean
    readonly self: boolean
    /** @defaultValue "full" */
    readonly capability?: Capability | undefined
    /** @defaultValue "voter" */
    readonly role?: "voter" | "learner" | undefined
  }[]
}

export interface StageDescription {
  /**
   * True if the user interface should show nothing. The texts are then only for users who ask for
   * details.
   */
  readonly silent: boolean
  /** The main line of a banner. */
  readonly title: string
  /** The reason for the stage. Null if there is nothing to explain. */
  readonly detail: string | null
  /** What the user can do. Null if nothing is needed. */
  readonly action: string | null
  /**
   * Present if the application should show a button for the action. For `standby-login` the button
   * calls `login({ standby: true })`.
   */
  readonly button?: "standby-login"
  /** What the user should know before pressing the button. Present only with `button`. */
  readonly warning?: string
  /**
   * A fallback to set up in advance. Show it after the device has joined and in the settings, even
   * if `silent` is true. Absent if nothing is advised, or if there is a `button`.
   */
  readonly advice?: {
    /** Says which fallback to set up before this device needs it. */
    readonly text: string
    /** Absent if a witness is advised. */
    readonly button?: "standby-login"
    /** Show this before the standby login is created. */
    readonly warning?: string
  }
}

/**
 * Describes a stage and its cause for the user. `own` may be incomplete, because later releases can
 * add texts.
 */
export function describeStage(status: StageStatus, own: OwnTexts = {}): StageDescription {
  const texts = stageTexts("en", own)
  const { stage, cause, stopsAt } = status
  const silent = stage !== "connecting" && stage !== "relogin"
  const isEnding = silent && stopsAt !== undefined
  const reason = cause === null ? null : reasonOf(stage, cause)
  const isCopied = status.copied === true && (reason ?? "removed") === "removed"
  const why = isCopied ? "copied" : reason
  const { storageWitness = "ok" } = status
  const lacksStorage = storageWitness !== "ok" && storageWitness !== "pending"
  if (lacksStorage && cause === "no_quorum" && (!silent || isEnding)) {
    const [detail, fix] = describeStorageProblem(storageWitness, texts.storageProblems)
    const action = texts.storageAction.replaceAll("{fix}", () => fix)
    return { silent, title: texts.titles.storage, detail, action }
  }
  if (status.standby === "needed") return describeLastStage(status, texts, reason)
  const toOpen = reason !== null && WAITS_FOR_DEVICE.has(reason) ? devicesToOpen(status) : []
  const toLogIn =
    reason !== null && NEEDS_LOGIN.has(reason) ? devicesThatCanLogIn(status.members) : []
  const isNamed = toOpen.length > 0
  // Other people chose the names of these devices, so `sanitizeLine` makes them safe for terminals and
  // logs.
  const toUpdate = reason === "outdated_member" ? devicesToUpdate(status) : []
  const devices = sanitizeLine([...(isNamed ? toOpen : toLogIn), ...toUpdate].join(texts.or))
  const fill = (text: string): string =>
    text.replaceAll(/\{(device|code|time)\}/g, (_, name) => {
      if (name === "time") return timeText(status)
      return name === "device" ? devices : causeInSentence(cause)
    })
  const elsewhere = toLogIn.length > 0 ? texts.elsewhere : null
  const instead = isNamed ? texts.open : elsewhere
  const action = reason === null ? null : (instead ?? texts.actions[reason])
  return {
    silent,
    title: fill(texts.titles[isEnding ? "ending" : titleOfStage(stage, reason, isNamed)]),
    detail: why === null ? null : fill(texts.details[why]),
    action: action === null || (silent && !isEnding) ? null : fill(action),
    ...adviceOf(status, texts),
  }
}

function adviceOf(status: StageStatus, texts: AllStageTexts): Pick<StageDescription, "advice"> {
  if (status.fallbackAdvice === "witness") return { advice: { text: texts.witnessAdvice } }
  if (status.fallbackAdvice !== "standby-login") return {}
  const warning = standbyWarningOf(status, texts)
  return { advice: { text: texts.standbyAdvice, button: "standby-login", warning } }
}

/** Returns what the user should know before a standby login is created. */
export function standbyWarningOf(
  { standbyRisk }: Pick<StageStatus, "standbyRisk">,
  texts: AllStageTexts = stageTexts(),
): string {
  if (standbyRisk === "suspected") return texts.suspectedWarning
  return standbyRisk === "limit" ? texts.limitWarning : texts.standbyWarning
}

/**
 * Callers have waited for other devices without success. A standby login or another device would
 * help.
 */
function describeLastStage(
  status: StageStatus,
  texts: AllStageTexts,
  reason: Reason | null,
): StageDescription {
  const awaited = devicesToOpen(status)
  const isAwaited = awaited.length > 0 && (reason === null || WAITS_FOR_DEVICE.has(reason))
  const names = sanitizeLine(
    isAwaited ? awaited.join(texts.or) : devicesForQuorum(status.members, texts),
  )
  return {
    silent: false,
    title: texts.titles.standby.replaceAll("{device}", () => names),
    detail: texts.details[reason ?? (isAwaited ? "holder_away" : "no_quorum")],
    action: texts.standby,
    button: "standby-login",
    warning: standbyWarningOf(status, texts),
  }
}

/** Names the voters that would restore the quorum: any one of them, or as many as are missing. */
function devicesForQuorum(members: StageStatus["members"], texts: AllStageTexts): string {
  const voters = members.filter(({ role = "voter" }) => role === "voter")
  const unreachable = voters.filter(({ connected, self }) => !connected && !self)
  const missing = Math.floor(voters.length / 2) + 1 - (voters.length - unreachable.length)
  if (missing > 1) return namesOf(unreachable.slice(0, missing)).join(texts.and)
  // A device that sleeps may still look connected.
  const others = members.filter(({ self }) => !self)
  return namesOf(missing === 1 ? unreachable : others).join(texts.or)
}

/** Leaves out the storage witness, which the user can't open. */
function namesOf(members: StageStatus["members"]): readonly string[] {
  return members.filter(({ id }) => !isStorageWitness(id)).map(({ name }) => name)
}

const HALF_DAY_MS = 43_200_000

/**
 * Returns a time such as `13:01`, in this machine's time zone. Includes the date if the hour alone
 * could be misunderstood.
 */
function timeText({ since = -Infinity, stopsAt = 0 }: StageStatus): string {
  const dateStyle = stopsAt - since < HALF_DAY_MS ? undefined : "medium"
  // The format is made here and not when the file is loaded, because that takes longer than most of
  // what a command does.
  return new Intl.DateTimeFormat("en-GB", { dateStyle, timeStyle: "short" }).format(stopsAt)
}

function titleOfStage(
  stage: Stage,
  reason: Reason | null,
  isNamed: boolean,
): keyof AllStageTexts["titles"] {
  if (stage !== "relogin") return stage
  if (reason === "removed") return reason
  if (reason === "never_logged_in") return "login"
  return isNamed ? "stuck" : stage
}

/**
 * Devices that may have the newer pair and are not connected. Opening one that is already open
 * would not help.
 */
function devicesToOpen({ members, suspects }: StageStatus): readonly string[] {
  return members
    .filter(({ connected, id, self }) => !self && !connected && suspects.includes(id))
    .map(({ name }) => name)
}

function devicesToUpdate({ members, outdated = [] }: StageStatus): readonly string[] {
  return members.filter(({ id }) => outdated.includes(id)).map(({ name }) => name)
}

const NEEDS_LOGIN: ReadonlySet<Reason> = new Set([
  "never_logged_in",
  "logged_out",
  "login_ended",
  "stuck",
  "login_awaited",
])

const WAITS_FOR_DEVICE: ReadonlySet<Reason> = new Set([
  "stuck",
  "in_doubt",
  "spent_elsewhere",
  "holder_away",
])

/**
 * Returns the cause for use in a sentence. It is shortened, and characters that could begin a new
 * line are replaced. For a rejection, only the server's own code is shown.
 */
export function causeInSentence(cause: string | null): string {
  return (cause ?? "")
    .replace(/^refused_[a-z]+_/, "")
    .replaceAll(/[^\w .:-]/g, "?")
    .slice(0, 64)
}

/**
 * Returns which sentence a cause gets. In the stage `relogin`, an error code of the server always
 * means that it has revoked the login.
 */
export function reasonOf(stage: Stage, code: string): Reason {
  const cause = parseCause(code)
  if (cause.type === "own") return cause.group
  if (cause.type === "target-refused") return "transient"
  if (cause.type === "refusal") return REASON_OF_REFUSAL[cause.reason]
  if (stage === "relogin") return "login_ended"
  switch (cause.type) {
    case "http-status":
      return REASON_OF_STATUS[cause.meaning]
    case "server-error":
      return textOfKind(cause.kind)
    case "certificate":
      return cause.problem
    case "system-error":
      return "unreachable"
    case "unknown":
      return "other"
  }
}

const REASON_OF_REFUSAL: Readonly<Record<RefusalReason, Reason>> = {
  place: "refused_here",
  early: "refused_early",
  unclear: "unclear_refusal",
}

const REASON_OF_STATUS: Readonly<Record<StatusMeaning, Reason>> = {
  // This is a 200 with an error in its body. See `core/oauth/answers/outcome.ts`.
  success: "unclear_refusal",
  conflict: "conflict",
  busy: "busy",
  "not-there": "not_there",
  refused: "unclear_refusal",
  forbidden: "unclear_refusal",
  "unclear-refusal": "unclear_refusal",
  "server-failed": "server_failed",
  redirected: "redirected",
  misunderstood: "misunderstood",
}
