/**
 * What the members agree on: the entries of the log, and what each does when it is applied. The
 * model takes Raft for granted, so there is one log, which is atomic and durable. `production.ts`
 * compares these rules with the real ones.
 */

import type { Rules } from "./rules.ts"

/**
 * The number of a refresh token, in the order in which the server issued them, from 1. It also
 * stands for the pair and, together with the epoch's family, for the lineage.
 */
export type Token = number

export type Entry =
  | {
      readonly type: "lock"
      readonly lock: number
      readonly token: Token
      readonly holder: number
      /** The open refresh lock that this one replaces in a takeover, or 0. */
      readonly replaces: number
      /** True if the user has allowed that. */
      readonly consent?: boolean
      /** The API for which the refresh lock asks for a token. Absent if there is only one API. */
      readonly api?: number
    }
  | { readonly type: "unspent"; readonly lock: number }
  /**
   * The holder has got no response. The refresh lock stays open, and from now on only a response of
   * the server ends it. For `givesUp`, see `hand-over.ts`.
   */
  | { readonly type: "doubt"; readonly lock: number; readonly givesUp?: true }
  /** The server rejected the token. `lock` is 0 if the token was sent without a refresh lock. */
  | { readonly type: "rejected"; readonly lock: number; readonly token: Token }
  /**
   * A suspect declares that it isn't sending the rejected head, and has no token that descends from
   * it.
   */
  | { readonly type: "declare-unused"; readonly member: number; readonly token: Token }
  | { readonly type: "result"; readonly token: Token }
  | { readonly type: "remove"; readonly member: number }
  /** `epoch` is the one that ends. */
  | { readonly type: "login"; readonly token: Token; readonly epoch: number }
  | { readonly type: "logout"; readonly epoch: number }

/** The replicated state. */
export interface View {
  /** The newest committed pair. 0 after a logout. */
  readonly head: Token
  /** The open refresh lock, or 0. */
  readonly lock: number
  /** The holder of the open refresh lock, or -1. */
  readonly holder: number
  /** True if the open refresh lock replaced another one. */
  readonly tookOver: boolean
  /** True if the holder has reported that it got no response. */
  readonly doubt: boolean
  /** True if the holder has given up its resend. See `hand-over.ts`. */
  readonly givenUp?: true | undefined
  /** True if the user has to log in again. */
  readonly dead: boolean
  /** True if the server rejected the head, but another member may have used it. */
  readonly refused: boolean
  /**
   * A bit for each member that may have used the rejected head and hasn't declared that it didn't.
   */
  readonly suspects: number
  readonly epoch: number
  /** The server's number for the family of the epoch's login. 0 after a logout. */
  readonly family: number
  /** A bit for each removed member. */
  readonly removed: number
  /** A bit for each member that ever existed. */
  readonly members: number
  /** A bit for each holder that may have used this head and whose refresh lock has ended. */
  readonly spenders: number
  /** The highest number of a refresh lock so far. */
  readonly lastLock: number
  /** The API for which the newest lock on this head asks. Absent if there is only one API. */
  readonly api?: number
  /**
   * The API for which an earlier holder may have sent this head, if its refresh lock ended without
   * a report. Otherwise 0.
   */
  readonly sentFor?: number
}

/**
 * What the log has to know about tokens. Members publish keyed hashes that show which token
 * descends from which.
 */
export interface Lineages {
  /** The parent of each token. 0 for the first token of a login. */
  readonly parent: readonly Token[]
  readonly family: readonly number[]
  readonly generation: readonly number[]
}

export const has = (bits: number, member: number): boolean => ((bits >> member) & 1) === 1

const CLOSED = { lock: 0, holder: -1, tookOver: false, doubt: false, givenUp: undefined } as const
const FRESH = { ...CLOSED, dead: false, refused: false, suspects: 0, spenders: 0 } as const

/** Resets what is known about the head, because there is a new one. */
const resetForNewHead = (view: View): View => ({
  ...view,
  ...FRESH,
  ...(view.api === undefined ? {} : { api: 0, sentFor: 0 }),
})

/** Notes that the open refresh lock ends although its holder may have sent the head. */
const maySent = ({ api, sentFor = 0 }: View): Pick<View, "sentFor"> =>
  api === undefined ? {} : { sentFor: sentFor === 0 ? api : sentFor }

/**
 * Applies one entry. All conditions are checked here, because a proposal may be committed late,
 * twice or never. An entry whose conditions aren't met changes nothing.
 */
