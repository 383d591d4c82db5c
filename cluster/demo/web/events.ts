/**
 * The page's list of events. Logins and refreshes come only from the authorization server, and
 * changes of the cluster only from the model. So the list can't contradict either.
 */

import type {
  ActivityEntry,
  Refresh,
} from "../../../packages/gateway/src/dashboard/page/picture.ts"
import type { CommitEvent } from "../../authorization-server/types.ts"
import type { Model } from "./model.ts"
import type { Line } from "./picture.ts"

const EVENTS_MAX = 200

/** A refresh that the server has counted, and of which not everything is known yet. */
interface OpenRefresh {
  readonly id: number
  /** The SHA-256 of the new access token. */
  readonly hash: string
  readonly beganAtMs: number
  readonly kind: "shared" | "standby"
  /** Null until a member has the token. */
  epoch: number | null
}

export class Events {
  /** The generation of each shared login's newest refresh token, by the server's number for it. */
  readonly #generations = new Map<number, number>()
  readonly #open = new Set<OpenRefresh>()
  #story: readonly ActivityEntry[] = []
  #refreshes: readonly Refresh[] = []
  #count = 0
  #before: Model | null = null
  #electedInTerm: number | null = null
  #hadValidToken = true

  /** Oldest first. */
  get story(): readonly ActivityEntry[] {
    return this.#story
  }

  /** The refreshes of the shared login whose member and duration are known. */
  get refreshes(): readonly Refresh[] {
    return this.#refreshes
  }

  add(what: string, atMs: number, more: Partial<ActivityEntry> = {}): void {
    const nothing = { who: null, number: null, ms: null, ours: false }
    const event = { ...nothing, ...more, what, atMs, id: ++this.#count }
    this.#story = [...this.#story, event].slice(-EVENTS_MAX)
  }

  /** @param token the server's number for the first refresh token of the new shared login. */
  loggedIn(who: string, token: number, atMs: number): void {
    this.#generations.set(token, 1)
    this.add("login", atMs, { who })
  }

  /** The server has issued a token pair, for a request that arrived at `beganAtMs`. */
  issued({ hashes, successor, token }: CommitEvent, beganAtMs: number, atMs: number): void {
    const replaced = this.#generations.get(token)
    const kind = replaced === undefined ? "standby" : "shared"
    const number = replaced === undefined ? null : replaced + 1
    this.#generations.delete(token)
    if (number !== null) this.#generations.set(successor, number)
    this.add(`issued-${kind}`, atMs, { number })
    this.#open.add({ id: this.#count, hash: hashes.access, beganAtMs, kind, epoch: null })
  }

  /** Completes each refresh whose token has reached a member. That moment ends its duration. */
  received({ members, nowMs }: Model, log: readonly Line[]): void {
    for (const open of this.#open) {
      const { beganAtMs, hash, id, kind } = open
      const event = this.#story.find((one) => one.id === id)
      const holders = members.flatMap(({ name, seen }) => {
        const login = seen?.logins?.[kind]
        return login?.hash === hash ? [{ name, ...login }] : []
      })
      const epoch = (open.epoch ??= holders[0]?.epoch ?? null)
      if (event === undefined) this.#open.delete(open)
      if (event === undefined || epoch === null) continue
      const generation = event.number ?? 0
      const isResult = (line: Line): boolean =>
        line.kind === "result" && line.epoch === epoch && line.generation === generation
      // The member may have died before it reported. The log still names it.
      const sender = holders.find(({ isRefreshedHere }) => isRefreshedHere || kind === "standby")
      const who = sender?.name ?? log.find(isResult)?.who ?? null
      const ms = event.ms ?? Math.max(1, Math.round(nowMs - beganAtMs))
      const what = kind === "shared" ? "refreshed" : "local"
      this.#story = this.#story.with(this.#story.indexOf(event), { ...event, what, who, ms })
      if (who === null) continue
      this.#open.delete(open)
      if (kind === "standby") continue
      const refresh = { atMs: nowMs, epoch, generation, ms, who }
      this.#refreshes = [...this.#refreshes, refresh].slice(-EVENTS_MAX)
    }
  }

  /** Adds an event for each difference from the previous model. */
  modelChanged(model: Model): void {
    // The first election was before the page's first model, so its time isn't known.
    if (this.#before === null) this.#electedInTerm = model.raft?.term ?? null
    const before = this.#before ?? { ...model, leader: null }
    this.#before = model
    const add = (what: string, who: string | null = null, number: number | null = null): void =>
      this.add(what, model.nowMs, { who, number })
    const { focus, hasQuorum, hasValidToken, leader, raft, situation } = model
    if (leader === null && before.leader !== null) add("leaderless", before.leader)
    if (hasQuorum !== before.hasQuorum) add(hasQuorum ? "quorum" : "lost-quorum")
    if (focus === null && before.focus !== null) add("down")
    if (leader !== null && leader !== before.leader) {
      const term = raft?.term ?? null
      add(term === this.#electedInTerm ? "leads" : "elected", leader, term)
      this.#electedInTerm = term
    }
    for (const [at, { name, seen }] of model.members.entries()) {
      const isVoter = model.configuration.voters.includes(name)
      if (isVoter !== before.configuration.voters.includes(name))
        add(isVoter ? "promoted" : "demoted", name)
      if (before.members[at]?.seen?.standby === "active" && seen?.standby === "ready")
        add("rejoined", name)
    }
    if (situation === "ended" && before.situation !== "ended") add("revoked")
    if (focus === null || hasValidToken === this.#hadValidToken) return
    this.#hadValidToken = hasValidToken
    add(hasValidToken ? "ready" : "stage")
  }
}
