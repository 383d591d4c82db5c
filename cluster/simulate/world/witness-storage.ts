/**
 * The simulated storage of a storage witness. Each write is decrypted and copied to the disk of a
 * profile that never starts, so that the checks of Raft see the witness like any other member.
 */

import { isDeepStrictEqual } from "node:util"

import type { Clock } from "../../../src/core/ports/clock.ts"
import type { Transport } from "../../../src/core/ports/transport.ts"
import {
  type ObjectVersion,
  StorageError,
  type WitnessStorage,
} from "../../../src/core/ports/witness-storage.ts"
import { lastIndexOf } from "../../../src/core/raft/durability.ts"
import type { PersistedState, Write } from "../../../src/core/raft/types.ts"
import { isStorageWitness } from "../../../src/core/refresh/state/member-id.ts"
import type { MemberId } from "../../../src/core/refresh/types.ts"
import { encodeAdmission } from "../../../src/io/wire/admission.ts"
import type { WitnessImage } from "../../../src/io/wire/witness-object.ts"
import type { ClusterCoordinatorOptions } from "../../../src/member/coordinator.ts"
import { SavedStorage } from "../../../src/member/storage-witness/new-url.ts"
import { writeNote } from "../../../src/member/storage-witness/note.ts"
import { openObject, type WitnessObject } from "../../../src/member/storage-witness/object.ts"
import {
  type DeviceStorage,
  withStorageWitness,
} from "../../../src/member/storage-witness/storage-witness.ts"
import { TODAY } from "./member-release.ts"
import { termOf } from "./persisted.ts"
import type { SimulatedMember } from "./watch.ts"
import type { ProfileWorld } from "./member.ts"

/** `late`: the call fails, and takes effect {@link LATE_MS} after its start. */
export type StorageFault = "request lost" | "response lost" | "late"

export interface StoredObject extends ObjectVersion {
  readonly image: WitnessObject
}

type Place = "elsewhere" | "object"

export const LATE_MS = 20_000
/** A member may give up on calls that take longer. */
const PROMPT_MS = 4_000

export class SimulatedStorage {
  readonly counts = { reads: 0, writes: 0, conflicts: 0, witnesses: 0, bytesMax: 0 }
  /** Set it to delete the object, or to restore an earlier one. */
  object: StoredObject | null = null
  /** How long a call takes, in ms. It takes effect halfway. */
  callMs = 1_000
  /** If set, a write takes this long instead. */
  writeMs: number | null = null
  /** If true, each write is reported as a conflict, as behind a cache that serves old reads. */
  losesSwaps = false
  /** Called for each call to the storage. */
  fault: () => StorageFault | null = () => null
  /** The requests of these members are lost. */
  readonly unreachableFrom: Set<SimulatedMember> = new Set()
  /** Called for each call to the storage. An error is its response, and the call has no effect. */
  refusal: (call: "read" | "write") => StorageError | null = () => null
  /** Decides at each start of a member whether it has the URL. */
  isConfigured: (member: SimulatedMember) => boolean = () => true
  /** Decides at each start of a member whether its user has just opted in to a vote for it. */
  wantsVote: (member: SimulatedMember) => boolean = () => false
  /** These members have the URL of another storage, with the object `elsewhere`. */
  readonly haveOtherUrl: Set<SimulatedMember> = new Set()
  /** The applications of these members name that other storage, but the profiles have this URL. */
  readonly getOtherUrl: Set<SimulatedMember> = new Set()
  elsewhere: StoredObject | null = null
  /** Until this time, a write that has failed may still take effect. */
  lateUntilMs = 0
  readonly #world: ProfileWorld
  readonly #newProfile: () => SimulatedMember
  readonly #witnesses = new Map<MemberId, SimulatedMember>()
  /** When each member's last failed or slow call ended. Absent if it doesn't use this storage. */
  readonly #troubleMs = new Map<SimulatedMember, number>()
  /** The object that each member's process has read last, unless it has written another since. */
  readonly #read = new Map<SimulatedMember, StoredObject>()
  /** The objects that each member has accepted, and so could open. */
  readonly #loaded = new Map<SimulatedMember, StoredObject | undefined>()
  /** The members whose process runs the witness now. */
  readonly #running = new Set<SimulatedMember>()

