/**
 * Simulates a power failure during a refresh. From the writes of the command and its refresh
 * worker, it computes which disks could be found afterwards. A file system may lose any part of a
 * file that wasn't synced, in any order, and may cut off a write between two sectors. Of the
 * directory it may lose the newest changes that weren't synced.
 */

import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { basename, dirname, join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import { randomIntBelow, type Random } from "../../src/core/base/random.ts"
import type { PersistedState } from "../../src/core/raft/types.ts"
import { profileDirectory } from "../../src/io/machine/profile.ts"
import { sqliteStorage } from "../../src/io/storage/sqlite.ts"
import { decodeState } from "../../src/io/wire/entries.ts"
import { decodeEntryWithoutSignature } from "../../src/io/wire/signed.ts"
import { attempts } from "../harness/journals.ts"
import { processesRunning, servantsOf } from "../processes.ts"
import type { Lab } from "./lab.ts"
import { type Call, runTraced } from "./strace.ts"

const SECTOR = 512
/** How many possible disks are tried for each moment. */
const DISKS = 3
/** Longer than a committer needs with a quorum, in ms. */
const UNUSED_WAIT_MS = 90_000

interface Change {
  readonly at: number
  /** Null if the change only sets the file's length to `at` bytes. */
  readonly bytes: Buffer | null
}

interface File {
  synced: Buffer
  pending: Change[]
}

/** What other machines or callers already know at this moment. It must therefore be on the disk. */
interface Promised {
  posted: boolean
  told: boolean
}

/** What a refresh wrote to the disk. */
export interface RecordedRefresh {
  readonly directory: string
  /** A copy of the profile from before the refresh. */
  readonly before: string
  /** The generation that was replaced. */
  readonly spent: number
  readonly calls: readonly Call[]
}

/** Refreshes once. Puts the copy into `root`. */
export async function recordRefresh(lab: Lab, root: string): Promise<RecordedRefresh> {
  const { path: directory } = lab.directory
  const before = join(root, "before")
  await waitUntilUnused(lab.directory.courierDb)
  cpSync(directory, before, { recursive: true, filter: (name) => !name.endsWith("/socket") })
  const spent = lab.generation
  const { calls, code, stdout } = await runTraced(lab.args("token", "--force"), { all: true })
  if (code !== 0) throw new Error(`the command ended with ${code} without any fault`)
  lab.heard(code, stdout)
  return { directory, before, spent, calls }
}

/**
 * A refresh worker or a committer may outlive the last command. If it writes during the copy or
 * after it, the copy is not the state that the recorded calls change.
 */
async function waitUntilUnused(journalPath: string): Promise<void> {
  const untilMs = performance.now() + UNUSED_WAIT_MS
  // A committer that is still starting hasn't opened the journal, but its arguments name the
  // profile.
  while (servantsOf(journalPath).length + processesRunning(dirname(journalPath)).length > 0) {
    if (performance.now() > untilMs) throw new Error("a process still uses the profile")
    await pause(50)
  }
}

/**
 * Checks some of the disks that could be found if the power failed after each call that changes the
 * disk, or after `most` random ones of these calls.
 */
export function losePower(
  { before, calls, directory, spent }: RecordedRefresh,
  random: Random,
  most: number = Infinity,
): { readonly disks: number; readonly violations: readonly string[] } {
  const rehearsed = new Disk(directory, before)
  let left = calls.filter((call) => rehearsed.take(call)).length
  let wanted = Math.min(left, most)
  const disk = new Disk(directory, before)
  const violations: string[] = []
  let disks = 0
  for (const [at, call] of calls.entries()) {
    if (!disk.take(call)) continue
    const isDrawn = random() * left < wanted
    left -= 1
    if (!isDrawn) continue
    wanted -= 1
    for (let one = 0; one < DISKS; one += 1) {
      const found = join(dirname(before), `after-${at}-${one}`)
      disk.writeTo(found, random)
      disks += 1
      const wrong = judge(found, spent, disk.promised)
      if (wrong !== null) violations.push(`power failed after call ${at} (${call.name}): ${wrong}`)
      rmSync(found, { recursive: true })
    }
  }
  if (disks === 0) violations.push("no disk was tried")
  return { disks, violations }
}

class Disk {
  readonly promised: Promised = { posted: false, told: false }
  readonly #directory: string
  /** The files as programs see them. */
  readonly #files = new Map<string, File>()
  /** The names that are safely on the disk, and later changes to them in order. */
  #names: Map<string, File>
  #renamed: ((names: Map<string, File>) => void)[] = []

  constructor(directory: string, before: string) {
    this.#directory = directory
    for (const name of readdirSync(before)) {
      this.#files.set(name, { synced: readFileSync(join(before, name)), pending: [] })
    }
    this.#names = new Map(this.#files)
  }

  /** Returns false if the call changed nothing that matters. */
  take(call: Call): boolean {
    if (call.path === this.#directory) return this.#syncDirectory(call)
    if (dirname(call.path) !== this.#directory) return this.#hear(call)
    const name = basename(call.path)
    if (name.endsWith("-shm")) return false
    if (call.creates && !this.#files.has(name)) {
      const made: File = { synced: Buffer.alloc(0), pending: [] }
      this.#change((names) => names.set(name, made))
    }
    const file = this.#files.get(name)
    if (file === undefined) return false
    switch (call.name) {
      case "write":
      case "pwrite64":
        file.pending.push({ at: call.at ?? sizeOf(file), bytes: call.bytes })
        return true
      case "ftruncate":
        file.pending.push({ at: call.at ?? 0, bytes: null })
        return true
      case "fsync":
      case "fdatasync":
        file.synced = file.pending.reduce(applied, file.synced)
        file.pending = []
        return true
      case "unlink":
        this.#change((names) => names.delete(name))
        return true
      case "rename":
        this.#change((names) => (names.delete(name), names.set(basename(call.to ?? ""), file)))
        return true
      default:
        return false
    }
  }

  /** Writes one of the disks that could be found. */
  writeTo(directory: string, random: Random): void {
    mkdirSync(directory, { mode: 0o700 })
    const names = new Map(this.#names)
    const kept = randomIntBelow(random, this.#renamed.length + 1)
    for (const change of this.#renamed.slice(0, kept)) change(names)
    for (const [name, { pending, synced }] of names) {
      const survived = pending.filter(() => random() < 0.5).map((one) => torn(one, random))
      writeFileSync(join(directory, name), survived.reduce(applied, synced), { mode: 0o600 })
    }
  }

  #syncDirectory({ name }: Call): boolean {
    if (name !== "fsync") return false
    for (const change of this.#renamed) change(this.#names)
    this.#renamed = []
    return true
  }

  #change(change: (names: Map<string, File>) => void): void {
    change(this.#files)
    this.#renamed.push(change)
  }

  /** Notes what leaves the machine or reaches the caller. */
  #hear({ bytes, path }: Call): boolean {
    if (!path.startsWith("socket:")) return false
    const isPosted = bytes.subarray(0, 5).toString() === "POST "
    const isTold = bytes.subarray(0, 15).toString() === '{"access_token"'
    this.promised.posted ||= isPosted
    this.promised.told ||= isTold
    return isPosted || isTold
  }
}

function sizeOf({ pending, synced }: File): number {
  return pending.reduce(applied, synced).length
}

function applied(content: Buffer, { at, bytes }: Change): Buffer {
  if (bytes === null) return Buffer.concat([content.subarray(0, at)], at)
  const changed = Buffer.concat([content], Math.max(content.length, at + bytes.length))
  changed.set(bytes, at)
  return changed
}

function torn(change: Change, random: Random): Change {
  const { bytes } = change
  if (bytes === null || bytes.length <= SECTOR || random() < 0.7) return change
  const sectors = 1 + randomIntBelow(random, Math.floor(bytes.length / SECTOR))
  return { ...change, bytes: bytes.subarray(0, sectors * SECTOR) }
}

/**
 * Returns null if the disk can be used, and has everything that was promised about the refresh of
 * this generation.
 */
function judge(directory: string, spent: number, { posted, told }: Promised): string | null {
  const { courierDb, stateDb } = profileDirectory(directory)
  try {
    const storage = sqliteStorage(stateDb)
    const persisted = storage.load()
    storage.close()
    const generation = generationOf(persisted)
    const row = attempts(courierDb).find((one) => one.generation === spent)
    const phase = row?.phase ?? "none"
    const isHere = generation > spent || phase === "answered"
    if (posted && (phase === "none" || phase === "void")) return "a request left without a record"
    if (phase === "settled" && !isHere) return "an answer was forgotten before the log had it"
    if (told && !isHere) return "a caller got a token that is not on the disk"
    return null
  } catch (error) {
    return error instanceof Error ? error.message : String(error)
  }
}

function generationOf(persisted: PersistedState | null): number {
  if (persisted === null) throw new Error("the state is gone")
  const { entries, snapshot } = persisted
  let generation =
    snapshot.data.length === 0 ? 0 : (decodeState(snapshot.data).pair?.generation ?? 0)
  for (const raw of entries) {
    const entry = raw.type === "app" ? decodeEntryWithoutSignature(raw.data) : null
    if (entry?.type === "login" || entry?.type === "result") generation = entry.pair.generation
  }
  return generation
}
