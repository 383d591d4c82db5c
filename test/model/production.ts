/**
 * Translates between the model and production: views become cluster states, entries become log
 * entries, and the reverse. Constants stand for what the model leaves out (encrypted tokens,
 * lifetimes, causes). `lastLock`, which production leaves out, isn't compared.
 */

import type { ReplayPolicy } from "../../src/core/oauth/types.ts"
import { apply, initialClusterState } from "../../src/core/refresh/state/apply.ts"
import type {
  ClusterState,
  LogEntry,
  MemberInfo,
  IgnoredEntryReason,
  Report,
  TokenPair,
} from "../../src/core/refresh/types.ts"
import { type Entry, has, type Lineages, type Token, type View } from "./log.ts"
import type { Policy } from "./rules.ts"
import { at } from "./state.ts"

export type Comparable = Omit<View, "lastLock" | "members">

/** What production's rules return: the next view, or the reason why they ignore the entry. */
export type RuleResult = Comparable | IgnoredEntryReason

const BYTES = new Uint8Array([1])
const BOX = { algorithm: "none", key: 1, bytes: BYTES }
const DOUBT = { cause: "model", spent: false, sinceMs: 1, sentAtMs: 1, sends: 1 }
const ENDED = { cause: "model", atMs: 1 }

const nameOf = (member: number): string => `m${member}`
const lineageOf = (token: Token): string => `token ${token}`

const POLICIES: Readonly<Record<Policy, ReplayPolicy>> = {
  strict: { type: "strict" },
  reject: { type: "reject" },
  "grace-same": { type: "grace", windowSeconds: 30, answers: "same" },
  "grace-new": { type: "grace", windowSeconds: 30, answers: "new" },
  confirm: { type: "confirm" },
  // In production `idempotent` has no window. A server with a window is `grace` there.
  idempotent: { type: "grace", windowSeconds: 30, answers: "same" },
  "idempotent-last": { type: "idempotent" },
  "idempotent-specified": { type: "idempotent" },
  "idempotent-forever": { type: "idempotent" },
  "multi-use": { type: "multi-use" },
}

/** Returns the fields that both have, always in the same order. */
export function comparable(view: Comparable): Comparable {
  const { head, lock, holder, tookOver, doubt, dead, refused } = view
  const { epoch, family, removed, spenders, suspects } = view
  return {
    head,
    lock,
    holder,
    tookOver,
    doubt,
    dead,
    refused,
    epoch,
    family,
    removed,
    spenders,
    suspects,
  }
}

export class Production {
  readonly #members: readonly MemberInfo[]
  readonly #policy: ReplayPolicy
  readonly #lineages: Lineages

