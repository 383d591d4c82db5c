/**
 * The options of the protocol, and the bounds of a search. `SAFE` is the design. Each variant
 * changes one or two fields.
 */

/**
 * What the server does with a token that was already used.
 *
 * - `grace-same`: within its window, the old token gets the same new pair again.
 * - `grace-new`: within its window, the old token gets another new pair, and the earlier one stops
 *   working.
 * - `confirm`: the old token works until the new one was used.
 * - `idempotent`: the same idempotency key gets the same response within the window.
 * - `idempotent-forever`: the same, without a limit.
 * - `idempotent-last`: the same, until the token in the response was used.
 * - `idempotent-specified`: like `idempotent-last`, but then the same key is rejected without
 *   revoking anything, as the server plugin specifies.
 */
export type Policy =
  | "strict"
  | "reject"
  | "grace-same"
  | "grace-new"
  | "confirm"
  | "idempotent"
  | "idempotent-forever"
  | "idempotent-last"
  | "idempotent-specified"
  | "multi-use"

export interface Rules {
  readonly policy: Policy
  /**
   * Who sends the request: a separate process, or the application itself. If the application
   * crashes, its response is lost.
   */
  readonly sender: "worker" | "application"
  /** True if the refresh worker durably claims its attempt before it sends the first byte. */
  readonly claims: boolean
  /** True if a member takes the refresh worker's lock before it judges a record. */
  readonly locks: boolean
  /**
   * True if an attempt without a record is durably fenced off (`void`) before it is reported as
   * unspent.
   */
  readonly fences: boolean
  /**
   * True if the refresh worker rejects an order that is older than 5 s. Its clock also counts while
   * the machine sleeps.
   */
  readonly refusesOldGo: boolean
  /** Whether a refresh lock that is found after a restart is judged, or used as if it were new. */
  readonly foundLock: "judged" | "spent"
  /** True if the refresh worker repeats a lost request by itself. */
  readonly repeats: boolean
  /**
   * When another member may replace an open refresh lock: never, if the policy allows it, or under
   * any policy after some time.
   */
  readonly takeover: "never" | "policy" | "expiry"
  /**
   * When a holder in doubt may send a second time: never, once its first request can't arrive any
   * more or has got an error (an early resend), or at any time.
   */
  readonly resend: "never" | "gone" | "any"
  /** True if it first has a quorum confirm its view, unless the server tolerates the resend. */
  readonly confirms: boolean
  /**
   * Whether a holder in doubt gives up its resend (`hand-over.ts`). With `new-level`, no older
   * release can open its profile afterwards.
   */
  readonly handOver: "never" | "same-level" | "new-level"
  /**
   * True if the holder may also send again after the window has closed, when there is nothing left
   * to lose.
   */
  readonly afterWindow: boolean
  /**
   * True if no refresh lock follows a generation that was sent twice until each earlier refresh
   * worker has reported or its time is over. If a second use is harmless, the refresh lock needn't
   * wait.
   */
  readonly settles: boolean
  /**
   * True if the server's window is much longer than a request takes, so that it can't close while
   * one is on its way.
   */
  readonly margin: boolean
  /** Whether the idempotency key depends on the generation or on the refresh lock. */
  readonly key: "generation" | "lock"
  /**
   * For how many APIs the login has tokens. A request for another API is another request to the
   * server.
   */
  readonly apis: 1 | 2
  /**
   * For which API a refresh lock asks if the head may have been sent before.
   *
   * - `the-same`: the same one as before. The holder checks this again before it sends.
   * - `as-proposed`: the same one as before, without that check.
   * - `in-takeovers`: the same one as before, but only if the refresh lock replaces another one.
   * - `anything`: any API.
   */
  readonly asks: "the-same" | "as-proposed" | "in-takeovers" | "anything"
  /**
   * When a pair may be used: once it is committed, also when it is only recorded and there is no
   * quorum, or at once.
   */
  readonly use: "committed" | "recorded-alone" | "at-once"
  /** Whether the journal keeps all pairs that aren't committed yet, or only the newest one. */
  readonly keeps: "chain" | "newest"
  /**
   * Who may refresh without a quorum: no member, any member, or also a holder for the generations
   * after its refresh lock. A holder may always use its own refresh lock.
   */
  readonly alone: "no-member" | "any-member" | "holder-on"
  /**
   * Whether each member has its own machine, or all share one journal and one lock. With `leaky`
   * the lock is released too early.
   */
  readonly machine: "own" | "shared" | "leaky"
  /**
   * What makes a rejection final.
   *
   * - `refusal`: the rejection alone.
   * - `spenders`: also, no earlier holder of this head may have used it.
   * - `vouched`: also, under the policy `reject`, every member that may have used the head without
   *   a refresh lock has declared that it didn't.
   */
  readonly latch: "refusal" | "spenders" | "vouched"
  /**
   * Whether a suspect checks its journal and its refresh worker before it declares that it didn't
   * use the head.
   */
  readonly vouches: "when-clean" | "at-once"
  /** True if no refresh lock opens on a rejected head, even if it was asked for earlier. */
  readonly refusalCloses: boolean
  /** Whether the log accepts a pair because of its parent, or because of its higher generation. */
  readonly accepts: "parent" | "generation"
  /** True if a login and a logout name the epoch that they end. */
  readonly comparesEpoch: boolean
  /** True if a removed member may hand in the pair that it received. */
  readonly surrenders: boolean
  /**
   * What a member does after its disk was restored.
   *
   * - `reborn`: it gets a new incarnation when it meets the others. Its open refresh lock is in
   *   doubt, and it sends nothing before.
   * - `unnoticed`: it doesn't notice.
   * - `unspent`: like `reborn`, but it reports its open refresh lock as unspent.
   * - `acting`: like `reborn`, but it acts on its records before it meets the others.
   * - `intent`: it writes each lock into its journal before it asks for it. If a refresh lock of
   *   its own has no such row, the refresh lock is in doubt.
   * - `intent-idle`: like `intent`, but backups are only made while it has no refresh lock.
   */
  readonly rollback: "reborn" | "unnoticed" | "unspent" | "acting" | "intent" | "intent-idle"
  /**
   * What a member knows after a restart: everything that it had applied, or only its snapshot until
   * it hears from the others.
   */
  readonly restart: "knows-all" | "knows-snapshot"
  /**
   * Whether steps depend on which members are connected. With `unseen` any running member may or
   * may not be connected. Traces of production need this.
   */
  readonly connections: "seen" | "unseen"
  /** True if neither a risk that the user has accepted nor an early resend excuses anything. */
  readonly checksAfterRisk: boolean
}

