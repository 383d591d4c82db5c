/**
 * The command `take-over`: tells the user the risk, and passes their consent on to the planner. The
 * consent covers what the last preview has shown. Without a preview, it covers the refresh lock
 * that this member knew at the call.
 */

import { QuorateError, quote } from "../../core/base/errors.ts"
import type { Clock } from "../../core/ports/clock.ts"
import { findMemberById } from "../../core/refresh/state/members.ts"
import type { ClusterState, LockNumber, MemberId, TokenPair } from "../../core/refresh/types.ts"
import { describeStorageProblem, STORAGE_EN } from "../../core/status/storage-texts.ts"
import type { TakeOverPreview } from "../../core/status/takeover-risk.ts"
import type { LoginRunner } from "./login-runner.ts"
import type { Rejoin } from "../membership/rejoin.ts"
import type { LogViews } from "../raft/views.ts"
import type { PreviousTokens } from "../state/previous-tokens.ts"
import type { StorageWitnessLink } from "../types.ts"

export interface TakeOverOptions {
  readonly clock: Clock
  readonly loginRunner: LoginRunner
  readonly previousTokens: PreviousTokens
  readonly rejoin: Rejoin
  readonly self: MemberId
  readonly storageWitness: StorageWitnessLink | undefined
  readonly views: LogViews
}

/** What the user knew when they decided. */
interface Seen {
  readonly lock: LockNumber | null
  /** True if they were told that there is no risk. */
  readonly isSafe: boolean
}

interface Assessment {
  readonly risk: TakeOverPreview
  /** The pair to try if the current one was rejected. */
  readonly previous: TokenPair | null
}

/** A consent that comes later than this after a preview isn't the response to it, in ms. */
const PREVIEW_MS = 600_000
/** How long a consent waits for the quorum that its preview had, in ms. */
const QUORUM_MS = 10_000

export class TakeOverCommand {
  readonly #options: TakeOverOptions
  #preview: (Seen & { readonly untilMs: number }) | null = null

  constructor(options: TakeOverOptions) {
    this.#options = options
  }

  /** @throws QuorateError `NO_QUORUM` if a log shows that the token has been used. */
  async preview(): Promise<TakeOverPreview> {
    const { clock, views } = this.#options
    await views.retryStorage()
    const { risk } = await this.#confirmAndAssess()
    if (risk.type !== "hopeless") this.#throwIfBehindLog()
    const lock = views.applied.lock?.number ?? null
    this.#preview = { lock, isSafe: risk.type === "safe", untilMs: clock.nowMs() + PREVIEW_MS }
    return risk
  }

  /**
   * @throws QuorateError `HOLDS_TURN` or `NO_QUORUM` if there is a risk that the user hasn't seen,
   *   and as the preview does.
   */
  async consent(): Promise<TakeOverPreview> {
    const { loginRunner, rejoin, self, views } = this.#options
    const before = views.applied
    const seen = this.#takePreview() ?? { lock: before.lock?.number ?? null, isSafe: false }
    const { previous, risk } = await this.#assessAgain(seen)
    if (risk.type === "hopeless") return risk
    this.#throwIfBehindLog()
    if (rejoin.waitsToRejoin) {
      const message =
        "this device is still checking with the others whether its files are up to date"
      throw new QuorateError("NO_QUORUM", "retryable", message, { hint: "try again in a minute" })
    }
    const { lock, pair } = views.applied
    const hasNewPair = pair?.lineage !== before.pair?.lineage
    if (risk.type === "risky") {
      if (lock !== null && lock.holder !== self && lock.number !== seen.lock)
        throw unseenLock(views.applied, lock.holder)
      if (seen.isSafe || hasNewPair) throw otherRisk(risk.because)
    }
    // The consent was for the old pair. The new one is refreshed as usual, if that is due.
    if (hasNewPair) loginRunner.used()
    else loginRunner.decide({ type: "consent", isSafe: risk.type === "safe", previous })
    return risk
  }