export function accept(view: View, entry: Entry, lineages: Lineages, rules: Rules): View {
  switch (entry.type) {
    case "lock":
      return acceptLock(view, entry, rules)
    case "unspent":
      // If a second request wasn't sent, that says nothing about the first one.
      if (view.doubt) return view
      return view.lock !== 0 && view.lock === entry.lock ? { ...view, ...CLOSED } : view
    case "doubt":
      if (view.lock === 0 || view.lock !== entry.lock) return view
      if (view.givenUp || (view.doubt && !entry.givesUp)) return view
      return { ...view, doubt: true, givenUp: entry.givesUp }
    case "rejected":
      return acceptRejected(view, entry, rules)
    case "declare-unused":
      if (!view.refused || view.head !== entry.token || !has(view.suspects, entry.member))
        return view
      return refusedBy(view, view.suspects & ~(1 << entry.member))
    case "result": {
      if (view.head === 0) return view
      const follows =
        rules.accepts === "parent"
          ? lineages.parent[entry.token] === view.head
          : generation(lineages, entry.token) > generation(lineages, view.head)
      return follows ? { ...resetForNewHead(view), head: entry.token } : view
    }
    case "remove":
      return acceptRemove(view, entry.member)
    case "login":
      if (view.head === entry.token) return view
      if (rules.comparesEpoch && view.epoch !== entry.epoch) return view
      return {
        ...resetForNewHead(view),
        head: entry.token,
        epoch: view.epoch + 1,
        family: lineages.family[entry.token] as number,
      }
    case "logout": {
      if (view.head === 0 || (rules.comparesEpoch && view.epoch !== entry.epoch)) return view
      const epoch = rules.comparesEpoch ? view.epoch + 1 : view.epoch
      return { ...resetForNewHead(view), head: 0, epoch, family: 0 }
    }
    default:
      return entry satisfies never
  }
}

const generation = (lineages: Lineages, token: Token): number =>
  lineages.generation[token] as number

function acceptLock(view: View, entry: Extract<Entry, { type: "lock" }>, rules: Rules): View {
  const { token, holder, replaces, lock } = entry
  if (view.head !== token || view.dead || has(view.removed, holder)) return view
  if (view.lock !== replaces || (rules.refusalCloses && view.refused)) return view
  const needsConsent = rules.takeover === "never" && rules.handOver === "never"
  if (replaces !== 0 && needsConsent && entry.consent !== true) return view
  return {
    ...view,
    lock,
    holder,
    tookOver: replaces !== 0,
    doubt: false,
    givenUp: undefined,
    spenders: replaces === 0 ? view.spenders : view.spenders | (1 << view.holder),
    lastLock: Math.max(view.lastLock, lock),
    ...(replaces === 0 ? {} : maySent(view)),
    ...(entry.api === undefined ? {} : { api: entry.api }),
  }
}

function acceptRejected(
  view: View,
  entry: Extract<Entry, { type: "rejected" }>,
  rules: Rules,
): View {
  if (view.dead || view.head !== entry.token) return view
  if (entry.lock !== 0 && view.lock !== entry.lock) return view
  return refusedBy({ ...view, ...CLOSED }, suspectsOf(view, rules))
}

/**
 * Returns who may have used the head besides the holder that was rejected. Earlier holders may
 * have. If the server only rejects a second use and keeps the pair from the first one valid, any
 * member may have used it without a refresh lock.
 */
function suspectsOf(view: View, { latch, policy }: Rules): number {
  if (latch === "refusal") return 0
  const anybody = latch === "vouched" && policy === "reject" ? view.members & ~view.removed : 0
  const suspects = view.spenders | anybody
  return view.holder < 0 ? suspects : suspects & ~(1 << view.holder)
}

/** A rejection proves that the login has ended once no other member may have used the token. */
function refusedBy(view: View, suspects: number): View {
  if (suspects !== 0) return { ...view, refused: true, suspects }
  return { ...view, refused: false, suspects, dead: true }
}

function acceptRemove(view: View, member: number): View {
  if (has(view.removed, member)) return view
  const removed = view.removed | (1 << member)
  // The last member can't be removed, because no other member could admit a new one.
  if ((view.members & ~removed) === 0) return view
  if (view.holder !== member) return { ...view, removed }
  return {
    ...view,
    ...CLOSED,
    removed,
    spenders: view.spenders | (1 << member),
    ...maySent(view),
  }
}

/** Describes an entry in words. */
export function words(entry: Entry): string {
  switch (entry.type) {
    case "lock": {
      const instead = entry.replaces === 0 ? "" : ` instead of lock ${entry.replaces}`
      return `lock ${entry.lock} on token ${entry.token} for m${entry.holder}${instead}`
    }
    case "unspent":
      return `lock ${entry.lock} unspent`
    case "doubt":
      return `lock ${entry.lock} in doubt${entry.givesUp ? ", its resend given up" : ""}`
    case "declare-unused":
      return `m${entry.member} did not spend token ${entry.token}`
    case "rejected":
      return `token ${entry.token} refused${entry.lock === 0 ? "" : ` in lock ${entry.lock}`}`
    case "result":
      return `the pair ${entry.token}`
    case "remove":
      return `the removal of m${entry.member}`
    case "login":
      return `the login ${entry.token} after epoch ${entry.epoch}`
    case "logout":
      return `the logout of epoch ${entry.epoch}`
    default:
      return entry satisfies never
  }
}