export const SAFE: Rules = {
  policy: "strict",
  sender: "worker",
  claims: true,
  locks: true,
  fences: true,
  refusesOldGo: true,
  foundLock: "judged",
  repeats: false,
  takeover: "never",
  resend: "gone",
  confirms: true,
  handOver: "never",
  afterWindow: true,
  settles: true,
  margin: true,
  key: "generation",
  apis: 1,
  asks: "the-same",
  use: "recorded-alone",
  keeps: "chain",
  alone: "no-member",
  machine: "own",
  latch: "vouched",
  vouches: "when-clean",
  refusalCloses: true,
  accepts: "parent",
  comparesEpoch: true,
  surrenders: true,
  rollback: "reborn",
  restart: "knows-all",
  connections: "seen",
  checksAfterRisk: false,
}

/** What may happen in a run. The bounds say how often. */
export const EVENTS = [
  "appCrash",
  "machineCrash",
  "loss",
  "error",
  "throttle",
  "partition",
  "sleep",
  "delay",
  "takeover",
  "unspent",
  "login",
  "logout",
  "override",
  "consent",
  "overrule",
  "remove",
  "image",
] as const
export type LimitedEvent = (typeof EVENTS)[number]

export interface Bounds extends Readonly<Record<LimitedEvent, number>> {
  readonly members: number
  /** A bit for each voter. */
  readonly voters: number
  /** The highest generation that members refresh to in the first epoch. */
  readonly generations: number
  /** The same for logins that come later. */
  readonly later: number
}
