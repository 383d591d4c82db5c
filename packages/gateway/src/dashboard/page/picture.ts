/**
 * The messages that the page gets. Each one has everything that the page shows, and is sent
 * whenever something has changed. This file has their fields, for the page and for the servers that
 * send them. The messages contain no secrets and no tokens.
 *
 * Each message is complete, so one is enough after the page was asleep or the gateway was
 * restarted. A text in each language has `{at:MS}` for a time, which the page shows in its own zone.
 */

/**
 * If a message has another format, the page is older or newer than its server. It then reloads
 * itself instead of showing the message.
 */
export const FORMAT = 5

/** An open page gets a message at least this often, in ms, so it notices when they stop. */
export const HEARTBEAT_MS = 10_000

export type Stage = "ready" | "refreshing" | "retrying" | "connecting" | "relogin"

export interface DashboardState {
  readonly format: number
  /** True for the demonstration, which also shows the leader and each member's token. */
  readonly demo: boolean
  /**
   * Whose login it is, in each language: `ada@example.com at login.example`. Absent if it isn't
   * known.
   */
  readonly whose?: Readonly<Record<Language, string>>
  /**
   * Sentences about which devices carry on when one closes, in each language. Absent if that isn't
   * known, or if something else is more urgent.
   */
  readonly outlook?: Readonly<Record<Language, readonly string[]>>
  /** Why this device can't use the storage witness, and what to do. Absent if nothing is wrong. */
  readonly storageFailure?: Readonly<Record<Language, string>>
  /** True if the user can log in from the page. @defaultValue false */
  readonly mayLogIn?: boolean
  /** The command that does the same, and the device to run it on. Present with `mayLogIn`. */
  readonly loginCommand?: { readonly command: string; readonly who: string | null }
  /** The newest login that a page has begun. Absent if there was none since the gateway started. */
  readonly login?: LoginAttempt
  /** The names of the phones and other clients of the gateway. Absent if they aren't known. */
  readonly clients?: readonly string[]
  readonly stage: Stage
  /** True if the token is valid but no new one will come. Absent if it is renewed. */
  readonly isEnding?: boolean
  /** The stage in words, in each language. */
  readonly said: Readonly<Record<Language, StageDisplayText>>
  /**
   * When the next attempt to get a token begins, in epoch ms. Absent or null if that isn't known,
   * or if nothing is waiting.
   */
  readonly nextMs?: number | null
  readonly epoch: number
  readonly generation: number
  /** True if `life` is that of a standby login's token. @defaultValue false */
  readonly isOnStandby?: boolean
  /** The life of the access token, or null if there is no token. */
  readonly life: { readonly fromMs: number; readonly untilMs: number } | null
  /** True if a majority of the voters can be reached, with or without a leader. */
  readonly quorum: boolean
  readonly leader: string | null
  /** The member that has the refresh lock. */
  readonly holder: string | null
  readonly members: readonly Member[]
  /** Which members are connected with each other, as far as this member knows. */
  readonly links: readonly (readonly [string, string])[]
  /** The oldest one comes first, as in the story. */
  readonly refreshes: readonly Refresh[]
  readonly story: readonly ActivityEntry[]
}

/** Each picture has the server's time, because the page may be shown on another machine. */
export type TimedDashboardState = DashboardState & { readonly nowMs: number }

export type Language = "en" | "zh"

export interface StageDisplayText {
  readonly title: string
  readonly detail: string | null
  readonly action: string | null
  /** Shown beside the button that logs in. */
  readonly warning?: string
}

export interface Member {
  readonly id: string
  /** Chosen by the user who set the device up. It can be any text. */
  readonly name: string
  /** True for the member that the page gets its messages from. */
  readonly self: boolean
  readonly role: "leader" | "follower" | "candidate" | "learner" | "voter" | null
  readonly generation: number | null
  readonly stage: Stage | null
  /** `up`, or `away` if it isn't connected. The demonstration has more states. */
  readonly state: string
  /** Its state in words, in each language. Absent if the page has to derive that. */
  readonly said?: Readonly<Record<Language, string>>
  /** When it was last heard, in epoch ms, if it is connected but has been silent for long. */
  readonly silentSinceMs?: number
  /** True if it isn't in the list of devices, like the storage witness. @defaultValue false */
  readonly isUnlisted?: boolean
  /** False for a learner. Absent if that isn't known, or if there is no other member. */
  readonly isVoter?: boolean
  /** True if its version of quorate is too old. @defaultValue false */
  readonly isOutdated?: boolean
  /** True if it is a witness, which opens no tokens and doesn't need one. @defaultValue false */
  readonly isWitness?: boolean
  /** True if it serves the tokens of its standby login. @defaultValue false */
  readonly isOnStandby?: boolean
  /** The member's version of quorate. Absent if it isn't known. */
  readonly release?: string | undefined
}

export interface Refresh {
  readonly atMs: number
  readonly epoch: number
  readonly generation: number
  /** The time from the refresh lock to the token, in ms. */
  readonly ms: number
  readonly who: string | null
}

/**
 * At a gateway, users can only log in. `here` is true if their browser runs on the gateway's
 * machine, where the login page sends its result.
 */
export type LoginActionRequest =
  | { readonly do: "log-in"; readonly here: boolean }
  | { readonly do: "cancel" }

export interface LoginAttempt {
  /** Identifies the attempt, by the server's time. */
  readonly beganAtMs: number
  readonly isOpen: boolean
  /** While it lacks a quorum, the devices that are known to be missing. Otherwise null. */
  readonly waitsFor: readonly string[] | null
  /** Null unless it has failed, and once that no longer matters. */
  readonly failure: {
    readonly atMs: number
    readonly said: Readonly<Record<Language, string>>
    /** The error's own message, which is in English. */
    readonly message: string
  } | null
}

/** Where the user logs in. */
export interface LoginPrompt extends Pick<LoginAttempt, "beganAtMs"> {
  readonly url: string
  /** The code that the user has to type in there, or null if the address is enough. */
  readonly code: string | null
  /** The port of the usual redirect URI, if it is in use and this login has another. */
  readonly busyPort?: string | undefined
}

/** A sentence of the story. The page has the words. */
export interface ActivityEntry {
  /** Distinguishes events that have the same time. */
  readonly id: number
  readonly atMs: number
  /** An {@link Event}, or one of the demonstration's own events. */
  readonly what: string
  readonly who: string | null
  /** A generation for a token or a refresh lock. For other events an epoch, or null. */
  readonly number: number | null
  readonly ms: number | null
  /** True if the user did it by hand. */
  readonly ours: boolean
  /** True if only this gateway has seen it, and no audit log has it. @defaultValue false */
  readonly isObserved?: boolean
}

export type Event =
  | "back"
  | "demoted"
  | "gone"
  | "inherited"
  | "joined"
  | "local"
  | "lost-quorum"
  | "login"
  | "logout"
  | "promoted"
  | "quorum"
  | "ready"
  | "recovered"
  | "refreshed"
  | "rejected"
  | "removed"
  | "renounced"
  | "revoked"
  | "stage"
  | "standby"
