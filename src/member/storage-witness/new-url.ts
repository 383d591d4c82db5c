/**
 * Decides whether a device may use a new URL for its storage witness. Devices that vote in two
 * copies of the object each have a quorum, and send the same refresh token. Equal contents don't
 * show that two URLs name the same storage: only a fresh write does.
 */

import { tryOrNull } from "../../core/base/errors.ts"
import { withTimeoutOrNull } from "../../core/base/wait.ts"
import type { Clock } from "../../core/ports/clock.ts"
import {
  type ObjectVersion,
  StorageError,
  type WitnessStorage,
} from "../../core/ports/witness-storage.ts"
import { isStorageWitness } from "../../core/refresh/state/member-id.ts"
import type { MemberId } from "../../core/refresh/types.ts"
import type { WriteCounts } from "../../io/wire/witness-object.ts"
import type { WitnessRunnerView } from "./device-view.ts"
import { readNote, writeNote } from "./note.ts"
import { openObject } from "./object.ts"
import { includesWrites } from "./rollback.ts"

export interface UrlChange {
  readonly saved: WitnessStorage
  readonly next: Pick<WitnessStorage, "read">
  /** Writes a random probe through the new URL, and looks for it through the saved one. */
  readonly areSame: () => Promise<boolean>
}

/** The saved URL is dead if reads at these times all fail, in ms. They may overlap. */
const READS_AT_MS = [0, 3_000, 6_000, 9_000, 12_000]
const DEAD_AFTER_MS = 20_000
/** How long a new URL that doesn't respond may delay a saved one that does, in ms. */
const SILENT_MS = 5_000

/**
 * @param mayAdd true if this device would replace a witness that has no vote yet.
 * @throws StorageError if the new URL doesn't work.
 */
export async function maySwitch(
  device: WitnessRunnerView,
  change: UrlChange,
  mayAdd: boolean,
): Promise<boolean> {
  const { clock, crypto, storage } = device.member.context
  const { copy, seen } = readNote(storage)
  const found = await change.next.read()
  const isReplaceable = mayAdd && device.hasQuorumWithoutWitness
  if (found === null) return !hasStorageVote(device) && (device.witness === null || isReplaceable)
  if (device.isWitnessRemoved) return true
  const digest = crypto.digest(Buffer.from(found.bytes).toString("base64"))
  const next = countsIn(found, device)
  const isRolledBack = seen !== null && next !== null && !includesWrites(next, seen)
  if (digest === copy || isRolledBack) return false
  const foundAtSaved = await readPatiently(change.saved, clock)
  // No device can vote at the saved URL any more.
  if (foundAtSaved === null) return next !== null || seen === null
  // The other devices have moved already.
  const saved = countsIn(foundAtSaved, device)
  if (
    saved !== null &&
    next !== null &&
    includesWrites(next, saved) &&
    !includesWrites(saved, next)
  )
    return true
  if (await change.areSame()) return true
  // A later outage of the saved storage must not make this copy pass for a renamed host.
  writeNote(storage, { copy: digest })
  return false
}

/** The storage at the saved URL, for as long as the application's new URL can't replace it. */
export class SavedStorage implements WitnessStorage {
  /** True once the new URL has been turned down. */
  isKept = false
  readonly #device: WitnessRunnerView
  readonly #change: UrlChange
  readonly #check: () => Promise<void>
  /** The voting witness for which the decision stands, as long as the saved URL has it. */
  #keptFor: MemberId | null = null

  /** @param check rejects if the new storage is unsuitable. */
  constructor(device: WitnessRunnerView, change: UrlChange, check: () => Promise<void>) {
    this.#device = device
    this.#change = change
    this.#check = check
  }

  /** @throws StorageError if the new URL doesn't work, and there is no witness to keep. */
  async mustStay(): Promise<boolean> {
    const device = this.#device
    const { log, storage } = device.member.context
    const voter = device.hasVotingWitness ? device.witness : null
    if (voter !== null && voter === this.#keptFor) return true
    const change = { ...this.#change, next: { read: () => this.#readNext() } }
    try {
      if (await maySwitch(device, change, readNote(storage).mayAdd)) {
        await this.#check()
        return false
      }
    } catch (error) {
      const hasWitness = device.witness !== null || hasStorageVote(device)
      if (!(error instanceof StorageError) || !hasWitness) throw error
      log?.info("cannot use the new URL of the storage witness", { error })
    }
    if (!this.isKept) log?.info("the storage witness stays at its saved URL")
    this.isKept = true
    this.#keptFor = voter
    return true
  }

  async read(): Promise<ObjectVersion | null> {
    let found: ObjectVersion | null = null
    try {
      return (found = await this.#change.saved.read())
    } finally {
      if (!this.#hasCurrentWitness(found)) this.#keptFor = null
    }
  }

  swap(from: string | null, bytes: Uint8Array): Promise<string | null> {
    return this.#change.saved.swap(from, bytes)
  }

  #hasCurrentWitness(found: ObjectVersion | null): boolean {
    return found !== null && countsIn(found, this.#device)?.witness === this.#device.witness
  }

  #readNext(): Promise<ObjectVersion | null> {
    const { clock } = this.#device.member.context
    const { next, saved } = this.#change
    return new Promise((resolve, reject) => {
      const cancel = clock.timer(clock.nowMs() + SILENT_MS, () => {
        const giveUp = (found: ObjectVersion | null): void => {
          if (this.#hasCurrentWitness(found)) reject(new StorageError("unreachable"))
        }
        saved.read().then(giveUp, () => {})
      })
      void next.read().then(resolve, reject).finally(cancel)
    })
  }
}

function hasStorageVote({ raft }: WitnessRunnerView): boolean {
  return raft.config.voters.some(isStorageWitness)
}

function countsIn({ bytes }: ObjectVersion, device: WitnessRunnerView): WriteCounts | null {
  const { context } = device.member
  return tryOrNull(() => openObject(bytes, context, (...writer) => device.mayWrite(...writer)))
}

/** Returns null if there is no object, or if the storage is dead. */
async function readPatiently(storage: WitnessStorage, clock: Clock): Promise<ObjectVersion | null> {
  const cancels: (() => void)[] = []
  const reads = READS_AT_MS.map(async (afterMs) => {
    await new Promise<void>((resolve) =>
      cancels.push(clock.timer(clock.nowMs() + afterMs, resolve)),
    )
    return storage.read()
  })
  const found = await withTimeoutOrNull(
    clock,
    DEAD_AFTER_MS,
    Promise.any(reads).catch(() => null),
  )
  for (const cancel of cancels) cancel()
  return found
}
