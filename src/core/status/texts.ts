/**
 * The texts that users read for a stage and its cause, in English (`texts-en.ts`) and Chinese
 * (`texts-zh.ts`). An application may replace them. `describe.ts` decides which text a status gets.
 */

import type { Stage } from "./stage.ts"
import type { StorageTexts } from "./storage-texts.ts"
import { EN, EN_SETUP } from "./texts-en.ts"
import { ZH_HANS, ZH_HANS_SETUP } from "./texts-zh.ts"

/** The keys of the texts that explain a cause. */
export type Reason = keyof (typeof EN)["details"]

/**
 * The texts of one language. `{device}` stands for the names of devices, and `{code}` for the cause
 * itself. Later versions add causes, so give a translation the type {@link OwnTexts}.
 */
export interface StageTexts {
  /** The main line of a banner, for each state of the login. */
  readonly titles: Readonly<
    Record<Stage | "ending" | "login" | "removed" | "stuck" | "failed", string> & {
      standby?: string
      storage?: string
      outdated?: string
      signedOut?: string
    }
  >
  /** The explanation for each reason. */
  readonly details: Readonly<Record<Reason, string>>
  /** What the user can do. Null if the user only has to wait. */
  readonly actions: Readonly<Record<Reason, string | null>>
  /** Replaces the action if the user should open a device. */
  readonly open: string
  /** Replaces the action if the user can only log in on another device. */
  readonly elsewhere: string
  /** Stands for `{device}` if no name is known. */
  readonly anotherDevice?: string
  /** Replaces the detail if the failure is local to another device. */
  readonly failedElsewhere?: string
  /** Precedes the action for such a failure. */
  readonly onDevice?: string
  /** Follows `storageAction` if absent devices would restore the quorum. */
  readonly withoutStorage?: string
  /** Follows `storageAction` if no other device is left. */
  readonly lostStorage?: string
  /** What to do if the storage works, but has given this device no quorum yet. */
  readonly storageSlow?: string
  /** Replaces the action if the files of the only device were restored or copied. */
  readonly restoredAlone?: string
  /** Replaces the action if the status has `takeoverAdvised`. It must state the risk. */
  readonly takeover?: string
  /** Replaces the action if the user should create a standby login. */
  readonly standby?: string
  /** The risk of a standby login. Shown before the user creates one. */
  readonly standbyWarning?: string
  /** Replaces `standbyWarning` if a standby login seems to have revoked the shared one before. */
  readonly suspectedWarning?: string
  /** Replaces `standbyWarning` if the server limits the number of logins. */
  readonly limitWarning?: string
  /** Advises a storage witness or a standby login, before either is needed. */
  readonly standbyAdvice?: string
  /** Advises a witness, because a standby login would or might revoke the shared one. */
  readonly witnessAdvice?: string
  /** The other things to do in advance, mostly to finish the setup of a storage witness. */
  readonly precautions?: Readonly<(typeof EN_SETUP)["precautions"]>
  /** The cause and the fix of each problem of the storage witness. */
  readonly storageProblems?: Omit<StorageTexts, "depends_on_login"> & Partial<StorageTexts>
  /**
   * Replaces the detail if the storage witness can't be used. `{cause}` is from `storageProblems`.
   */
  readonly storageDetail?: string
  /** The text on the button of each action. */
  readonly labels?: Readonly<(typeof EN_SETUP)["labels"]>
  /** The risks of the actions, other than that of a standby login. */
  readonly warnings?: Readonly<(typeof EN_SETUP)["warnings"]>
  /** Follow the warning of `sign-out`, for each risk that the device knows. */
  readonly signOutRisks?: Readonly<(typeof EN_SETUP)["signOutRisks"]>
  /** The label of the action `join` with `discardLogin`. */
  readonly discardLabel?: string
  /** The warning of that action. */
  readonly discardWarning?: string
  /** Replaces it on a device that its storage witness no longer serves. */
  readonly rejoinWarning?: string
  /** For the user to confirm if an invitation has `addsVote`. */
  readonly inviteWarning?: string
  /** The advice of `completed()` if the new device hasn't started. */
  readonly unfinishedJoin?: string
  /** Its advice if the new device has connected directly, although its ticket named the storage. */
  readonly skippedStorage?: string
  /** The text of the error if a join has failed, and the ticket names a storage. */
  readonly ticketStorage?: string
  /** The label of the action `join` that uses that storage. */
  readonly ticketStorageLabel?: string
  /** The warning of that action. It must show `{url}`. */
  readonly ticketStorageWarning?: string
  /** The warning of the action `login` after a sign-out, if other devices still have the login. */
  readonly secondLoginWarning?: string
  /** Follows the warning of `remove` if the device has begun a refresh. It must state the risk. */
  readonly holderWarning?: string
  /** The line below a device's name, for each of its states. */
  readonly devices?: Readonly<(typeof EN_SETUP)["devices"]>
  /** Ends the text if the user only has to wait. */
  readonly nextAttempt?: string
  /** Follows the request to log in if there is no quorum. */
  readonly loginNeedsQuorum?: string
  /** Follows the warnings of `take-over` and `recover` if a device is refused as outdated. */
  readonly notUpdated?: string
  /** Follows the precaution `stay-near` if no further device can vote. */
  readonly noVoteLeft?: string
  /** Replaces `open` in an error, which has no names. It follows a detail about one device. */
  readonly openHolder?: string
  /** Stands for `{device}` of `stay-near` in an error, which has no names. */
  readonly votingDevice?: string
  /** The text of the error if a request for a vote has reached no device that votes. */
  readonly votePending?: string
  /** Stands between two sentences. */
  readonly fullStop?: string
  /**
   * Replaces the action if the storage witness can't be used. `{fix}` is from `storageProblems`.
   */
  readonly storageAction?: string
  /** The word between the names of two devices. */
  readonly or: string
  /** Stands between the names of devices that are all needed. */
  readonly and?: string
}

