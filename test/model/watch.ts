/**
 * Records what a simulated run does, as events for the model. It listens to the world. For what the
 * world doesn't report, it reads the disks and what each replica applies. Production has no
 * interface for the latter, so the class is patched once. Replicas that no listener has started are
 * ignored.
 *
 * A run is recorded until it does something that the model has no step for. `ends` names that.
 */

import type { AppEntry, Write } from "../../src/core/raft/types.ts"
import { isBarrier } from "../../src/core/refresh/barrier.ts"
import { OwnLock } from "../../src/core/refresh/planner/own-lock.ts"
import { NO_LOCK, type LogEntry } from "../../src/core/refresh/types.ts"
import { type AppliedEntry, StateMachine } from "../../src/member/state/state-machine.ts"
import type { WireMessage } from "../../src/core/ports/transport.ts"
import type { Plan } from "../../cluster/simulate/story/plan.ts"
import {
  IGNORE_ALL,
  type Sending,
  type SendingEnd,
  type SimulatedMember,
  type WorldWatch,
} from "../../cluster/simulate/world/watch.ts"
import type { World } from "../../cluster/simulate/world/world.ts"
import { decodeEntryWithoutSignature } from "../../src/io/wire/signed.ts"
import type { Reply, TraceEvent } from "./events.ts"

type ApplyListener = (raw: AppEntry, applied: AppliedEntry) => void

const applyListeners = new WeakMap<StateMachine, ApplyListener>()
/**
 * Replicas that were just made, while their coordinator is still being built. It isn't known yet to
 * which member they belong.
 */
const newReplicas: StateMachine[] = []

const apply = Reflect.get(StateMachine.prototype, "apply") as (
  this: StateMachine,
  raw: AppEntry,
) => AppliedEntry | null
const restore = Reflect.get(StateMachine.prototype, "restore") as (
  this: StateMachine,
  data: Uint8Array,
) => void
StateMachine.prototype.restore = function (data): void {
  if (!applyListeners.has(this)) newReplicas.push(this)
  restore.call(this, data)
}
StateMachine.prototype.apply = function (raw): AppliedEntry | null {
  const applied = apply.call(this, raw)
  if (applied !== null) applyListeners.get(this)?.(raw, applied)
  return applied
}

/**
 * Called when the user allows a member to send the token of its own refresh lock once more. No
 * entry and no row shows this.
 */
let consented: () => void = () => {}
const allow = Reflect.get(OwnLock.prototype, "allow") as (this: OwnLock) => boolean
OwnLock.prototype.allow = function (): boolean {
  consented()
  return allow.call(this)
}

interface RefreshWorkerRequest {
  /** The number of the order. It doesn't count if the lock was taken. */
  readonly order: number
  open: boolean
  left: boolean
  /** True if a row claims the attempt although no byte was sent, because the disk failed. */
  claimed: boolean
  recorded: boolean
  /** True if the application continued before the record was written. */
  acted: boolean
  ended: boolean
}

export class Recorder {
  readonly events: TraceEvent[] = []
  /** Why the rest of the run isn't recorded. Null if it is. */
  ends: string | null = null
  readonly #plan: Plan
  readonly #world: () => World
  readonly #seen = new Set<string>()
  readonly #trips = new Map<Sending, RefreshWorkerRequest>()
  /** The newest request of each member. */
  readonly #newest = new Map<number, Sending>()
  /** The newest request with each token. */
  readonly #sent = new Map<string, Sending>()
  /** The newest token of each family. */
  readonly #current = new Map<number, string>()
  readonly #voided = new Set<string>()
  /** Requests whose responses were recorded. */
  readonly #answered = new Set<Sending>()
  readonly #dying = new Set<number>()
  /** The replica of each member's current process. */
  readonly #replicas = new Map<number, StateMachine>()
  /** The index of the newest entry that each member applied. */
  readonly #last = new Map<number, number>()

  constructor(plan: Plan, world: () => World) {
    this.#plan = plan
    consented = () => this.#stop("the user's consent")
    this.#world = world
  }

  get watch(): WorldWatch {
    return {
      ...IGNORE_ALL,
      carries: (sending) => this.#carries(sending),
      leaves: (sending) => this.#leaves(sending),
      judged: (sending, status, isKept) => this.#judged(sending, status, isKept),
      ends: (sending, end) => this.#ended(sending, end),
      recorded: (sending) => this.#recorded(sending),
      message: (from, _, message) => this.#message(from, message),
      wrote: (member, write) => this.#wrote(member, write),
      started: (member) => this.#started(member),
      died: (member) => this.#died(member),
    }
  }

  /** Returns the events, without the orders that found the lock taken. */
  finish(): readonly TraceEvent[] {
    const orders = new Set(
      [...this.#trips.values()].flatMap(({ order, ended }) => (ended ? [order] : [])),
    )
    return this.events.filter(({ type }, at) => type !== "ordered" || orders.has(at))
  }

  #tell(event: TraceEvent): void {
    if (this.ends === null) this.events.push(event)
  }

