/**
 * Checks a world with several clusters: the shared one, and a cluster of one for each standby
 * login. Each has a record of its own, and so keeps all invariants by itself.
 */

import type { SimulatedMember, WorldWatch } from "../world/watch.ts"
import type { World } from "../world/world.ts"
import type { Rules } from "./invariants.ts"
import { StoryRecord } from "./record.ts"
import type { Observer } from "./tally.ts"

export class Clusters {
  readonly shared: StoryRecord
  readonly #rules: Rules
  readonly #observer: Observer
  readonly #world: () => World
  readonly #alone = new Map<SimulatedMember, StoryRecord>()
  readonly #keys: Uint8Array[] = []
  /** The cluster that has sent each refresh token. */
  readonly #senders = new Map<string | undefined, StoryRecord>()

  constructor(rules: Rules, observer: Observer, world: () => World) {
    this.#rules = rules
    const note = (line: string): void =>
      observer.note(`${(world().scheduler.nowMs / 1_000).toFixed(3)} ${line}`)
    this.#observer = { ...observer, note }
    this.#world = world
    this.shared = new StoryRecord(rules, this.#observer)
  }

  get violations(): readonly string[] {
    return this.#all.flatMap(({ violations }) => violations)
  }

  get #all(): readonly StoryRecord[] {
    return [this.shared, ...this.#alone.values()]
  }

  #of(member: SimulatedMember): StoryRecord {
    const world = (this.shared.world ??= this.#world())
    if (world.members.includes(member)) return this.shared
    let record = this.#alone.get(member)
    if (record === undefined) {
      const { coming, network, programs, scheduler, server } = world
      record = new StoryRecord(this.#rules, this.#observer)
      const members = [member]
      record.world = { coming, network, programs, scheduler, server, members, replicas: members }
      for (const key of this.#keys) record.madeKey(key)
      this.#alone.set(member, record)
    }
    return record
  }

  readonly watch: WorldWatch = {
    carries: (sending) => this.#of(sending.member).carries(sending),
    leaves: (sending) => {
      this.#senders.set(sending.refreshToken, this.#of(sending.member))
      this.#of(sending.member).leaves(sending)
    },
    judged: (sending, status) => this.#of(sending.member).judged(sending, status),
    ends: (sending, end) => this.#of(sending.member).ends(sending, end),
    recorded: (sending, end) => this.#of(sending.member).recorded(sending, end),
    revokes: (member, token) => this.#of(member).revokes(member, token),
    revoked: (family, current, replayed) =>
      this.#senders.get(replayed)?.revoked(family, current, replayed),
    message: (from, to, message) => this.#of(from).message(from, to, message),
    bytes: (bytes) => this.shared.bytes(bytes),
    wrote: (member, write) => this.#of(member).wrote(member, write),
    started: (member) => this.#of(member).started(member),
    died: (member) => this.#of(member).died(member),
    logged: (member, event, fields) => this.#of(member).logged(member, event, fields),
    madeKey: (key) => {
      this.#keys.push(key)
      for (const record of this.#all) record.madeKey(key)
    },
  }
}
