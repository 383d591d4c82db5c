/**
 * Translates the names in one run into the model's numbers: refresh tokens by name and lineage,
 * locks by index and proposal, and members by ID. It learns new names during the run.
 */

import { publicKeyFromMemberId } from "../../src/core/refresh/state/member-id.ts"
import type { LogEntry } from "../../src/core/refresh/types.ts"
import { nodeCrypto } from "../../src/io/crypto/node-crypto.ts"
import { CLUSTER } from "../../cluster/simulate/world/world.ts"
import type { Entry, Token } from "./log.ts"

/** The number for a name that isn't known. No step of the model has it either. */
const UNKNOWN = -1

export class Dictionary {
  readonly #members: readonly string[]
  readonly #tokens = new Map<string, Token>()
  /** The name of the token with each lineage. */
  readonly #names = new Map<string, string>()
  /** The token of each committed pair, by `epoch.generation`. */
  readonly #heads = new Map<string, Token>()
  /**
   * The model's number of each committed refresh lock and the token that it uses, by the index of
   * the entry.
   */
  readonly #locks = new Map<number, { readonly lock: number; readonly token: Token }>()
  /** The model's number of each refresh lock, by the ID of its proposal. */
  readonly #asked = new Map<string, number>()

  /** @param members - the IDs, in the order in which the genesis lists them. */
  constructor(members: readonly string[]) {
    // Compare only the keys, because a member that lost its log comes back under a new ID.
    this.#members = members.map(publicKeyFromMemberId)
  }

  /** Called when there is a new token. The model may not know it yet. */
  mint(name: string): void {
    this.#names.set(nodeCrypto.lineage(CLUSTER, name), name)
  }

  knows(name: string): boolean {
    return this.#tokens.has(name)
  }

  learn(name: string, token: Token): void {
    this.mint(name)
    this.#tokens.set(name, token)
  }

  token(name: string): Token {
    return this.#tokens.get(name) ?? UNKNOWN
  }

  nameOf(lineage: string): string {
    return this.#names.get(lineage) ?? ""
  }

  lock(index: number): number {
    return this.#locks.get(index)?.lock ?? UNKNOWN
  }

  /** Called when a member proposes this refresh lock. */
  asks(id: string, lock: number): void {
    this.#asked.set(id, lock)
  }

  /** Called when an entry took effect. */
  commit(index: number, entry: LogEntry, named: Entry): void {
    if (named.type === "lock") this.#locks.set(index, named)
    if (entry.type !== "result" && entry.type !== "login") return
    const { epoch, generation, lineage } = entry.pair
    this.#heads.set(`${epoch}.${generation}`, this.token(this.nameOf(lineage)))
  }

  /** Returns the entry in the model's terms, or null if the model has no such entry. */
  entry(entry: LogEntry, id: string): Entry | null {
    switch (entry.type) {
      case "provider":
      case "hybrid-key":
      case "keys":
      case "level":
      case "admit":
      case "renounce":
      case "inherit":
        return null
      case "lock":
        return {
          type: "lock",
          lock: this.#asked.get(id) ?? 0,
          token: this.#heads.get(`${entry.epoch}.${entry.generation}`) ?? UNKNOWN,
          holder: this.#members.indexOf(publicKeyFromMemberId(entry.holder)),
          replaces: entry.replaces === null ? 0 : this.lock(entry.replaces),
        }
      case "report": {
        const lock = this.lock(entry.lock)
        const token = this.#locks.get(entry.lock)?.token ?? UNKNOWN
        if (entry.report.type === "in-doubt") return { type: "doubt", lock }
        if (entry.report.type === "rejected") return { type: "rejected", lock, token }
        return { type: "unspent", lock }
      }
      case "result":
        return { type: "result", token: this.token(this.nameOf(entry.pair.lineage)) }
      case "login": {
        const { epoch, lineage } = entry.pair
        return { type: "login", token: this.token(this.nameOf(lineage)), epoch: epoch - 1 }
      }
      case "logout":
        return { type: "logout", epoch: entry.epoch }
      case "declare-unused":
        return {
          type: "declare-unused",
          member: this.#members.indexOf(publicKeyFromMemberId(entry.member)),
          token: this.#heads.get(`${entry.epoch}.${entry.generation}`) ?? UNKNOWN,
        }
      case "remove": {
        const member = this.#members.indexOf(publicKeyFromMemberId(entry.member))
        // The model has no founder that never runs.
        return member < 0 ? null : { type: "remove", member }
      }
      default:
        return entry satisfies never
    }
  }
}
