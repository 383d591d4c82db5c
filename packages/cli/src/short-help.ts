/**
 * What `quorate --help` prints: the commands that people need every day, and the names of the
 * others in groups. It fits on one screen. `quorate help all` prints everything.
 */

import type { Command } from "commander"

import { wrapTerminalText } from "./terminal/text.ts"

const COMMON = ["up", "status", "token", "login", "devices", "invite"]

/** Every command is in `COMMON` or here; a test checks it. */
const GROUPS: Readonly<Record<string, readonly string[]>> = {
  "Your logins": ["logins", "logout", "init", "set", "reset"],
  "Your devices": ["join", "witness", "remove", "leave", "recover", "takeover", "harden"],
  "Other programs": ["gateway", "mcp", "adopt", "release", "refresh", "credential"],
  "This machine": ["run", "service", "down", "completion"],
  Diagnostics: ["doctor", "audit", "conformance"],
}

const OPTIONS = `  --account NAME  the name of the login, if you have several
  --json          print the result as JSON`

const MORE = "`quorate help COMMAND` explains a command, `quorate help all` lists everything."

export function shortHelp(program: Command, columns: number): string {
  const common = COMMON.map((name) => {
    const command = program.commands.find((one) => one.name() === name)
    // The first sentence says enough.
    const [about = ""] = /^.*?\.(?= |$)/.exec(command?.description() ?? "") ?? []
    return `  ${name.padEnd(8)}  ${about}`
  })
  const groups = Object.entries(GROUPS).map(
    ([group, names]) => `  ${`${group}:`.padEnd(16)}${names.join(", ")}`,
  )
  const text = [
    program.description(),
    "",
    `Usage: quorate ${program.usage()}`,
    "",
    ...common,
    "",
    ...groups,
    "",
    OPTIONS,
    "",
    MORE,
  ]
  return `${wrapTerminalText(text.join("\n"), columns)}\n`
}
