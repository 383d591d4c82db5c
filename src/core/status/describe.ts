/**
 * Puts a stage and the advice for it into the sentences of `texts.ts`. `status.ts` decides the
 * stage, and `advice.ts` the advice.
 *
 * This file is pure and uses no packages, so IPC clients and user interfaces can load it.
 */

import { sanitizeLine } from "../base/errors.ts"
import { offeredActions, type StageAction } from "./actions.ts"
import type { Advice, AdviceStatus, Precaution, StageStatus } from "./advice-types.ts"
import { advise, advisePage, advisesStandbyLogin, resendAwaitsQuorum } from "./advice.ts"
import {
  actionsOfPrecaution,
  describeAction,
  standbyWarningOf,
  voteWarningOf,
} from "./describe-actions.ts"
import { isChangingVotes, mayGetVote } from "./alone.ts"
import { isBanner, isInTrouble } from "./stage.ts"
import { describeStorageProblem } from "./storage-texts.ts"
import {
  type AllStageTexts,
  type OwnTexts,
  type PageTexts,
  pageTexts,
  stageTexts,
} from "./texts.ts"
import { areQuorum, isReachable } from "../refresh/votes.ts"

export type { StageAction, StageStatus }
export { standbyWarningOf, voteWarningOf }
export { reasonOf } from "./advice.ts"

export interface StageDescription {
  /**
   * True if the user interface should show nothing. The texts are then only for users who ask for
   * details.
   */
  readonly silent: boolean
  /** The main line of a banner. */
  readonly title: string
  /** Whole sentences to show below the title: the reason, and how it goes on. May be empty. */
  readonly text: string
  /** The buttons to show, the safest first. Empty in a web page, which is no member. */
  readonly actions: readonly StageAction[]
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
   * What to do in advance, so that this device works while the others are off: a fallback to set
   * up, or what its setup still lacks. Show it after the device has joined and in the settings,
   * even if `silent` is true. Absent if nothing is advised, or if there is a `button`.
   */
  readonly advice?: {
    /**
     * What is advised, so that the application can offer a button: `add-fallback` (a witness or a
     * standby login), `fix-storage` (`storageWitness` in the status names the problem), `invite` (a
     * second device), `finish-setup` (keep the devices on), `meet` (have two devices on at once),
     * `stay-near` (the storage serves only other devices), or `remove-replaced` (an earlier
     * installation of this device). `grant-scope` asks for a login with more permissions, and
     * `stay-on` to keep this device running until it has repeated a failed refresh. Later
     * releases may add codes.
     */
    readonly code: Precaution["type"]
    /** Says what to do before this device needs it. */
    readonly text: string
    /** The buttons for that text. Absent if there are none. */
    readonly actions?: readonly StageAction[]
    /** With `remove-replaced`, the IDs to pass to `removeMember` if the user agrees. */
    readonly members?: readonly string[]
    /** Present if a standby login is one way to do that. */
    readonly button?: "standby-login"
    /** Show this before the standby login is created. */
    readonly warning?: string
  }
}

type Banner = Omit<StageDescription, "actions" | "text">

/**
 * Describes a stage and its cause for the user. `own` may be incomplete, because later releases can
 * add texts.
 */
export function describeStage(status: StageStatus, own: OwnTexts = {}): StageDescription {
  const texts = stageTexts("en", own)
  const advice = advise(status)
  const banner = bannerOnDevice(status, advice, texts)
  const isAsking = !isBrief(status) && (showsAction(status) || !banner.silent)
  if (!isAsking) return { ...banner, text: textOf(banner, texts), actions: [] }
  return {
    ...banner,
    text: textOf(banner, texts, outlookOf(status, advice, banner, texts)),
    actions: offeredActions(status, advice).map((type) => describeAction(type, status, texts)),
  }
}

