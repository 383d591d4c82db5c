/**
 * Compares the replies of the model's server with those in a run, and describes states for readers.
 */

import { foldTo } from "./compact.ts"
import type { Reply } from "./events.ts"
import { words } from "./log.ts"
import { Moment, type Setting } from "./moment.ts"
import { at, type Member, type State } from "./state.ts"

/** Returns true if the model's server gave the same reply. */
export function isReply(reply: Reply, to: State, from: State, member: number | null): boolean {
  const issued = to.server.parent.length > from.server.parent.length
  const answer = member === null ? null : at(to.members, member).worker.answer
  switch (reply.type) {
    case "issued":
      return issued
    case "again":
      return !issued && (answer === null || answer > 0)
    case "refused":
      return !issued && (answer === null || answer < 0)
    case "later":
      return true
    default:
      return reply satisfies never
  }
}

/** Describes a state in words. */
export function describeState(setting: Setting, state: State): string {
  const view = foldTo(state, state.log.length, setting.rules)
  const members = state.members.map(
    (member, index) =>
      `  m${index}: ${JSON.stringify(memberInWords(member))} sees ${JSON.stringify(new Moment(setting, state).viewOf(index))}`,
  )
  return [
    `state: ${JSON.stringify(view)}`,
    `  delayed: ${state.delayed.map(words).join("; ")}`,
    ...members,
  ].join("\n")
}

function memberInWords({ up, applied, saved, asked, journal, worker }: Member): object {
  return { up, applied, saved, asked, journal, worker }
}
