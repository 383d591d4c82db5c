/**
 * Cleans up the refresh worker's journal (`JournalCleanup`) and finds token pairs in it that the
 * log doesn't have (`JournalReader`). The journal holds the server's response to each refresh
 * request.
 *
 * A response is deleted once the log has moved on. If the user has revoked the login at the server
 * as well, the tokens of a late response are revoked first. After any other logout they are not,
 * because a program or another tool may go on using the login.
 */

import { tryOrNull } from "../../core/base/errors.ts"
import type { CauseCode, RefreshParameters } from "../../core/oauth/types.ts"
import { allowsTakeover } from "../../core/oauth/policy.ts"
import { auditRows } from "../../core/refresh/state/audit-log.ts"
import { CONFIRM_OPTIONAL_MS } from "../../core/refresh/timings.ts"
import {
  NO_LOCK,
  type AttemptKey,
  type ClusterState,
  isOlder,
  type Lineage,
  type ResultEntry,
  type TokenPair,
} from "../../core/refresh/types.ts"
import type { RecordedAnswer, RefreshWorker } from "../../core/ports/refresh-worker.ts"
import type { TokenEndpoint, SendExchange } from "../../core/ports/token-endpoint.ts"
import { isOtherAccount, grantedAtMs, newestFirst, type ResultBuilder } from "./result.ts"
import { sendRevocation } from "./send-revocation.ts"
import { attemptKey } from "../../core/refresh/attempts.ts"
import type { Confirmation } from "../raft/confirmation.ts"
import type { RefreshSecret } from "../state/refresh-secret.ts"
import type { StateMachine } from "../state/state-machine.ts"
import type { CurrentEndpoint } from "../types.ts"

export interface JournalCleanupOptions {
  readonly confirm: (withinMs: number) => Promise<Confirmation>
  readonly send: SendExchange
  readonly worker: RefreshWorker
  readonly endpoint: CurrentEndpoint
  readonly stateMachine: StateMachine
}

const REVOCATION_TIMEOUT_MS = 30_000

export class JournalCleanup {
  readonly #options: JournalCleanupOptions
  /** The revocations in progress, by the refresh token that the response has replaced. */
  readonly #revoking = new Map<Lineage, Promise<boolean>>()
  /** The refresh token that a logout in progress revokes by itself. */
  #revoked: RefreshSecret | null = null

  constructor(options: JournalCleanupOptions) {
    this.#options = options
  }

  /**
   * Deletes the responses that the log no longer needs.
   *
   * @returns true if the journal has a response whose pair may follow the current one.
   */
  forgetHistory(): boolean {
    const { worker, stateMachine } = this.#options
    const { epoch, pair } = stateMachine.state
    const generation = pair?.generation ?? 0
    let hasAnswer = false
    for (const kept of worker.kept()) {
      const { key } = kept
      // A server that kept its refresh token in one response may have replaced it in a later one.
      // Then only the later one is valid.
      const isOfHead = key.parent === pair?.lineage && key.generation >= generation - 1
      const isHistory = isOlder(key, { epoch, generation }) && !isOfHead
      if (!isHistory) hasAnswer ||= isOfHead
      else if (hasReplaced(kept, stateMachine.planned())) hasAnswer = true
      else if (pair !== null && isBesides(key, pair) && worker.latest(key) > 1) continue
      // After a new login nothing is revoked, because some servers would also revoke the new login
      // of the same account.
      else if (key.epoch < epoch && pair === null && stateMachine.hasRevokedLogin)
        this.#revoke(kept)
      else worker.forgetAnswer(key)
    }
    return hasAnswer
  }