  constructor(world: ProfileWorld, newProfile: () => SimulatedMember) {
    this.#world = world
    this.#newProfile = newProfile
  }

  /** True if the member has the URL, and none of its calls since then has failed or been slow. */
  hasServed(member: SimulatedMember, sinceMs: number): boolean {
    const isCutOff = this.#isCutOff(member) || this.losesSwaps || member.program !== TODAY
    return !isCutOff && (this.#troubleMs.get(member) ?? Infinity) < sinceMs
  }

  /** Returns the object that the member's process certainly knows, and has seen nothing after. */
  knownTo(member: SimulatedMember): WitnessObject | undefined {
    const read = this.#read.get(member)
    return read === this.#loaded.get(member) ? read?.image : undefined
  }

  /** True if the member has read the object, but doesn't run the witness from it. */
  hasRejected(member: SimulatedMember): boolean {
    return this.#read.has(member) && !this.#running.has(member)
  }

  #isCutOff(member: SimulatedMember): boolean {
    return member.offline || this.unreachableFrom.has(member)
  }

  /** Returns the options with which the member runs the witness. */
  extend(member: SimulatedMember, options: ClusterCoordinatorOptions): ClusterCoordinatorOptions {
    this.#troubleMs.delete(member)
    this.#read.delete(member)
    this.#loaded.delete(member)
    this.#running.delete(member)
    if (!this.isConfigured(member)) return options
    if (this.wantsVote(member)) writeNote(options.storage, { wantsVote: true })
    const place = this.haveOtherUrl.has(member) ? "elsewhere" : "object"
    if (place === "object") this.#troubleMs.set(member, -Infinity)
    const extended = withStorageWitness(
      { ...options, release: TODAY.version },
      this.getOtherUrl.has(member)
        ? this.#changing(member, options)
        : this.#storageOf(member, options, place),
    )
    return { ...extended, transport: this.#watched(member, extended.transport) }
  }

  /** The product decides whether the member may switch to the other storage. */
  #changing(member: SimulatedMember, options: ClusterCoordinatorOptions): DeviceStorage {
    const saved = this.#storageOf(member, options, "object")
    const next = this.#storageOf(member, options, "elsewhere")
    const change = { saved, next, areSame: async () => false }
    let previous: SavedStorage | null = null
    return {
      attach: (device) => void (previous = new SavedStorage(device, change, async () => {})),
      swap: (from, bytes) => (previous ?? next).swap(from, bytes),
      read: async () => {
        if (previous !== null && !(await previous.mustStay())) {
          previous = null
          writeNote(options.storage, { isNewUrl: true })
          this.getOtherUrl.delete(member)
          this.haveOtherUrl.add(member)
          this.#troubleMs.delete(member)
        }
        return (previous ?? next).read()
      },
    }
  }

