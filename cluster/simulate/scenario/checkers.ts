/**
 * Checks the invariants of a scenario. Its world may have several clusters: the shared one, and a
 * cluster of one for each standby login. Each has a record of its own, and so keeps all invariants
 * by itself.
 */

import { channel } from "node:diagnostics_channel"

import { StandbyInvariants } from "../availability/invariants.ts"
import type { Invariant } from "../story/invariants.ts"
import type { Rules } from "../story/invariants.ts"
import { StoryRecord } from "../story/record.ts"
import type { Observer } from "../story/tally.ts"
import type { SimulatedMember, WorldWatch } from "../world/watch.ts"
import type { World } from "../world/world.ts"

/** Gets the list of violations of each new scenario. See `test/setup/invariants.ts`. */
const SCENARIOS = channel("quorate:scenario")

export class Checkers {
  /** What the checkers have found, apart from the invariants that were waived at the time. */
  readonly violations: string[] = []
  readonly waived: Set<Invariant | undefined> = new Set()
  readonly shared: StoryRecord
  readonly standby: StandbyInvariants
  readonly #rules: Rules
  readonly #observer: Observer
  readonly #world: () => World
  readonly #alone = new Map<SimulatedMember, StoryRecord>()
  readonly #keys: Uint8Array[] = []
  /** The cluster that has sent each refresh token. */
  readonly #senders = new Map<string | undefined, StoryRecord>()

  constructor(rules: Rules, observer: Observer, world: () => World) {
    const broken = (what: string, invariant?: Invariant): void => {
      if (this.waived.has(invariant)) return
      this.violations.push(invariant === undefined ? what : `invariant ${invariant}: ${what}`)
    }
    this.#rules = rules
    this.#observer = { ...observer, broken }
    this.#world = world
    this.shared = new StoryRecord(rules, this.#observer)
    this.standby = new StandbyInvariants(world, broken)
    SCENARIOS.publish(this.violations)
  }

  #of(member: SimulatedMember): StoryRecord {
    const world = this.#world()
    if (world.replicas.includes(member)) return this.shared
    let record = this.#alone.get(member)
    if (record === undefined) {
      const { coming, network, programs, scheduler, server } = world
      // A standby login never risks a replay, whatever the application has chosen.
      const rules = { ...this.#rules, fallback: "proof", lastResort: "ask" } as const
      record = new StoryRecord(rules, this.#observer)
      const members = [member]
      record.world = { coming, network, programs, scheduler, server, members, replicas: members }
      for (const key of this.#keys) record.madeKey(key)
      this.#alone.set(member, record)
    }
    return record
  }

  readonly watch: Required<WorldWatch> = {
    carries: (sending) => this.#of(sending.member).carries(sending),
    leaves: (sending) => {
      this.#senders.set(sending.refreshToken, this.#of(sending.member))
      this.#of(sending.member).leaves(sending)
      this.standby.requestLeft(sending)
    },
    arrives: (sending) => this.#of(sending.member).arrives(sending),
    judged: (sending, status) => this.#of(sending.member).judged(sending, status),
    ends: (sending, end) => this.#of(sending.member).ends(sending, end),
    recorded: (sending, end) => this.#of(sending.member).recorded(sending, end),
    destroyed: (sending) => this.#of(sending.member).destroyed(sending),
    diedRecording: () => this.shared.diedRecording(),
    revokes: (member, token) => this.#of(member).revokes(member, token),
    revoked: (family, current, replayed) =>
      this.#senders.get(replayed)?.revoked(family, current, replayed),
    message: (from, to, message) => this.#of(from).message(from, to, message),
    bytes: (bytes) => this.shared.bytes(bytes),
    wrote: (member, write) => this.#of(member).wrote(member, write),
    restoring: (member, sign) => this.#of(member).restoring(member, sign),
    restored: (member, sign) => this.#of(member).restored(member, sign),
    started: (member) => this.#of(member).started(member),
    died: (member) => this.#of(member).died(member),
    logged: (member, event, fields) => this.#of(member).logged(member, event, fields),
    madeKey: (key) => {
      this.#keys.push(key)
      for (const record of [this.shared, ...this.#alone.values()]) record.madeKey(key)
    },
  }
}