function bannerOnDevice(status: StageStatus, advice: Advice, texts: AllStageTexts): Banner {
  const banner = bannerOf(status, advice, texts)
  if (banner.button !== undefined) return banner
  const isWaiting = advice.reason === "no_quorum" && banner.action === texts.actions.no_quorum
  const withoutVote = advice.precautions.find(({ type }) => type === "stay-near")
  const storageProblem = isBrief(status) ? null : advice.storageProblem
  const usual = advice.precautions.find(({ type }) => type !== "fix-storage" || !isBrief(status))
  // The user doesn't see a silent banner, so the advice has to name the storage's problem.
  const isUntold = banner.silent && storageProblem !== null
  const first: Precaution | undefined =
    isUntold && (usual === undefined || usual.type === "grant-scope")
      ? { type: "fix-storage", problem: storageProblem }
      : usual
  return {
    ...banner,
    ...(isWaiting && withoutVote && { action: describePrecaution(status, withoutVote, texts) }),
    ...(storageProblem !== null && {
      detail: storageDetail(status, storageProblem, texts),
      action: showsAction(status) ? storageAction(storageProblem, texts) : null,
    }),
    ...(first !== undefined && { advice: { ...banner.advice, ...adviceOf(status, first, texts) } }),
  }
}

/** Joins the detail, which is a fragment, with the sentences that follow it. */
export function textOf(
  { action, detail }: Pick<Banner, "action" | "detail">,
  { fullStop }: PageTexts,
  more: string | null = null,
): string {
  const stop = fullStop.trimEnd()
  const reason = detail && capitalized(detail) + stop
  return [reason, action, more].filter(Boolean).join(fullStop.slice(stop.length))
}

/** Says what the action depends on, or when quorate goes on if there is none. */
function outlookOf(
  { nextAttemptAt, since, stage, storageWitness, takeoverAdvised }: AdviceStatus,
  { steps }: Advice,
  { action, button }: Banner,
  texts: AllStageTexts,
): string | null {
  if (takeoverAdvised === true && action !== texts.takeover) return texts.takeover
  if (action === null && nextAttemptAt != null)
    return fill(texts.nextAttempt, { time: timeText(nextAttemptAt, since, "medium") })
  const needsQuorum = steps.some((step) => step.type === "log-in" && step.needsQuorum)
  const needsDevice = needsQuorum && storageWitness === undefined && button === undefined
  return stage === "relogin" && needsDevice ? texts.loginNeedsQuorum : null
}

/** Describes a precaution for an application, without the button of a standby login. */
export function adviceOf(
  status: StageStatus,
  precaution: Precaution,
  texts: AllStageTexts,
): NonNullable<StageDescription["advice"]> {
  const actions = actionsOfPrecaution(status, precaution, texts)
  return {
    code: precaution.type,
    text: describePrecaution(status, precaution, texts),
    ...(actions.length > 0 && { actions }),
    ...(precaution.type === "remove-replaced" && { members: precaution.ids }),
  }
}

/**
 * Describes a gateway's stage and its cause for the user of a web page. It says when the storage
 * witness can't be used, but leaves its setup and repair to the status on the gateway's device.
 */
export function describePageStage(status: StageStatus, own: OwnTexts = {}): StageDescription {
  const texts = pageTexts("en", own)
  const banner = bannerOf(status, advisePage(status), texts)
  return { ...banner, text: textOf(banner, texts), actions: [] }
}

function bannerOf(status: StageStatus, advice: Advice, texts: PageTexts): Banner {
  const detail = isBrief(status) ? null : detailOf(status, advice, texts)
  if (status.standby === "needed" && advisesStandbyLogin(advice).now) {
    const holders = devicesOf(advice, "open-holder")
    const names = holders.length > 0 ? holders.join(texts.or) : devicesForQuorum(status, texts)
    return {
      silent: false,
      title: fill(texts.titles.standby, { device: names }),
      detail,
      action: texts.standby,
      button: "standby-login",
      warning: standbyWarningOf(status, texts),
    }
  }
  const silent = !isBanner(status)
  const isEnding = silent && status.stopsAt !== undefined
  const title = isEnding
    ? fill(texts.titles.ending, { time: timeText(status.stopsAt, status.since) })
    : fill(texts.titles[titleOf(status, advice)], placeholdersOf(status, advice, texts))
  return {
    silent,
    title,
    detail,
    action: showsAction(status) ? actionOf(status, advice, texts) : null,
    ...fallbackOf(status, advice, texts),
  }
}