  #stop(why: string): void {
    this.ends ??= why
  }

  #started(member: SimulatedMember): void {
    const { at } = member
    this.#dead(member)
    const persisted = member.disk.content.persisted
    if (persisted === null) return
    const { snapshot, entries } = persisted
    const last = entries.at(-1)?.index ?? snapshot.index
    if (last < (this.#last.get(at) ?? 0)) this.#stop("a disk went back")
    const sending = this.#newest.get(at)
    if (sending !== undefined && this.#answered.delete(sending)) {
      if (this.#rowOf(sending) === "sending")
        this.#tell({ type: "forgotten", member: at, row: "answered" })
      else this.#answered.add(sending)
    }
    const unsent = sending !== undefined && this.#trips.get(sending)?.claimed === true
    if (unsent && this.#rowOf(sending) === "none")
      this.#tell({ type: "forgotten", member: at, row: "claimed" })
    this.#tell({ type: "started", member: at, snapshotIndex: snapshot.index })
    const own = newReplicas.splice(0).at(-1)
    if (own === undefined) return
    this.#replicas.set(at, own)
    applyListeners.set(own, (raw, applied) => {
      // Ignore what a process does at the moment of its death.
      if (this.#replicas.get(at) !== own) return
      this.#last.set(at, raw.index)
      this.#flush(at)
      if (isBarrier(applied.entry)) return
      this.#tell({ type: "applied", member: at, index: raw.index, id: raw.id, ...applied })
    })
  }

  /**
   * A process that dies during an event still finishes the event, and is dead when the next one
   * begins.
   */
  #died(member: SimulatedMember): void {
    const { scheduler } = this.#world()
    // The leader died while it wrote a proposal, and the proposal was written.
    for (const entry of member.disk.content.persisted?.entries ?? []) {
      if (entry.type === "app") this.#proposed(member, entry.id, entry.data)
    }
    this.#dying.add(member.at)
    scheduler.schedule(scheduler.nowMs, () => this.#dead(member))
  }

  #dead(member: SimulatedMember): void {
    if (!this.#dying.delete(member.at)) return
    this.#replicas.delete(member.at)
    this.#flush(member.at)
    this.#voids(member)
    this.#tell({ type: "crashed", member: member.at })
  }

  #message(from: SimulatedMember, message: WireMessage): void {
    if (message.type === "show") this.#stop("a pair was shown")
    if (message.type !== "raft" || message.message.type !== "forward") return
    this.#proposed(from, message.message.id, message.message.data)
  }

  #wrote(member: SimulatedMember, write: Write): void {
    for (const entry of write.append ?? []) {
      if (entry.type === "app") this.#proposed(member, entry.id, entry.data)
    }
    const index = write.snapshot?.value.index
    if (index !== undefined) this.#tell({ type: "snapshot", member: member.at, index })
  }

  #proposed(member: SimulatedMember, id: string, data: Uint8Array): void {
    if (this.#seen.has(id)) return
    this.#seen.add(id)
    const entry = decodeEntryWithoutSignature(data)
    // A barrier has the form of a logout, but changes nothing.
    if (isBarrier(entry)) return
    if (entry.type === "lock" && entry.consent) this.#stop("the user's consent")
    if (entry.type === "result" && entry.lock === null)
      this.#stop("existing tokens are encrypted again")
    const who = this.#proposerOf(entry) ?? member
    this.#flush(who.at)
    if (entry.type === "report") this.#voids(who)
    if (entry.type === "login") this.#mints()
    if (entry.type === "admit") this.#stop("somebody joins")
    if (entry.type === "logout") this.#stop("a logout, which revokes at the server")
    this.#tell({ type: "proposed", member: who.at, id, entry })
  }

  /** Most entries name the member that proposed them. The leader's event may come first. */
  #proposerOf(entry: LogEntry): SimulatedMember | undefined {
    const id =
      entry.type === "lock" || entry.type === "report"
        ? entry.holder
        : entry.type === "result" || entry.type === "login"
          ? entry.pair.by
          : entry.type === "declare-unused"
            ? entry.member
            : null
    return this.#world().members.find((member) => member.id === id)
  }

  /**
   * Finds rows that fence off an attempt. The world doesn't report when they are written, and no
   * part acts on them earlier.
   */
  #voids(member: SimulatedMember): void {
    const { snapshot } = member.disk.content.persisted ?? {}
    const known = Math.max(this.#last.get(member.at) ?? 0, snapshot?.index ?? 0)
    for (const { key, record } of member.disk.content.attempts.values()) {
      const name = `${member.at} ${key.lock}/${key.attempt}`
      if (record.type !== "void" || this.#voided.has(name)) continue
      // The attempt was ordered while its refresh lock was being written, and was then given up. It
      // has no effect until the member knows that it got the refresh lock.
      if (key.lock > known) continue
      this.#voided.add(name)
      this.#tell({ type: "row", member: member.at, key: { ...key }, row: "voided" })
    }
  }

  /** Finds new logins, which the world doesn't report. */
  #mints(): void {
    const { server } = this.#world()
    for (let family = 1; server.currentOf(family) !== ""; family += 1) {
      const token = server.currentOf(family)
      if (this.#current.has(family)) continue
      this.#current.set(family, token)
      this.#tell({ type: "minted", token })
    }
  }

  // -- requests ---------------------------------------------------------------------------------

  #carries(sending: Sending): void {
    const { member, key, refreshToken: token } = sending
    const newest = this.#newest.get(member.at)
    if (newest !== undefined && this.#trips.get(newest)?.open === true)
      this.#stop("a second request beside the first")
    this.#flush(member.at)
    this.#voids(member)
    if (key.lock === NO_LOCK) this.#stop("spent alone")
    const order = this.events.length
    this.#trips.set(sending, {
      order,
      open: true,
      left: false,
      claimed: false,
      recorded: false,
      acted: false,
      ended: false,
    })
    this.#newest.set(member.at, sending)
    this.#tell({ type: "ordered", member: member.at, key: { ...key }, token })
  }

  #leaves(sending: Sending): void {
    const trip = this.#trips.get(sending)
    if (trip === undefined) return
    trip.left = true
    trip.ended = true
    const { member, key, refreshToken: token } = sending
    this.#tell({ type: "row", member: member.at, key: { ...key }, row: "claimed" })
    const { scheduler } = this.#world()
    this.#sent.set(token, sending)
    scheduler.schedule(scheduler.nowMs + this.#plan.lateMs + 1, () => {
      if (this.#sent.get(token) === sending) this.#tell({ type: "gone", token })
    })
  }

  #judged(sending: Sending, status: number, isKept: boolean): void {
    const { member, refreshToken: token } = sending
    const heard = this.#trips.get(sending)?.open ?? false
    this.#tell({
      type: "arrived",
      member: member.at,
      token,
      heard,
      reply: isKept ? { type: "later" } : this.#reply(token, status),
    })
  }

  #reply(token: string, status: number): Reply {
    if (status === 429 || status === 503) return { type: "later" }
    const { server } = this.#world()
    this.#mints()
    const family = server.familyOf(token) ?? 0
    const current = server.currentOf(family)
    if (this.#current.get(family) !== current) {
      this.#current.set(family, current)
      return { type: "issued", token: current, clean: status === 200 }
    }
    const { policy } = this.#plan
    const renews = policy.type === "grace" && policy.answers === "new"
    // The server granted the request without a new token. The model can't express that, because it
    // names each generation by its token.
    if (status >= 500 || (status === 200 && (renews || server.isCurrent(token))))
      this.#stop("a token was kept")
    if (status === 200) return { type: "again" }
    return { type: "refused", revoked: server.isRevoked(family) }
  }

  #ended(sending: Sending, end: SendingEnd): void {
    const trip = this.#trips.get(sending)
    if (trip === undefined) return
    const { member, key } = sending
    trip.open = false
    trip.ended = true
    trip.claimed = !trip.left && this.#rowOf(sending) === "sending"
    if (trip.claimed)
      this.#tell({ type: "row", member: member.at, key: { ...key }, row: "claimed" })
    const how = { unsent: "unsent", answered: "replied", "no-answer": "silent" } as const
    this.#tell({ type: "ended", member: member.at, end: how[end.type] })
    trip.recorded = end.type !== "answered"
    if (end.type !== "answered" || end.refreshToken !== null) return
    const arrival = this.events.findLastIndex(
      (event) => event.type === "arrived" && event.member === member.at,
    )
    const told = this.events[arrival]
    if (told?.type === "arrived" && told.reply.type === "issued")
      this.events[arrival] = { ...told, reply: { ...told.reply, clean: false } }
  }

  #recorded(sending: Sending): void {
    const trip = this.#trips.get(sending)
    if (trip === undefined || (trip.recorded && !trip.acted)) return
    const row = trip.acted ? "late" : "answered"
    trip.recorded = true
    trip.acted = false
    this.#answered.add(sending)
    this.#tell({ type: "row", member: sending.member.at, key: { ...sending.key }, row })
  }

  /** Adds a response that couldn't be recorded, or whose refresh worker ended right after it. */
  #flush(member: number): void {
    const sending = this.#newest.get(member)
    const trip = sending === undefined ? undefined : this.#trips.get(sending)
    if (sending === undefined || trip === undefined || trip.open || trip.recorded) return
    trip.recorded = true
    const row = this.#rowOf(sending) === "answered" ? "unheard" : "unrecorded"
    if (row === "unheard") this.#answered.add(sending)
    else trip.acted = true
    this.#tell({ type: "row", member, key: { ...sending.key }, row })
  }

  #rowOf({ member, key }: Sending): string {
    const rows = [...member.disk.content.attempts.values()]
    const mine = rows.find((row) => row.key.lock === key.lock && row.key.attempt === key.attempt)
    return mine?.record.type ?? "none"
  }
}