/** The texts of one language, including those that a translation may omit. */
export type AllStageTexts = Required<StageTexts> & {
  readonly titles: Required<StageTexts["titles"]>
  readonly storageProblems: StorageTexts
}

/** The texts that a web page shows. It has no storage witness to set up or repair. */
export type PageTexts = Omit<AllStageTexts, keyof typeof EN_SETUP>

/** An application's replacements for the built-in texts. */
export type OwnTexts = {
  readonly [K in keyof StageTexts]?: AllStageTexts[K] extends string
    ? string
    : Partial<StageTexts[K]>
}

/** The language, as a BCP 47 tag. */
export type Language = "en" | "zh-Hans"

const TEXTS: Readonly<Record<Language, typeof EN>> = { en: EN, "zh-Hans": ZH_HANS }
const SETUP: Readonly<Record<Language, typeof EN_SETUP>> = {
  en: EN_SETUP,
  "zh-Hans": ZH_HANS_SETUP,
}

/** Also reads the POSIX form, such as `zh_CN.UTF-8`. There are no texts in Traditional Chinese. */
function languageOf(locale: string): Language {
  const [language, next = ""] = String(locale)
    .toLowerCase()
    .split(/[-_.@]/)
  return language === "zh" && !["hant", "tw", "hk", "mo"].includes(next) ? "zh-Hans" : "en"
}

/**
 * Returns the texts for a locale such as `zh-CN`, with the application's replacements applied. They
 * are in English unless the locale uses Simplified Chinese.
 */
export function stageTexts(language = "en", own: OwnTexts = {}): AllStageTexts {
  const setup = SETUP[languageOf(language)]
  return {
    ...setup,
    ...pageTexts(language, own),
    devices: { ...setup.devices, ...own.devices },
    labels: { ...setup.labels, ...own.labels },
    warnings: { ...setup.warnings, ...own.warnings },
    signOutRisks: { ...setup.signOutRisks, ...own.signOutRisks },
    precautions: { ...setup.precautions, ...own.precautions },
    storageProblems: { ...setup.storageProblems, ...own.storageProblems },
  }
}

/** Returns a web page's texts for a locale, with the application's replacements applied. */
export function pageTexts(language = "en", own: OwnTexts = {}): PageTexts {
  const texts = TEXTS[languageOf(language)]
  const noActions = Object.keys(texts.details).map((reason) => [reason, null])
  return {
    ...texts,
    ...own,
    titles: { ...texts.titles, ...own.titles },
    details: { ...texts.details, ...own.details },
    actions: { ...Object.fromEntries(noActions), ...texts.actions, ...own.actions },
  }
}
