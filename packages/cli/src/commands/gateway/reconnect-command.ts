/** The command with which the user logs in with one of rclone's remotes. */

import { homedir } from "node:os"
import { join } from "node:path"

import { shellWord } from "#base/typed"

interface ReconnectOptions {
  /** The file with the remote. */
  readonly file?: string
  /** Replaces the remote's token URL for this login. */
  readonly tokenUrl?: string
}

export function reconnectCommand(
  remote: string,
  { file, tokenUrl }: ReconnectOptions = {},
): string {
  // In rclone's connection strings, a quotation mark inside a quoted value is doubled.
  const override = tokenUrl === undefined ? "" : `,token_url='${tokenUrl.replaceAll("'", "''")}'`
  const isUsual = file === undefined || file === join(homedir(), ".config", "rclone", "rclone.conf")
  const config = isUsual ? [] : ["--config", file]
  const name = `${remote}${override}:`
  const words = remote.startsWith("-") ? [...config, "--", name] : [name, ...config]
  return `rclone config reconnect ${words.map(shellWord).join(" ")}`
}
