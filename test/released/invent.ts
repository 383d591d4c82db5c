/**
 * Makes logs that no member would write, but that every member must read in the same way. Most
 * fields of an entry fit the state before it, so that the rule for its unusual field is reached.
 */

import { randomIntBelow, type Random } from "../../src/core/base/random.ts"
import type { AppEntry } from "../../src/core/raft/types.ts"
import { newestPosition } from "../../src/core/refresh/state/audit-log.ts"
import { publicKeyFromMemberId } from "../../src/core/refresh/state/member-id.ts"
import { firstIdOf } from "../../src/core/refresh/state/members.ts"
import type {
  ClusterState,
  KeySet,
  LogEntry,
  MemberId,
  MemberInfo,
  Report,
  ResultEntry,
  TokenPair,
} from "../../src/core/refresh/types.ts"
import { identityFrom } from "../../src/io/crypto/identity.ts"
import { signEntry, signResult } from "../../src/member/state/signed-entries.ts"
import type { Identity } from "../../src/core/ports/crypto.ts"
import { seededCrypto, simulatedIdentity } from "../../cluster/simulate/world/crypto.ts"
import { decodeState } from "../../src/io/wire/entries.ts"
import type { SendCount } from "../../src/core/refresh/send-count.ts"
import { startOf, statesOf, type Story } from "./program.ts"

const CLUSTER = "c1".repeat(16)
const KEYS = ["ka", "kb", "kc", "kd", "ke"]
const crypto = seededCrypto(() => 0, false)
const anyone = identityFrom(new Uint8Array(64).fill(1))
const box = { algorithm: "SIMULATED", key: 1, bytes: new Uint8Array(8) }

const signer = (id: MemberId): Identity =>
  simulatedIdentity({ ...anyone, memberKey: publicKeyFromMemberId(id) })

class Author {
  readonly #random: Random
  #state: ClusterState

  constructor(random: Random, state: ClusterState) {
    this.#random = random
    this.#state = state
  }

  entry(state: ClusterState, index: number): AppEntry {
    this.#state = state
    const entry = this.#invent()
    const by = this.#mostly(authorOf(entry) ?? this.#member(), this.#member())
    const mark = { by, atMs: index, after: newestPosition(state.auditLog) }
    const data = signEntry(entry, mark, CLUSTER, { crypto, identity: signer(by) })
    return { type: "app", index, term: 1, id: `p.${index}`, data }
  }

  #one<T>(...from: readonly T[]): T {
    return from[randomIntBelow(this.#random, from.length)]!
  }

  /** Returns the first value in nine of ten cases. */
  #mostly<T>(usual: T, ...odd: readonly T[]): T {
    return randomIntBelow(this.#random, 10) > 0 ? usual : this.#one(...odd)
  }

  #member(): MemberId {
    const { members, removed } = this.#state
    return this.#mostly(this.#one(...members.map(({ id }) => id)), ...removed, "stranger.1")
  }

