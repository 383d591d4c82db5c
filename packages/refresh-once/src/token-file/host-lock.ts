/**
 * Keeps the hosts of a network file system apart, also if it is mounted without shared locks. The
 * lock is a file that is created exclusively. The system doesn't remove it when its holder is
 * killed, so it can be taken over:
 *
 * - At once by its own host, whose locks show that neither the holder nor its sender is running.
 * - By another host when no response can arrive any more.
 */

import { randomBytes } from "node:crypto"
import { closeSync, fstatSync, fsyncSync, openSync, statSync, unlinkSync, writeSync } from "node:fs"
import { setTimeout as pause } from "node:timers/promises"

import { errorCodeOrNull, tryOrNull } from "../../../../src/core/base/errors.ts"
import { removeFile } from "../../../../src/io/files/remove.ts"
import { hostName } from "../../../../src/io/machine/system-names.ts"
import { readFileText, sha256 } from "../folder/record.ts"
import { RESPONSE_WAIT_MAX_MS } from "../shared/exchange.ts"

/** How often a holder rewrites the file. */
const HEARTBEAT_MS = 10_000
/** A sender that was started after the last heartbeat has given up by then. */
const ABANDONED_MS = RESPONSE_WAIT_MAX_MS + 3 * HEARTBEAT_MS
const POLL_MS = 100
/** Hosts that take the same file over do so within this time of each other. The last one wins. */
const TAKEOVER_MS = 1_000

export class HostLock {
  readonly path: string
  /** Machines that all call themselves `localhost` differ in their ID. */
  readonly #host = sha256(hostName() + readFileText({ path: "/etc/machine-id" }))
  readonly #text = `${this.#host} ${randomBytes(8).toString("hex")}\n`
  /** How far the file server's clock is ahead. */
  #offsetMs: number | undefined

  constructor(path: string) {
    this.path = path
  }

  /**
   * Call this without the other locks. Where those are shared, they would keep the holder's host
   * from taking its own file over.
   */
  async waitUntilFree(signal: AbortSignal): Promise<void> {
    while (this.#state() === "held") await pause(POLL_MS, undefined, { signal })
  }

  /**
   * Call this with the other locks.
   *
   * @returns a function that releases the lock, or null if another host was faster.
   * @throws the system's error.
   */
  async take(): Promise<(() => void) | null> {
    const state = this.#state()
    if (state === "held") return null
    if (state !== "free") removeFile(this.path)
    const release = this.#create()
    if (release === null || state !== "abandoned") return release
    await pause(TAKEOVER_MS)
    if (readFileText(this) === this.#text) return release
    release()
    return null
  }

  #state(): "free" | "held" | "own" | "abandoned" {
    // Opening the file makes NFS ask the server for its time of modification.
    const text = readFileText(this)
    const modifiedAtMs = tryOrNull(() => statSync(this.path).mtimeMs)
    if (modifiedAtMs === null) return "free"
    const ageMs = Date.now() + (this.#offsetMs ??= this.#measureOffset()) - modifiedAtMs
    if (ageMs > ABANDONED_MS) return "abandoned"
    return text.startsWith(this.#host) ? "own" : "held"
  }

  #measureOffset(): number {
    const probe = `${this.path}.${randomBytes(6).toString("hex")}`
    const descriptor = openSync(probe, "wx", 0o600)
    const { mtimeMs } = fstatSync(descriptor)
    closeSync(descriptor)
    unlinkSync(probe)
    return mtimeMs - Date.now()
  }

  #create(): (() => void) | null {
    let descriptor: number
    try {
      // After `sudo`, the user must be able to read it. It has no secret.
      descriptor = openSync(this.path, "wx", 0o644)
    } catch (error) {
      if (errorCodeOrNull(error) === "EEXIST") return null
      throw error
    }
    const write = (): void => {
      writeSync(descriptor, this.#text, 0)
      fsyncSync(descriptor)
    }
    try {
      write()
    } catch (error) {
      closeSync(descriptor)
      unlinkSync(this.path)
      throw error
    }
    const heartbeat = setInterval(() => tryOrNull(write), HEARTBEAT_MS).unref()
    return () => {
      clearInterval(heartbeat)
      tryOrNull(() => closeSync(descriptor))
      if (readFileText(this) === this.#text) tryOrNull(() => unlinkSync(this.path))
    }
  }
}