  /**
   * Runs a logout that revokes the current pair, and cleans up at once, for a command that may exit
   * next. The logout may have overtaken the result of this member's last refresh.
   *
   * @returns true if the server has confirmed each revocation.
   */
  async revokeWith(revokeLogin: () => Promise<boolean>): Promise<boolean> {
    const { stateMachine } = this.#options
    const { pair } = stateMachine.state
    if (pair !== null) this.#revoked = tryOrNull(() => stateMachine.secrets.refreshSecret(pair))
    try {
      const isOver = await revokeLogin()
      if (stateMachine.state.pair === null) this.forgetHistory()
      return (await Promise.all(this.#revoking.values())).every(Boolean) && isOver
    } finally {
      this.#revoked = null
    }
  }

  #revoke(answer: RecordedAnswer): void {
    const { parent } = answer.key
    if (this.#revoking.has(parent)) return
    const revocation = revokeUnused(answer, this.#revoked, this.#options)
    this.#revoking.set(
      parent,
      revocation.finally(() => this.#revoking.delete(parent)),
    )
  }
}

/**
 * Revokes the tokens of a late response. The response is kept until the server has confirmed this,
 * and each clean-up tries it again.
 *
 * @param revoked needs no second revocation, and has the client's key if the login has one.
 * @returns true if the response has no tokens that may still be valid.
 */
async function revokeUnused(
  { key, exchange }: RecordedAnswer,
  revoked: RefreshSecret | null,
  { confirm, worker, endpoint: current, send, stateMachine }: JournalCleanupOptions,
): Promise<boolean> {
  const endpoint = current()
  if (endpoint?.revoke === undefined) return false
  try {
    const outcome = await endpoint.interpret(exchange)
    const minted = outcome.type === "granted" ? outcome.tokens.refreshToken : null
    const isNew = minted !== null && minted !== revoked?.refreshToken
    const server = serverOfEpoch(key.epoch, stateMachine)
    const refreshParameters = { parameters: [], ...revoked?.refreshParameters, ...server }
    if (isNew && server !== null) {
      const secret = { refreshToken: minted, refreshParameters }
      const confirmation = await confirm(CONFIRM_OPTIONAL_MS)
      if (stateMachine.state.pair !== null) return false
      const isOver = await sendRevocation(endpoint, secret, confirmation, (request, claim) =>
        send(request, { claim, timeoutMs: REVOCATION_TIMEOUT_MS }),
      )
      if (isOver === false) return false
    }
    worker.forgetAnswer(key)
    return true
  } catch {
    // The server's metadata can't be read, or the store failed. The next clean-up tries again.
    return false
  }
}

/** Returns null if it isn't known any more which server has issued the tokens of that login. */
function serverOfEpoch(
  epoch: number,
  { endedLogin, loginProvider, state }: StateMachine,
): Pick<RefreshParameters, "client" | "format"> | null {
  if (endedLogin?.epoch === epoch) return { client: endedLogin.client, format: endedLogin.format }
  const isCertain = state.provider !== null && loginProvider.given.hasOnly(state.provider.settings)
  return isCertain ? { client: undefined, format: undefined } : null
}

/**
 * True if the response is for the same refresh token as the response that brought this pair. The
 * newer of the two pairs may still arrive.
 */
function isBesides({ epoch, generation, parent }: AttemptKey, pair: TokenPair): boolean {
  return parent === pair.parent && epoch === pair.epoch && generation === pair.generation - 1
}

/** The `Date` header has whole seconds, and members derive the server's time from it. */
const DATE_ERROR_MS = 2_000

/**
 * True if this member sent the token without the lock after another member had received the current
 * pair for it, and the server keeps only the newest pair valid. The log's entry was signed after
 * that pair was issued, so a response with a later date is certainly newer.
 */
function hasReplaced(answer: RecordedAnswer, { auditLog, pair, provider }: ClusterState): boolean {
  const policy = provider?.settings.replayPolicy
  if (policy?.type !== "grace" || policy.answers !== "new" || pair === null) return false
  if (answer.key.lock !== NO_LOCK || !isBesides(answer.key, pair)) return false
  const rows = auditRows([...auditLog.older, ...auditLog.lines])
  const row = rows.findLast(({ what }) => what === "result" || what === "inherit")
  const signedAtMs = row?.atMs ?? Infinity
  return grantedAtMs(answer.exchange) > signedAtMs + DATE_ERROR_MS
}

// `JournalReader` only reads the journal. It finds pairs that an earlier run, or an attempt without
// the refresh lock, has received and the log may not have.

/**
 * What the journal has and the log may not have: token pairs, and refresh tokens that the server
 * rejected.
 */
export interface FoundInJournal {
  readonly results: readonly ResultEntry[]
  readonly refused: readonly { readonly lineage: Lineage; readonly cause: CauseCode }[]
}

export interface JournalReaderOptions {
  readonly endpoint: CurrentEndpoint
  readonly resultBuilder: ResultBuilder
  readonly stateMachine: StateMachine
  readonly worker: RefreshWorker
}

export class JournalReader {
  readonly #options: JournalReaderOptions
  readonly #resultBuilder: ResultBuilder

  constructor(options: JournalReaderOptions) {
    this.#options = options
    this.#resultBuilder = options.resultBuilder
  }

  /**
   * True if no refresh worker of this profile is sending this pair's refresh token. If there is a
   * response, it is in the journal.
   */
  isRefreshWorkerIdle(pair: TokenPair): boolean {
    return this.#options.worker.sends(attemptKey(pair, NO_LOCK, 1)) !== null
  }

  /**
   * Follows the responses from the current pair on: each pair that came from the one before, and
   * the rejections among them. The log may never have received them.
   */
  async read(): Promise<FoundInJournal> {
    const { worker, stateMachine } = this.#options
    const { pair: currentPair, provider } = stateMachine.planned()
    const endpoint = this.#options.endpoint()
    const results: ResultEntry[] = []
    const refused: FoundInJournal["refused"][number][] = []
    // A new member reads pairs in the log before it reads the keys that open them.
    const isOpen = stateMachine.tokens.current !== null
    if (currentPair === null || endpoint === null || !isOpen) return { results, refused }
    // If there are several responses for one refresh token, the newest counts.
    const answers = worker.kept().toSorted(newestFirst)
    // The journal doesn't tell whether a response's refresh lock had replaced another one. If the
    // replay policy allows that, assume that it had.
    const replaced = allowsTakeover(provider)
    for (let tail: TokenPair | null = currentPair; tail !== null;) {
      const from: TokenPair = tail
      tail = null
      for (const { key, exchange } of answers) {
        if (key.parent !== from.lineage || key.generation > from.generation) continue
        const outcome = await endpoint.interpret(exchange)
        const isSame = key.generation === from.generation
        if (outcome.type === "rejected" && isSame)
          refused.push({ lineage: from.lineage, cause: outcome.cause })
        if (outcome.type !== "granted" || isOtherAccount(from, outcome.tokens)) continue
        const result = this.#resultBuilder.result(
          from,
          { exchange, startedAt: null },
          outcome.tokens,
          key,
          replaced,
        )
        // The server kept the refresh token in this response and replaced it in a later one. Only
        // the later one has the valid token.
        if (!isSame && result.pair.lineage === from.lineage) continue
        tail = result.pair
        results.push(result)
        break
      }
      // Only the last response tells which pair is the newest. Using any other pair would get the
      // login revoked.
      const isComplete = tail === null && this.isRefreshWorkerIdle(from)
      const newer = isComplete ? await this.#newerThan(from, answers, endpoint) : null
      if (newer === null) continue
      results.push(newer)
      tail = newer.pair
    }
    return { results, refused }
  }

  /**
   * Finds the newer of two pairs if the token was sent twice, each request got a pair, and the log
   * has the older one. The server accepts only the newer pair, so the log gets it as the successor
   * of the older one.
   */
  async #newerThan(
    pair: TokenPair,
    keptAnswers: readonly RecordedAnswer[],
    endpoint: TokenEndpoint,
  ): Promise<ResultEntry | null> {
    const state = this.#options.stateMachine.planned()
    const results: ResultEntry[] = []
    const besides = keptAnswers.filter((answer) => isBesides(answer.key, pair))
    for (const { key, exchange } of besides) {
      const outcome = await endpoint.interpret(exchange)
      if (outcome.type !== "granted" || isOtherAccount(pair, outcome.tokens)) continue
      const timed = { exchange, startedAt: null }
      results.push(this.#resultBuilder.result(pair, timed, outcome.tokens, key, true))
    }
    const [newest] = results
    const isOlderPair =
      results.some((result) => result.pair.lineage === pair.lineage) ||
      (pair === state.pair && besides.some((answer) => hasReplaced(answer, state)))
    return newest !== undefined && isOlderPair && newest.pair.lineage !== pair.lineage
      ? newest
      : null
  }
}
