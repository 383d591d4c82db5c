/**
 * The facts of a story for which a call may fail. Each names the errors that it allows and their
 * deadlines, and what the status may give as the cause. The figures are those of the manual, and
 * are not imported, so that a change to the product can't move them.
 */

/** For each error code, how long after the start of the call it may come at the latest, in ms. */
export type Deadlines = Readonly<Record<string, number>>

export type Command = "login" | "ensureLogin" | "logout" | "takeOver" | "removeMember" | "leave"

export interface Excuse {
  readonly name: string
  readonly getToken: Deadlines
  /** A command that isn't listed must succeed. */
  readonly commands?: Readonly<Partial<Record<Command, Deadlines>>>
  readonly causes: RegExp
  /** True if it may pass by itself, so that the status must be silent at first. */
  readonly isTransient?: boolean
  /** True if a caller may get its unexpired token again, marked as `unmet`. */
  readonly holdsToken?: boolean
}

/** Without an excuse for this long, a caller has its token. A definite error takes no longer. */
export const PROMPT_MS = 15_000
/** The default timeout of `getToken`. */
export const TIMEOUT_MS = 30_000
/** The longest that a command may take, apart from the user's part in a login. */
export const COMMAND_MS = 30_000

const WAITS: Deadlines = { TIMEOUT: TIMEOUT_MS }
const ASKS: Deadlines = { LOGIN_REQUIRED: PROMPT_MS }
const UNDECIDED: Deadlines = { NO_QUORUM: COMMAND_MS }
const LOCKED: Deadlines = { HOLDS_TURN: PROMPT_MS }
const WHILE_LOCKED = { takeOver: LOCKED, removeMember: LOCKED, leave: LOCKED }

export const NO_QUORUM: Excuse = {
  name: "there is no quorum",
  getToken: WAITS,
  commands: {
    login: UNDECIDED,
    ensureLogin: UNDECIDED,
    takeOver: UNDECIDED,
    removeMember: UNDECIDED,
    leave: UNDECIDED,
  },
  causes: /^no_quorum$/,
  isTransient: true,
}

export const HOLDER_AWAY: Excuse = {
  name: "the lock holder is off or cut off",
  getToken: WAITS,
  commands: WHILE_LOCKED,
  causes: /^(holder_away|in_doubt|token_pending)$/,
}

export const IN_DOUBT: Excuse = {
  name: "a resend isn't due yet",
  getToken: WAITS,
  commands: WHILE_LOCKED,
  causes: /^(in_doubt|holder_away|slow_answer|token_pending)$/,
}

/** Comes with one of the two above, on a device that can't know whether the holder will return. */
export const STUCK: Excuse = {
  name: "the lock holder has been silent for ten minutes",
  getToken: { LOGIN_REQUIRED: TIMEOUT_MS },
  causes: /^stuck$/,
}

export const AFTER_RESEND: Excuse = {
  name: "a failed request may still arrive",
  getToken: WAITS,
  causes: /^earlier_request$/,
}

/** It allows no error. */
export const NOT_EXPIRED: Excuse = {
  name: "the server of this login replaces only expired tokens",
  getToken: {},
  causes: /^refused_early_/,
  holdsToken: true,
}

export const DESTROYED: Excuse = {
  name: "a response was destroyed",
  getToken: ASKS,
  commands: WHILE_LOCKED,
  causes: /^stuck$/,
}

export const ENDED: Excuse = {
  name: "the login has ended",
  getToken: ASKS,
  causes: /^(invalid_grant|logged_out)$/,
}

/** No other excuse counts for `getToken` then. The device may first look for a newer login. */
export const LOGGED_OUT: Excuse = {
  name: "the user has logged out here",
  getToken: { LOGIN_REQUIRED: 6_000 },
  causes: /^logged_out$/,
}

export const REMOVED: Excuse = {
  name: "the device was removed",
  getToken: { NOT_A_MEMBER: TIMEOUT_MS },
  causes: /^removed$/,
}

export const REPLACED: Excuse = {
  name: "the login is of a server that the application has replaced",
  getToken: ASKS,
  causes: /^provider_replaced$/,
}

const NEEDS_UPDATE: Deadlines = { UPDATE_NEEDED: PROMPT_MS }

export const OUTDATED: Excuse = {
  name: "the login is of a later version of the application",
  getToken: NEEDS_UPDATE,
  commands: { login: NEEDS_UPDATE, ensureLogin: NEEDS_UPDATE },
  causes: /^app_outdated$/,
}

export function namesOf(excuses: Iterable<Excuse>): string {
  return [...excuses].map(({ name }) => name).join(" and ") || "nothing is wrong"
}
