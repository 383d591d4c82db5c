/**
 * Reads from the member's audit log what happened to the login: logins, refreshes, and devices that
 * came or went. The primary process may write to the store at the same time. Decides which lines a
 * visitor sees, and from when on. `quorate audit` prints and checks all of them.
 */

import type { ClusterStatus } from "#api/types"
import { tryOrNull } from "#base/errors"
import { type AuditEvent, readAuditEvents, readFounders } from "#plugin/inspect"
import type { Event, ActivityEntry } from "./page/picture.ts"

const EVENTS: Readonly<Record<string, Event>> = {
  login: "login",
  logout: "logout",
  result: "refreshed",
  inherit: "inherited",
  rejected: "rejected",
  admit: "joined",
  remove: "removed",
  renounce: "renounced",
  recover: "recovered",
}

export class History {
  readonly #stateDb: string
  /** The name of each member that was seen, because the audit log drops old lines. */
  readonly #names = new Map<string, string>()
  #shown: readonly AuditEvent[] = []
  /** The status for which the store has nothing more to show. Null if it may have. */
  #completeFor: string | null = null

  constructor(stateDb: string) {
    this.#stateDb = stateDb
  }

  /** Returns the committed events, oldest first. */
  events(status: ClusterStatus): readonly ActivityEntry[] {
    const { cause, epoch, generation, holder, members, stage } = status
    for (const { id, name } of members) this.#names.set(id, name)
    const devices = members.map(({ capability, id }) => id + capability)
    const now = [cause, epoch, generation, holder, stage, ...devices].join()
    if (now !== this.#completeFor) this.#completeFor = this.#read(status) ? now : null
    return this.#shown.map((line, at) => {
      const what = EVENTS[line.what] ?? line.what
      const who = line.member ?? line.by
      return {
        id: -1 - at,
        atMs: line.atMs,
        what,
        who: this.#names.get(who) ?? who,
        number: what === "refreshed" ? line.generation : line.epoch,
        ms: null,
        ours: false,
      }
    })
  }

  /** Returns when a token was issued, in the server's time. Null if the log doesn't say. */
  issuedAtMs({ epoch, generation }: ClusterStatus): number | null {
    const line = this.#shown.findLast((one) => one.epoch === epoch && one.generation === generation)
    return line?.atMs ?? null
  }

  /** Returns false if the store has to be read again, even if the status stays the same. */
  #read(status: ClusterStatus): boolean {
    const lines = tryOrNull(() => readAuditEvents(this.#stateDb))?.filter(
      ({ what }) => what in EVENTS,
    )
    if (lines === undefined) return false
    // A founder has no line with its name.
    for (const { id, name } of tryOrNull(() => readFounders(this.#stateDb)) ?? [])
      if (!this.#names.has(id)) this.#names.set(id, name)
    for (const { by, member, name } of lines) if (name !== null) this.#names.set(member ?? by, name)
    const last = this.#shown.at(-1)
    const wasShown = ({ atMs, digest }: AuditEvent): boolean =>
      digest === last?.digest && atMs === last.atMs
    // All entries before a committed one are committed too (Raft §5.3).
    const end = lines.findLastIndex(
      (line) => line.isInSnapshot || wasShown(line) || showsEffect(status, line),
    )
    this.#shown = lines.slice(0, end + 1)
    return lines.length > 0 && this.#shown.length === lines.length
  }
}

/**
 * True if the member has applied this line. A status may show a logout before its commit, or the
 * numbers of a standby login. So a change of the token pair waits for its snapshot, which follows
 * at once.
 */
function showsEffect(status: ClusterStatus, { by, member, what }: AuditEvent): boolean {
  const { cause, holder, members, stage, standby } = status
  const device = members.find(({ id }) => id === (member ?? by))
  switch (what) {
    case "admit":
      return device !== undefined
    case "remove":
      return device === undefined ? members.length > 0 : device.self && cause === "removed"
    case "renounce":
      return device?.capability === "witness"
    case "rejected":
      return holder === null && (stage === "relogin" || standby === "active")
    default:
      return false
  }
}