/** See `wait.ts`. */
function isBrief({ waitLength }: StageStatus): boolean {
  return waitLength === "brief"
}

function showsAction(status: StageStatus): boolean {
  return !isBrief(status) && isInTrouble(status)
}

function titleOf(status: StageStatus, advice: Advice): keyof AllStageTexts["titles"] {
  const { stage } = status
  const needsLogin = advice.reason === "logged_out" || advice.reason === "second_factor"
  if (stage === "connecting" && needsLogin) return "relogin"
  if (stage === "connecting" && advice.storageProblem !== null && !isBrief(status)) return "storage"
  if (stage === "connecting" && advice.reason === "app_outdated") return "outdated"
  if (stage !== "relogin") return stage
  if (advice.reason === "removed") return "removed"
  if (advice.reason === "never_logged_in") return "login"
  return devicesOf(advice, "open-holder").length > 0 ? "stuck" : stage
}

function detailOf(status: StageStatus, advice: Advice, texts: PageTexts): string | null {
  const { reason } = advice
  const why = status.copied === true && (reason ?? "removed") === "removed" ? "copied" : reason
  return why === null ? null : fill(texts.details[why], placeholdersOf(status, advice, texts))
}

/** A banner has room for one step. */
function actionOf(status: StageStatus, advice: Advice, texts: PageTexts): string | null {
  const { reason, steps } = advice
  const [first] = steps
  const hasSaferStep = first?.type === "open-holder" || resendAwaitsQuorum(status)
  if (status.takeoverAdvised === true && !hasSaferStep) return texts.takeover
  if (first?.type === "take-over-unused") return texts.restoredAlone
  const isElsewhere = status.stage === "relogin" && devicesOf(advice, "log-in").length > 0
  const usual = reason === null ? null : texts.actions[reason]
  const text = first?.type === "open-holder" ? texts.open : isElsewhere ? texts.elsewhere : usual
  return text === null ? null : fill(text, placeholdersOf(status, advice, texts))
}

/** Describes why the setup of a storage witness has failed. */
export function describeStorageFailure(
  problem: string,
  texts: AllStageTexts,
): Pick<StageDescription, "action" | "detail"> {
  return { detail: storageDetail({}, problem, texts), action: storageAction(problem, texts) }
}

function storageDetail(
  status: Pick<StageStatus, "storageWitnessDetail">,
  problem: string,
  texts: AllStageTexts,
): string {
  const [cause] = describeStorageProblem(problem, texts.storageProblems)
  const said = status.storageWitnessDetail
  return fill(texts.storageDetail, { cause: said === undefined ? cause : `${cause} (${said})` })
}

function storageAction(problem: string, texts: AllStageTexts): string {
  const [, fix] = describeStorageProblem(problem, texts.storageProblems)
  return capitalized(fill(texts.storageAction, { fix }))
}

function fallbackOf(
  status: StageStatus,
  advice: Advice,
  texts: PageTexts,
): Pick<StageDescription, "advice"> {
  const [first] = advice.precautions
  if (first?.type !== "add-fallback") return {}
  const code = first.type
  if (!first.allowsStandby) return { advice: { code, text: texts.witnessAdvice } }
  const warning = standbyWarningOf(status, texts)
  return { advice: { code, text: texts.standbyAdvice, button: "standby-login", warning } }
}

