/**
 * One state of the model: the replicated log, the disk of each machine, the requests on their way,
 * and the server.
 */

import type { Entry, Token, View } from "./log.ts"
import { type Bounds, EVENTS } from "./rules.ts"

/** What one machine has durably written to its disk. */
export interface Journal {
  /**
   * The refresh lock of the newest claimed attempt. 0 if there is none, and -1 if it was sent
   * without a refresh lock.
   */
  lock: number
  token: Token
  /** The recorded response: 0 for none, the number of the new pair, or a value of {@link REPLY}. */
  answer: number
  /** {@link UNKNOWN_RESENDS} if the journal doesn't have all requests. */
  resends: number
  /** The newest pair that was received here and isn't committed, as far as this machine knows. */
  pair: Token
  /**
   * The refresh lock that is fenced off (`void`). It is never sent, and may be reported as unspent.
   */
  fenced: number
  /**
   * The newest refresh lock that the member recorded before it asked for it (`rollback: "intent"`).
   */
  intent: number
  /**
   * The pair of a login that was made here and isn't in the log yet, and the epoch that the login
   * ends.
   */
  login: Token
  loginEnds: number
}

/** Nobody knows how often the token was sent, so only the user may have it sent again. */
export const UNKNOWN_RESENDS = 99

/**
 * What a server answers instead of a pair. `refused`: the login has ended. `later`: the server is
 * busy and didn't look at the token.
 */
export const REPLY = { refused: -1, later: -2 } as const

/**
 * What the refresh worker is doing. `ready`: it has its order but not the lock. `sent`: its request
 * is on the way. `answered`: the response is on the way back.
 */
export const PHASE = { idle: 0, ready: 1, sent: 2, answered: 3 } as const

export interface RefreshWorker {
  phase: number
  token: Token
  key: number
  /** The refresh lock in the refresh worker's order, or -1. */
  lock: number
  answer: number
  /** 1 if the machine slept after the order, so that the order is older than 5 s. */
  slept: number
  /** 1 if the token was sent before in the same refresh lock. */
  again: number
}

/** A backup of a member's disk. */
export interface Image {
  readonly journal: Journal
  readonly view: View
}

export interface Member {
  up: number
  isolated: number
  /** How many entries of `log` the member has applied. */
  applied: number
  /** How many of them it still knows after a restart (`rules.restart`). */
  saved: number
  /** The refresh locks that this process has proposed and not yet used. */
  asked: readonly number[]
  journal: Journal
  worker: RefreshWorker
  image: Image | null
  /**
   * The view to which the member's disk was restored, until the member meets the others. Otherwise
   * null.
   */
  stale: View | null
}

export interface Server {
  parent: Token[]
  family: number[]
  generation: number[]
  /**
   * For each family: the newest token, whether the family is revoked, whether the newest token was
   * used, and whether its window is open.
   */
  current: Token[]
  revoked: number[]
  used: number[]
  window: number[]
  /** For each token: the idempotency key of its first use. */
  key: number[]
}

export interface LateRequest {
  readonly token: Token
  readonly key: number
  /** `failed`: its sender has got an error. `overtaken`: that sender has then resent early. */
  readonly mark?: "failed" | "overtaken"
}

export interface State {
  /** The view after the entries that all members have applied. */
  base: View
  log: Entry[]
  members: Member[]
  /** Proposals that may still be committed. */
  delayed: Entry[]
  /** Requests that may still arrive although no refresh worker waits for them. */
  late: LateRequest[]
  server: Server
  /** For each token: how often it was sent, without permitted repetitions. */
  posts: number[]
  /** Tokens that were sent twice, because the policy allows it or because the holder sent again. */
  twice: number[]
  /** The tokens whose second use the user has accepted, in ascending order. */
  risked: readonly Token[]
  problems: number
  /**
   * For each family: the number of logouts before its login began. The first element is the current
   * number.
   */
  logouts: number[]
  budget: number[]
}

/** What went wrong in a run so far. No protocol rule can see this, only the invariants can. */
export const PROBLEM = {
  revokedHeld: 1,
  revokedLost: 2,
  wrongLogin: 4,
  earlyUse: 8,
  lateSend: 16,
  refusedAgain: 32,
}

/** Returns the element, which must exist. */
export function at<T>(list: readonly T[], index: number): T {
  return list[index] as T
}

const IDLE: RefreshWorker = { phase: 0, token: 0, key: 0, lock: 0, answer: 0, slept: 0, again: 0 }
export const idle = (): RefreshWorker => ({ ...IDLE })

const EMPTY: Journal = {
  lock: 0,
  token: 0,
  answer: 0,
  resends: 0,
  pair: 0,
  fenced: 0,
  intent: 0,
  login: 0,
  loginEnds: 0,
}

/** The first state. All members are running and have token 1, and no request is in progress. */
export function start(bounds: Bounds, apis: number = 1): State {
  return {
    base: {
      head: 1,
      lock: 0,
      holder: -1,
      tookOver: false,
      doubt: false,
      dead: false,
      refused: false,
      suspects: 0,
      epoch: 1,
      family: 1,
      removed: 0,
      members: (1 << bounds.members) - 1,
      spenders: 0,
      lastLock: 0,
      ...(apis > 1 && { api: 0, sentFor: 0 }),
    },
    log: [],
    members: Array.from({ length: bounds.members }, () => ({
      up: 1,
      isolated: 0,
      applied: 0,
      saved: 0,
      asked: [],
      journal: { ...EMPTY },
      worker: idle(),
      image: null,
      stale: null,
    })),
    delayed: [],
    late: [],
    server: {
      parent: [0, 0],
      family: [0, 1],
      generation: [0, 1],
      current: [0, 1],
      revoked: [0, 0],
      used: [0, 0],
      window: [0, 0],
      key: [0, 0],
    },
    posts: [0, 0],
    twice: [0, 0],
    risked: [],
    problems: 0,
    logouts: [0, 0],
    budget: EVENTS.map((event) => bounds[event]),
  }
}

export function copy(state: State): State {
  const { server } = state
  return {
    ...state,
    log: state.log.slice(),
    members: state.members.map((member) => ({
      ...member,
      journal: { ...member.journal },
      worker: { ...member.worker },
    })),
    delayed: state.delayed.slice(),
    late: state.late.slice(),
    server: {
      parent: server.parent.slice(),
      family: server.family.slice(),
      generation: server.generation.slice(),
      current: server.current.slice(),
      revoked: server.revoked.slice(),
      used: server.used.slice(),
      window: server.window.slice(),
      key: server.key.slice(),
    },
    posts: state.posts.slice(),
    twice: state.twice.slice(),
    logouts: state.logouts.slice(),
    budget: state.budget.slice(),
  }
}

/** True if the token's pair is committed or recorded. */
export function isDurable(state: State, token: Token): boolean {
  const told = (entry: Entry): boolean =>
    (entry.type === "result" || entry.type === "login") && entry.token === token
  return (
    state.base.head === token ||
    state.log.some(told) ||
    state.delayed.some(told) ||
    state.members.some(({ journal }) => journal.pair === token || journal.login === token)
  )
}

/** True if the token's pair is committed, recorded, or on its way to a refresh worker. */
export function holds(state: State, token: Token): boolean {
  const comes = ({ worker }: Member): boolean =>
    worker.phase === PHASE.answered && worker.answer === token
  return isDurable(state, token) || state.members.some(comes)
}

/** True if a token was sent twice, although neither a rule nor the user has allowed that. */
export function hasSecondUse({ posts, risked }: State): boolean {
  return posts.some((count, token) => count > 1 && !risked.includes(token))
}
