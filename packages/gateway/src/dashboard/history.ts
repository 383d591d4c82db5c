/**
 * Reads from the member's store what happened to the login before the page was opened: logins,
 * refreshes, and devices that came or went. The primary process may write to the store at the same
 * time. Decides which entries of the audit log a visitor sees. `quorate audit` prints and checks
 * all of them.
 */

import { type AuditEvent, readAuditEvents } from "#plugin/inspect"
import { ACTIVITY_ENTRIES_MAX } from "./activity-log.ts"
import type { Event, ActivityEntry } from "./page/picture.ts"

const EVENTS: Readonly<Record<string, Event>> = {
  login: "login",
  logout: "logout",
  result: "refreshed",
  inherit: "refreshed",
  admit: "joined",
  remove: "removed",
  renounce: "renounced",
}

/** Returns the oldest event first, or null if the store can't be read now. */
export function historyOf(stateDb: string): readonly ActivityEntry[] | null {
  try {
    const events = readAuditEvents(stateDb)
    return events && newsOf(events)
  } catch {
    return null
  }
}

function newsOf(lines: readonly AuditEvent[]): readonly ActivityEntry[] {
  const names = new Map(lines.map(({ member, name }) => [member, name]))
  const seen = new Set<string>()
  const news = lines.flatMap(
    ({ atMs, by, epoch, generation, member, what }): readonly ActivityEntry[] => {
      const event = EVENTS[what]
      // Show each token only once, although two members may report it.
      const key = [event, epoch, generation, generation === null ? `${member} ${atMs}` : ""].join(
        " ",
      )
      if (event === undefined || seen.has(key)) return []
      seen.add(key)
      const who = member ?? by
      const number = event === "refreshed" ? generation : epoch
      return [
        { id: 0, atMs, what: event, who: names.get(who) ?? who, number, ms: null, ours: false },
      ]
    },
  )
  return news
    .slice(-ACTIVITY_ENTRIES_MAX)
    .map((item, at) => ({ ...item, id: -ACTIVITY_ENTRIES_MAX + at }))
}
