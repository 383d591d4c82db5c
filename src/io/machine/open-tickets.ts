/**
 * Notes in a profile's directory which tickets are open, so that every process can show them. A
 * note is an empty file, and its name contains nothing of the ticket's secret.
 */

import { randomBytes } from "node:crypto"
import { mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { tryOrNull } from "../../core/base/errors.ts"
import { tryOrLog } from "./log.ts"

export const TICKETS_FOLDER = "tickets"

export interface OpenTicket {
  /** Milliseconds since 1970. */
  readonly expiresAtMs: number
  /** The process that serves the ticket. The ticket ends with it. */
  readonly pid: number
}

/**
 * Notes a ticket that this process serves. Never throws, because a ticket works without its note.
 *
 * @returns a function that removes the note.
 */
export function noteOpenTicket(profile: string, expiresAtMs: number): () => void {
  const folder = join(profile, TICKETS_FOLDER)
  const remove = (name: string): void => void tryOrNull(() => rmSync(join(folder, name)))
  // A process that was killed has left its notes behind.
  for (const name of namesIn(folder)) if (openTicketNamed(name) === null) remove(name)
  const own = `${Math.round(expiresAtMs)}-${process.pid}-${randomBytes(4).toString("hex")}`
  tryOrLog("cannot record an open invitation", () => {
    mkdirSync(folder, { recursive: true, mode: 0o700 })
    writeFileSync(join(folder, own), "", { mode: 0o600 })
  })
  return () => remove(own)
}

/** Returns the tickets with which a device can still join. The first one expires first. */
export function openTickets(profile: string): readonly OpenTicket[] {
  return namesIn(join(profile, TICKETS_FOLDER))
    .flatMap((name) => openTicketNamed(name) ?? [])
    .toSorted((a, b) => a.expiresAtMs - b.expiresAtMs)
}

/** Returns null if the ticket has expired, or its process has ended. */
function openTicketNamed(name: string): OpenTicket | null {
  const [expiresAtMs = 0, pid = 0] = name.split("-").map(Number)
  const isOpen = expiresAtMs > Date.now() && pid > 0 && tryOrNull(() => process.kill(pid, 0))
  return isOpen === true ? { expiresAtMs, pid } : null
}

const namesIn = (folder: string): readonly string[] => tryOrNull(() => readdirSync(folder)) ?? []
