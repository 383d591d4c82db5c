/** A command that restarts the member ends the tickets that `invite` has left with it. */

import { cliPrefixForProfile } from "#gateway/clients"
import { openTickets } from "#profile/tickets"
import { profileDirectory } from "#profile"
import type { Context } from "../context.ts"

/** Runs `work`, and then says so if a ticket has ended before its expiry. */
export async function notingEndedTickets<T>(
  { output, profile }: Context,
  work: () => Promise<T>,
): Promise<T> {
  const { path } = profileDirectory(profile)
  const before = openTickets(path)
  try {
    return await work()
  } finally {
    const unexpired = before.filter(({ expiresAtMs }) => expiresAtMs > Date.now())
    if (openTickets(path).length < unexpired.length)
      output.note(
        `the open ticket no longer works. Unless its device has joined, run \`${cliPrefixForProfile(profile)} invite\` again`,
      )
  }
}