/** Returns whole sentences, which name no command. */
export function describePrecaution(
  status: StageStatus,
  precaution: Precaution,
  texts: AllStageTexts = stageTexts(),
): string {
  if (precaution.type === "add-fallback")
    return precaution.allowsStandby ? texts.standbyAdvice : texts.witnessAdvice
  if (precaution.type === "stay-on") {
    const { nextAttemptAt }: AdviceStatus = status
    // The text has no seconds, so it names the minute after the resend.
    const untilMs = (nextAttemptAt ?? 0) + 60_000
    return fill(texts.precautions[precaution.type], { time: timeText(untilMs, status.since) })
  }
  if (precaution.type === "grant-scope")
    return fill(texts.precautions[precaution.type], { scope: precaution.scope })
  if (precaution.type === "fix-storage") {
    const detail = capitalized(storageDetail(status, precaution.problem, texts))
    return `${detail}${texts.fullStop}${storageAction(precaution.problem, texts)}`
  }
  const { devices, type } = precaution
  const here = isChangingVotes(status) ? "finish-votes" : "finish-setup-here"
  const key = type === "finish-setup" && devices.length === 0 ? here : type
  const limit = type === "stay-near" && !mayGetVote(status) ? ` ${texts.noVoteLeft}` : ""
  return fill(texts.precautions[key] + limit, {
    device: devices.join(type === "meet" || type === "remove-replaced" ? texts.and : texts.or),
  })
}

type Placeholders = Readonly<Record<string, string>>

/** Other people chose the names of devices, so they are made safe for terminals and logs. */
function fill(text: string, values: Placeholders): string {
  return text.replaceAll(/\{(\w+)\}/g, (whole, name: string) => sanitizeLine(values[name] ?? whole))
}

function placeholdersOf(status: StageStatus, advice: Advice, texts: PageTexts): Placeholders {
  const { cause, members, outdated = [] } = status
  const holders = devicesOf(advice, "open-holder")
  const devices =
    advice.reason === "outdated_member"
      ? namesOf(members.filter(({ id }) => outdated.includes(id)))
      : holders.length > 0
        ? holders
        : devicesOf(advice, "log-in")
  return { device: devices.join(texts.or), code: causeInSentence(cause) }
}

function devicesOf({ steps }: Advice, type: "log-in" | "open-holder"): readonly string[] {
  return steps.flatMap((step) => (step.type === type ? step.devices : []))
}

/** Names the voters that would restore the quorum: any one of them, or as many as are missing. */
function devicesForQuorum({ members }: StageStatus, texts: PageTexts): string {
  const sufficeWith = (more: StageStatus["members"]): boolean =>
    areQuorum(members, (one) => isReachable(one) || more.includes(one))
  // A device that sleeps may still look connected.
  if (sufficeWith([])) return namesOf(members.filter(({ self }) => !self)).join(texts.or)
  const away = members.filter((one) => one.role !== "learner" && !isReachable(one))
  const enough = away.filter((one) => sufficeWith([one]))
  if (enough.length > 0) return namesOf(enough).join(texts.or)
  return namesOf(away.filter((_, at) => !sufficeWith(away.slice(0, at)))).join(texts.and)
}

function namesOf(members: StageStatus["members"]): readonly string[] {
  return members.map(({ name }) => name)
}

function capitalized(text: string): string {
  return text.startsWith("quorate") ? text : text.charAt(0).toUpperCase() + text.slice(1)
}

const HALF_DAY_MS = 43_200_000

/**
 * Returns a time such as `13:01`, in this machine's time zone. Includes the date if the hour alone
 * could be misunderstood.
 */
function timeText(atMs = 0, sinceMs = -Infinity, timeStyle: "short" | "medium" = "short"): string {
  const dateStyle = atMs - sinceMs < HALF_DAY_MS ? undefined : "medium"
  // The format is made here and not when the file is loaded, because that takes longer than most of
  // what a command does.
  return new Intl.DateTimeFormat("en-GB", { dateStyle, timeStyle }).format(atMs)
}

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