  /** Only explains. The gate refuses the request in any case, also if the news comes later. */
  #throwIfBehindLog(): void {
    const { loginRunner, storageWitness } = this.#options
    if (loginRunner.isBehindLog) throw behindLog(storageWitness)
  }

  /** After a safe preview the user has accepted no risk, so this waits briefly for the quorum. */
  async #assessAgain({ isSafe }: Seen): Promise<Assessment> {
    const { views } = this.#options
    const first = await this.#confirmAndAssess()
    if (!isSafe || first.risk.type !== "risky" || first.risk.because !== "no_quorum") return first
    const isConfirmed = await views.confirmed(QUORUM_MS).then(
      () => true,
      () => false,
    )
    return isConfirmed ? this.#assessWithLeader() : this.#assess({ isConfirmed })
  }

  /** A read of the storage needs no leader, but a takeover is safe only under a lock. */
  async #assessWithLeader(): Promise<Assessment> {
    const { loginRunner, views } = this.#options
    await views.tryUntil(() => loginRunner.planner.hasLeader, QUORUM_MS)
    return this.#assess({ isConfirmed: true })
  }

  async #confirmAndAssess(): Promise<Assessment> {
    const { views } = this.#options
    const { type } = this.#assess({ isConfirmed: false }).risk
    // No other result advises a login, and a peer may already have one.
    if (type === "hopeless") await views.awaitPeers()
    const isConfirmed = await views.tryConfirm()
    return isConfirmed && type !== "safe" ? this.#assessWithLeader() : this.#assess({ isConfirmed })
  }

  #takePreview(): Seen | null {
    const preview = this.#preview
    this.#preview = null
    return preview !== null && this.#options.clock.nowMs() < preview.untilMs ? preview : null
  }

  #assess({ isConfirmed }: { readonly isConfirmed: boolean }): Assessment {
    const { loginRunner, previousTokens, rejoin } = this.#options
    const { commands, planner } = loginRunner
    const previous = planner.wasPreviousRejected ? null : previousTokens.untriedPrevious()
    const quorum = isConfirmed && planner.hasLeader && !rejoin.waitsForOthers
    const facts = { ...planner.takeoverFacts, quorum, hasPrevious: previous !== null }
    return { previous, risk: commands.previewTakeOver(facts) }
  }
}

const ASK_AGAIN = { hint: "start the takeover again, to see the present risk" }

function unseenLock(state: ClusterState, holder: MemberId): QuorateError {
  const name = quote(findMemberById(state, holder)?.name ?? holder)
  const message = `nothing was sent, because it has turned out that ${name} has begun a refresh`
  return new QuorateError("HOLDS_TURN", "refused", message, ASK_AGAIN)
}

function behindLog(storageWitness: StorageWitnessLink | undefined): QuorateError {
  if (storageWitness?.state == null) {
    const message =
      "nothing was sent, because another device has refreshed, and this one needs a quorum to use the new token"
    const hint = "start another device. If they are permanently lost, call `recover()`"
    return new QuorateError("NO_QUORUM", "retryable", message, { hint })
  }
  const { detail, state, writeFailure } = storageWitness
  const problem = writeFailure?.problem ?? state
  const [cause, fix] =
    problem === "ok" || problem === "pending"
      ? ["it is slow, or this device has no vote", "wait a moment, or start another device"]
      : describeStorageProblem(problem, STORAGE_EN, detail)
  const message = `nothing was sent, because another device has refreshed or ended the login, and this one can't get the result from the storage witness: ${cause}${detail ? ` (${detail})` : ""}`
  const hint = `${fix}. If the storage and the other devices are permanently lost, call \`recover()\``
  return new QuorateError("NO_QUORUM", "retryable", message, { hint })
}

function otherRisk(because: string): QuorateError {
  const message = `nothing was sent, because the risk of a takeover has changed (${because})`
  return because === "no_quorum"
    ? new QuorateError("NO_QUORUM", "retryable", message, ASK_AGAIN)
    : new QuorateError("HOLDS_TURN", "refused", message, ASK_AGAIN)
}
