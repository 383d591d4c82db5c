/**
 * After its removal, a member submits the token pairs that it received and the others lack. With a
 * strict server, the pair that its refresh worker receives after the removal is the only valid one:
 * without it everybody would have to log in again.
 *
 * Decides how long a removed member stays for that, and which of its pairs the others accept. The
 * log accepts such a pair by the same rule as any other. Then the leader has it refreshed, since
 * the removed device knows it.
 */

import { tryOrNull } from "../../core/base/errors.ts"
import { pause } from "../../core/base/wait.ts"
import type { Clock } from "../../core/ports/clock.ts"
import type { Crypto } from "../../core/ports/crypto.ts"
import type { Storage } from "../../core/ports/storage.ts"
import type { Transport } from "../../core/ports/transport.ts"
import { REQUEST_LIFE_MS } from "../../core/refresh/timings.ts"
import { publicKeyFromMemberId } from "../../core/refresh/state/member-id.ts"
import { wasRemoved } from "../../core/refresh/state/members.ts"
import type {
  ClusterState,
  MemberId,
  ResultEntry,
  TokenPair,
  TokenVersion,
} from "../../core/refresh/types.ts"
import { encodeEntry } from "../../io/wire/entries.ts"
import { ENTRY_BYTES_MAX } from "../../io/wire/schemas.ts"
import type { RaftRunner } from "../raft/runner.ts"
import type { JournalReader } from "./records.ts"
import type { AppliedEntry, StateMachine } from "../state/state-machine.ts"

export interface PostRemovalResultsOptions {
  readonly clock: Clock
  readonly crypto: Crypto
  readonly journalReader: JournalReader
  readonly runner: RaftRunner
  readonly stateMachine: StateMachine
  readonly storage: Storage
  readonly transport: Transport
}

const LOOK_MS = 500
/**
 * How many pairs are accepted from one removed member, repetitions included. The removed member
 * sends its pairs again until its time is up, because a member that got them may exit before it has
 * proposed them.
 */
const PAIRS_MAX = 16
/** Room in an entry for what its proposer adds: author, time and signature. */
const MARK_BYTES = 4_096

export class PostRemovalResults {
  readonly #options: PostRemovalResultsOptions
  readonly #journalReader: JournalReader
  readonly #accepted = new Map<MemberId, number>()
  #pairs: Promise<readonly ResultEntry[]> = Promise.resolve([])
  #committedVersion: TokenVersion | null = null
  #hasFailed = false

  constructor(options: PostRemovalResultsOptions) {
    this.#options = options
    this.#journalReader = options.journalReader
  }

  /**
   * The pairs that this member hands in when it is told that it was removed. Resolves when its
   * refresh worker has exited.
   */
  get pairs(): Promise<readonly ResultEntry[]> {
    return this.#pairs
  }

  /** True if the search has failed, so that {@link PostRemovalResults.pairs} may lack a pair. */
  get hasFailed(): boolean {
    return this.#hasFailed
  }

  /** The last version known to be committed, once the search has applied entries beyond it. */
  get committedVersion(): TokenVersion | null {
    return this.#committedVersion
  }

  /**
   * Called when this member was removed, now or in an earlier run.
   *
   * @param call connects to the others. It is used if there are pairs for them.
   */
  async start(call: () => Promise<void>): Promise<void> {
    const { clock, transport } = this.#options
    const over = (): void => void transport.close()
    const untilMs = clock.nowMs() + REQUEST_LIFE_MS
    this.#pairs = this.#find(untilMs)
    if ((await this.#pairs).length === 0) return over()
    clock.timer(untilMs, over)
    await call().catch(over)
  }

  /**
   * Looks for pairs that follow the current one. A removed member isn't told which of its last
   * entries are committed. They may have the pair that its refresh worker has used, and the key
   * that opens it, but also the new pair itself. So they are applied one by one, until there is
   * something to submit. The others check it.
   */
  async #find(untilMs: number): Promise<readonly ResultEntry[]> {
    const { runner, stateMachine, storage } = this.#options
    const { applied } = runner.status
    try {
      let results = await this.#read(untilMs)
      for (const entry of storage.load()?.entries ?? []) {
        if (results.length > 0) break
        if (entry.type !== "app" || entry.index <= applied) continue
        const { epoch, pair } = stateMachine.state
        this.#committedVersion ??= { epoch, generation: pair?.generation ?? 0 }
        stateMachine.apply(entry)
        results = await this.#read(untilMs)
      }
      return results
    } catch {
      // The member was closed or its journal failed. The next run looks again.
      this.#hasFailed = true
      return []
    }
  }

  /** Waits for the refresh worker that may be sending the current pair's refresh token. */
  async #read(untilMs: number): Promise<readonly ResultEntry[]> {
    const { clock, stateMachine } = this.#options
    const { pair } = stateMachine.state
    while (
      pair !== null &&
      !this.#journalReader.isRefreshWorkerIdle(pair) &&
      clock.nowMs() < untilMs
    )
      await pause(clock, LOOK_MS)
    return (await this.#journalReader.read()).results
  }

  /**
   * Returns true if the pair may be proposed. It is accepted only from a removed member that may
   * have used the current refresh token, because without its response the login may be lost. No
   * other removed device can disturb the cluster. Only a member that can open the pair may evaluate
   * it, because a false one would invalidate the old token early.
   */
  accepts(from: MemberId, result: ResultEntry): boolean {
    const { stateMachine } = this.#options
    const { state } = stateMachine
    const { by } = result.pair
    const heard = this.#accepted.get(by) ?? 0
    if (publicKeyFromMemberId(by) !== publicKeyFromMemberId(from) || heard >= PAIRS_MAX)
      return false
    // If two machines use one disk, the one with the new ID has taken over the other one's refresh
    // lock.
    if (
      !state.spenders.includes(by) &&
      publicKeyFromMemberId(state.lock?.holder ?? "") !== publicKeyFromMemberId(by)
    )
      return false
    this.#accepted.set(by, heard + 1)
    const isOut = wasRemoved(state, by) && stateMachine.verifies(result, [by])
    return isOut && this.#opensAndMatches(result.pair) && fitsIntoLog(result)
  }

  /** Returns true if both tokens can be opened and the pair names its refresh token correctly. */
  #opensAndMatches(pair: TokenPair): boolean {
    const { crypto, stateMachine } = this.#options
    const { clusterId } = stateMachine.state
    const lineage = tryOrNull(() =>
      crypto.lineage(clusterId, stateMachine.secrets.refreshToken(pair)),
    )
    return lineage === pair.lineage && tryOrNull(() => stateMachine.tokens.open(pair)) !== null
  }
}

/** An entry that cannot be encoded would stop the member that proposes it. */
function fitsIntoLog(result: ResultEntry): boolean {
  const bytes = tryOrNull(() => encodeEntry(result))
  return bytes !== null && bytes.length <= ENTRY_BYTES_MAX - MARK_BYTES
}

/** Returns true if the new current pair came from a removed device, which knows its tokens. */
export function isPairFromRemovedMember(
  { entry, verdict }: AppliedEntry,
  state: ClusterState,
): boolean {
  return verdict.type === "applied" && entry.type === "result" && wasRemoved(state, entry.pair.by)
}