  constructor(members: number, policy: Policy, lineages: Lineages) {
    this.#members = Array.from({ length: members }, (_, member) => ({
      id: nameOf(member),
      name: nameOf(member),
      capability: "full",
      encryptionKey: BYTES,
    }))
    this.#policy = POLICIES[policy]
    this.#lineages = lineages
  }

  /**
   * Applies the entry to the view with production's rules. `epoch` is that of the token in the
   * entry, if it names one.
   */
  fold(view: View, entry: Entry, epoch: number): RuleResult {
    const index = entry.type === "lock" ? entry.lock : 1_000
    const { state, verdict } = apply(this.#state(view), this.#entry(view, entry, epoch), {
      index,
      signed: true,
    })
    return verdict.type === "ignored" ? verdict.refusal : this.#view(state)
  }

  #state(view: View): ClusterState {
    const { head, epoch } = view
    const generation = at(this.#lineages.generation, head)
    const outside = (bits: number): string[] =>
      this.#members.filter((_, member) => has(bits, member)).map(({ id }) => id)
    return {
      ...initialClusterState("model", []),
      members: this.#members.filter((_, member) => !has(view.removed, member)),
      removed: outside(view.removed),
      provider: {
        secretBox: null,
        settings: {
          issuer: "https://as.example",
          tokenEndpoint: null,
          clientId: "model",
          clientAuthentication: "none",
          scope: null,
          replayPolicy: this.#policy,
        },
      },
      epoch,
      pair: head === 0 ? null : this.#pair(head, epoch, nameOf(0)),
      lock:
        view.lock === 0
          ? null
          : {
              number: view.lock,
              proposal: "",
              epoch,
              generation,
              holder: nameOf(view.holder),
              replaces: view.tookOver ? view.lock - 1 : null,
              doubt: view.doubt ? DOUBT : null,
            },
      dead: view.dead ? { ...ENDED, epoch, generation } : null,
      refused: view.refused ? { ...ENDED, suspects: outside(view.suspects) } : null,
      spenders: outside(view.spenders),
    }
  }

  #pair(token: Token, epoch: number, by: string): TokenPair {
    const parent = at(this.#lineages.parent, token)
    const pair = {
      epoch,
      generation: at(this.#lineages.generation, token),
      lineage: lineageOf(token),
      parent: parent === 0 ? null : lineageOf(parent),
      accessBox: BOX,
      refreshBox: BOX,
      issuedAtMs: 0,
      lifetimeMs: 3_600_000,
      refreshLifetimeMs: null,
      scope: null,
      subject: null,
      resent: false,
      by,
    }
    return pair
  }

  #entry(view: View, entry: Entry, epoch: number): LogEntry {
    const someone = this.#members.find((_, member) => !has(view.removed, member))?.id ?? ""
    const report = (lock: number, told: Report): LogEntry => {
      // Only holders report. If the report is about a refresh lock that isn't open, it doesn't
      // matter who held it.
      return { type: "report", lock, holder: nameOf(Math.max(view.holder, 0)), report: told }
    }
    switch (entry.type) {
      case "lock": {
        const generation = at(this.#lineages.generation, entry.token)
        const replaces = entry.replaces === 0 ? null : entry.replaces
        return {
          type: "lock",
          epoch,
          generation,
          holder: nameOf(entry.holder),
          replaces,
          atMs: 0,
          waitedMs: null,
          consent: entry.consent === true,
        }
      }
      case "unspent":
        return report(entry.lock, { type: "unspent", cause: "model" })
      case "doubt":
        return report(entry.lock, { type: "in-doubt", ...DOUBT, atMs: 1 })
      case "rejected":
        return report(entry.lock, { type: "rejected", ...ENDED })
      case "result": {
        // The member that received the pair may have been removed since. So name the first member,
        // which some views have.
        const pair = this.#pair(entry.token, epoch, nameOf(0))
        return { type: "result", pair, lock: null, signature: BYTES }
      }
      case "declare-unused": {
        const generation = at(this.#lineages.generation, entry.token)
        return { type: "declare-unused", member: nameOf(entry.member), epoch, generation }
      }
      case "remove":
        return { type: "remove", member: nameOf(entry.member), holderIsGone: true }
      case "login":
        return { type: "login", pair: this.#pair(entry.token, entry.epoch + 1, someone) }
      case "logout":
        return { type: "logout", epoch: entry.epoch }
      default:
        return entry satisfies never
    }
  }

  #view(state: ClusterState): Comparable {
    const { pair, lock } = state
    const bits = (ids: readonly string[]): number =>
      this.#members.reduce(
        (sum, { id }, member) => (ids.includes(id) ? sum | (1 << member) : sum),
        0,
      )
    const head = pair === null ? 0 : Number(pair.lineage.slice("token ".length))
    return {
      head,
      lock: lock?.number ?? 0,
      holder: lock === null ? -1 : this.#members.findIndex(({ id }) => id === lock.holder),
      tookOver: (lock?.replaces ?? null) !== null,
      doubt: (lock?.doubt ?? null) !== null,
      dead: state.dead !== null,
      refused: state.refused !== null,
      epoch: state.epoch,
      family: head === 0 ? 0 : at(this.#lineages.family, head),
      removed: bits(state.removed),
      spenders: bits(state.spenders),
      suspects: bits(state.refused?.suspects ?? []),
    }
  }
}