  #storageOf(
    member: SimulatedMember,
    options: ClusterCoordinatorOptions,
    place: Place,
  ): WitnessStorage {
    return {
      read: () => {
        this.counts.reads += 1
        const reading = this.#call(member, "read", options.clock, () => this[place])
        const received = (found: StoredObject | null): unknown =>
          found && this.#read.set(member, found)
        reading.then(received, () => {})
        return reading
      },
      swap: (from, bytes) => {
        this.counts.writes += 1
        this.#world.watch.bytes(bytes)
        const writing = this.#call(member, "write", options.clock, () =>
          this.#swap(place, from, bytes, options),
        )
        const received = (revision: string | null): unknown => revision && this.#read.delete(member)
        writing.then(received, () => {})
        return writing
      },
    }
  }

  /** A process that has died gets no response, but its request still arrives. */
  #call<T>(
    member: SimulatedMember,
    call: "read" | "write",
    clock: Clock,
    act: () => T,
  ): Promise<T> {
    const { scheduler } = this.#world
    const fault = this.#isCutOff(member) ? "request lost" : this.fault()
    const halfMs = ((call === "write" ? this.writeMs : null) ?? this.callMs) / 2
    return new Promise((resolve, reject) => {
      const respond = (afterMs: number, settle: () => void): void =>
        void clock.timer(clock.nowMs() + afterMs, () => {
          settle()
          this.#world.stir()
        })
      const refusal = this.refusal(call)
      const isTrouble = (refusal ?? fault) !== null || 2 * halfMs > PROMPT_MS
      if (isTrouble && this.#troubleMs.has(member))
        this.#troubleMs.set(member, scheduler.nowMs + 2 * halfMs)
      if (refusal !== null) return respond(2 * halfMs, () => reject(refusal))
      if (fault !== null) respond(2 * halfMs, () => reject(new StorageError("unreachable", fault)))
      if (fault === "request lost") return
      if (fault === "late" && call === "write") this.lateUntilMs = scheduler.nowMs + LATE_MS
      scheduler.schedule(scheduler.nowMs + (fault === "late" ? LATE_MS : halfMs), () => {
        const result = act()
        if (fault === null) respond(halfMs, () => resolve(result))
      })
    })
  }

  #swap(
    place: Place,
    from: string | null,
    bytes: Uint8Array,
    writer: ClusterCoordinatorOptions,
  ): string | null {
    if (this.losesSwaps || (this[place]?.revision ?? null) !== from) {
      this.counts.conflicts += 1
      return null
    }
    const image = openObject(bytes, writer, () => true)
    this.counts.bytesMax = Math.max(this.counts.bytesMax, bytes.length)
    const revision = writer.crypto.digest(bytes)
    this[place] = { revision, bytes, image }
    const witness = this.#witness(image, writer)
    const disk = witness.disk.openStorage()
    const write = difference(disk.load() ?? image.disk, image.disk)
    disk.replace(image.disk, null)
    this.#world.watch.wrote(witness, write)
    return revision
  }

  #witness(
    { incarnation, witness: id }: WitnessImage,
    { founders }: ClusterCoordinatorOptions,
  ): SimulatedMember {
    const known = this.#witnesses.get(id)
    if (known !== undefined) return known
    const witness = this.#newProfile()
    witness.enter(encodeAdmission({ member: id, incarnation, founders, contacts: [] }))
    this.#witnesses.set(id, witness)
    this.counts.witnesses += 1
    return witness
  }

  /** Reports the messages between the member and the witness, which no network carries. */
  #watched(member: SimulatedMember, transport: Transport): Transport {
    const { watch } = this.#world
    return {
      ...transport,
      start: (handlers) =>
        transport.start({
          ...handlers,
          peer: (id, isUp, program) => {
            if (isUp && isStorageWitness(id)) {
              this.#loaded.set(member, this.#read.get(member))
              this.#running.add(member)
            } else if (isStorageWitness(id)) this.#running.delete(member)
            handlers.peer(id, isUp, program)
          },
          message: (from, message) => {
            const witness = this.#witnesses.get(from)
            if (witness !== undefined && member.running) watch.message(witness, member, message)
            handlers.message(from, message)
          },
        }),
      send: (to, message) => {
        const witness = isStorageWitness(to) ? this.#witnesses.get(to) : undefined
        if (witness !== undefined && member.running) watch.message(member, witness, message)
        transport.send(to, message)
      },
    }
  }
}

/** Returns the write that turns one disk into the other. */
function difference(before: PersistedState, after: PersistedState): Write {
  const cut = before.entries.find(
    ({ index, term }) => index > after.snapshot.index && termOf(after, index) !== term,
  )
  const fromIndex = cut?.index ?? lastIndexOf(before) + 1
  const hasNewSnapshot = !isDeepStrictEqual(before.snapshot, after.snapshot)
  return {
    seq: 0,
    hard: after.hard,
    snapshot: hasNewSnapshot ? { value: after.snapshot, keepTail: true } : undefined,
    truncateFrom: cut?.index,
    append: after.entries.filter(({ index }) => index >= fromIndex),
  }
}