  #about(): { readonly epoch: number; readonly generation: number } {
    const { epoch, pair } = this.#state
    const generation = pair?.generation ?? 0
    return {
      epoch: this.#mostly(epoch, epoch + 1, Math.max(0, epoch - 1)),
      generation: this.#mostly(generation, generation + 1, 0),
    }
  }

  #pair(isLogin: boolean): TokenPair {
    const { epoch, pair } = this.#state
    const next = isLogin ? epoch + 1 : epoch
    const generation = isLogin ? 1 : (pair?.generation ?? 0) + 1
    return {
      epoch: this.#mostly(next, epoch, epoch + 2),
      generation: this.#mostly(generation, generation + 1, 1),
      lineage: `l${randomIntBelow(this.#random, 1_000)}`,
      parent: this.#mostly(isLogin ? null : (pair?.lineage ?? null), "another", null),
      accessBox: box,
      refreshBox: box,
      issuedAtMs: randomIntBelow(this.#random, 1_000),
      lifetimeMs: 3_600_000,
      refreshLifetimeMs: null,
      scope: null,
      subject: this.#mostly(pair?.subject ?? null, "ada", "bob"),
      resent: randomIntBelow(this.#random, 5) === 0,
      by: this.#member(),
    }
  }

  #result(): ResultEntry {
    const pair = this.#pair(false)
    const lock = this.#mostly(this.#state.lock?.number ?? null, 1, null)
    return signResult(pair, lock, CLUSTER, signer(this.#mostly(pair.by, this.#member())))
  }

  #report(): Report {
    const atMs = randomIntBelow(this.#random, 1_000)
    const cause = this.#one(
      "http_503",
      "ECONNRESET",
      // These have packed details, which today's program unpacks. No release writes the last one.
      "later_3c_http_429",
      "later_5_paused_2_place_cafe1offic_ip_restricted",
      "later_03_refused_1_early_x_other",
    )
    return this.#one<Report>(
      { type: "unspent", cause },
      { type: "retry-later", cause, notBeforeMs: 5, delayMs: 5 },
      {
        type: "in-doubt",
        cause,
        spent: atMs > 500,
        atMs,
        sentAtMs: null,
        sends: this.#one<SendCount>(0, 1, "unknown", 2),
      },
      { type: "rejected", cause: "invalid_grant", atMs },
      { type: "misconfigured", cause: "invalid_client", atMs },
    )
  }

  #keys(): KeySet {
    const { keys, members } = this.#state
    const number = (keys.at(-1)?.number ?? 0) + 1
    const wraps = members.map(({ capability, id }) => ({
      member: id,
      access: capability === "witness" ? null : new Uint8Array(4),
      refresh: this.#mostly(capability === "full" ? new Uint8Array(4) : null, null),
    }))
    return {
      number: this.#mostly(number, number - 1, number + 1),
      wraps: wraps.slice(this.#mostly(0, 1)),
    }
  }

  #newcomer(): LogEntry {
    const { keys, members, removed } = this.#state
    const known = this.#one(...members)
    const isBack = randomIntBelow(this.#random, 3) === 0
    const key = isBack ? publicKeyFromMemberId(known.id) : this.#one(...KEYS)
    const times = [...members.map(({ id }) => id), ...removed].filter(
      (id) => publicKeyFromMemberId(id) === key,
    )
    const member: MemberInfo = {
      id: `${key}.${times.length + this.#mostly(1, 0)}`,
      name: key,
      capability: this.#mostly(isBack ? known.capability : "full", "owner-only", "witness"),
      encryptionKey: new Uint8Array(32),
    }
    const newest = keys.at(-1)?.number ?? 1
    return {
      type: "admit",
      member,
      wraps: [{ key: this.#mostly(newest, newest + 1), access: new Uint8Array(4), refresh: null }],
      replaces: this.#mostly(isBack ? known.id : null, known.id, null),
      atMs: randomIntBelow(this.#random, 1_000),
    }
  }

  #provider(): LogEntry {
    const type = this.#one("strict", "reject", "multi-use", "confirm", "idempotent")
    const settings = {
      issuer: this.#mostly("https://issuer.example", "https://other.example"),
      tokenEndpoint: null,
      clientId: "client",
      clientAuthentication: "none",
      scope: this.#one(null, "openid"),
      replayPolicy: { type },
    } as const
    return { type: "provider", settings, secretBox: null }
  }

  #invent(): LogEntry {
    const { lock, refused } = this.#state
    const random = this.#random
    switch (randomIntBelow(random, 16)) {
      case 0:
        return this.#provider()
      case 1:
        return { type: "keys", keys: this.#keys() }
      case 2:
        return { type: "login", pair: this.#pair(true) }
      case 3:
        return this.#mostly<LogEntry>(this.#newcomer(), {
          type: "logout",
          epoch: this.#state.epoch,
        })
      case 4: {
        const keys = this.#mostly(this.#keys(), undefined)
        const holderIsGone = this.#one(true, false)
        return { type: "remove", member: this.#member(), holderIsGone, ...(keys && { keys }) }
      }
      case 5:
        return { type: "renounce", member: this.#member() }
      case 6:
      case 7:
        return {
          type: "declare-unused",
          member: this.#one(...(refused?.suspects ?? []), "x.1"),
          ...this.#about(),
        }
      case 8:
        return {
          type: "inherit",
          result: this.#result(),
          holder: this.#mostly(null, this.#member()),
          atMs: 5,
        }
      case 9:
      case 10:
        return this.#result()
      case 11:
      case 12:
      case 13:
        return {
          type: "report",
          lock: this.#mostly(lock?.number ?? 1, 1),
          holder: this.#mostly(lock?.holder ?? this.#member(), this.#member()),
          report: this.#report(),
        }
      default:
        return {
          type: "lock",
          ...this.#about(),
          holder: this.#member(),
          replaces: this.#mostly(lock?.number ?? null, null, 1),
          atMs: randomIntBelow(random, 1_000),
          waitedMs: this.#mostly(this.#state.retry?.notBeforeMs ?? null, null, 5),
          consent: randomIntBelow(random, 5) === 0,
        }
    }
  }
}

/** Returns who must sign the entry. Null if any member may. */
function authorOf(entry: LogEntry): MemberId | null {
  switch (entry.type) {
    case "lock":
    case "report":
      return entry.holder
    case "hybrid-key":
    case "renounce":
    case "declare-unused":
      return entry.member
    case "login":
    case "result":
      return entry.pair.by
    case "inherit":
      return entry.result.pair.by
    case "admit":
    case "keys":
    case "level":
    case "logout":
    case "provider":
    case "remove":
      return null
    default:
      return entry satisfies never
  }
}

/** Returns the state of a new cluster of three members, one of which is a witness. */
export function foundedStart(): Uint8Array {
  const founders = KEYS.slice(0, 3).map((key, at) => ({
    id: firstIdOf(key),
    name: key,
    capability: at === 2 ? ("witness" as const) : ("full" as const),
    encryptionKey: new Uint8Array(32),
  }))
  return startOf(CLUSTER, founders)
}

/** Adds `length` entries to a state. The first one has this index. */
export function invented(random: Random, start: Uint8Array, index: number, length: number): Story {
  const story = { clusterId: CLUSTER, isReal: false, start }
  const author = new Author(random, decodeState(start))
  const entries: AppEntry[] = []
  let state = start
  for (let at = index; at < index + length; at += 1) {
    const entry = author.entry(decodeState(state), at)
    entries.push(entry)
    state = statesOf({ ...story, start: state, entries: [entry] })[0]!
  }
  return { ...story, entries }
}
