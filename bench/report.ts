/** Prints the measurements of refreshes between devices. */

import type { Round } from "./refresh.ts"
import { besideBare, head, type Line, medianOf, print, printRatio, row, short } from "./table.ts"

export function report(rounds: readonly Round[]): readonly Line[] {
  const of = (pick: (round: Round) => number): readonly number[] => rounds.map(pick)
  head()
  row(
    "from the demand until all three have it",
    of(({ total }) => total),
  )
  row(
    "  until the one that asked has it",
    of(({ asker }) => asker),
  )
  row(
    "the server's own time",
    of(({ server }) => server),
  )
  row(
    "a bare POST by one process, same minutes",
    of(({ bare }) => bare),
  )
  row(
    "  the server's own time for it",
    of(({ bareServer }) => bareServer),
  )
  print("  where it goes:")
  row(
    "  turn agreed, connected, request at the server",
    of(({ toServer }) => toServer),
  )
  row(
    "  new pair there until committed where asked",
    of(({ toAsker }) => toAsker),
  )
  row(
    "  from there until the last member has it",
    of(({ toAll }) => toAll),
  )
  for (const leader of [true, false]) {
    const some = rounds.filter(({ askedByLeader }) => askedByLeader === leader)
    const who = leader ? "the leader" : "a follower"
    if (some.length > 0)
      row(
        `  total when ${who} asks (${some.length})`,
        some.map((one) => one.total),
      )
  }
  const total = medianOf(of((one) => one.total))
  const bare = medianOf(of((one) => one.bare))
  printRatio("all three, compared with a bare request", total / bare)
  return [
    {
      measured: "From the demand until all three members have the token",
      result: `${short(total)} ms`,
      beside: besideBare(total, bare),
    },
  ]
}
