/** The command with which the user logs in with one of rclone's remotes. */

import { shellWord } from "#base/typed"

/** @param tokenUrl replaces the remote's token URL for this login. */
export function reconnectCommand(remote: string, tokenUrl?: string): string {
  // In rclone's connection strings, a quotation mark inside a quoted value is doubled.
  const override = tokenUrl === undefined ? "" : `,token_url='${tokenUrl.replaceAll("'", "''")}'`
  const endOfOptions = remote.startsWith("-") ? "-- " : ""
  return `rclone config reconnect ${endOfOptions}${shellWord(`${remote}${override}:`)}`
}
