/**
 * The errors for mistakes in the command line. They keep commander's suggestions, but never repeat
 * a value, because it may be a secret that was typed in the wrong place.
 */

import type { Command, CommanderError } from "commander"

import type { QuorateError } from "#base/errors"
import { cliUsageError } from "./failure.ts"

/** Turns commander's `error` into one that says what to do next. */
export function usageErrorOf(
  error: CommanderError,
  argv: readonly string[],
  program: Command,
): QuorateError {
  const command = argv.find((word) => commandNamed(word, program) !== undefined)
  const help = command === undefined ? "see `quorate --help`" : `see \`quorate ${command} --help\``
  const [first = "", ...rest] = error.message.replace(/^error: /, "").split("\n")
  const meant = /\(Did you mean (.+)\?\)/.exec(rest.join(" "))?.[1]
  const hint = meant === undefined ? help : `did you mean ${meant}? ${help}`
  switch (error.code) {
    case "commander.help": {
      const name = argv[argv.indexOf("help") + 1]
      if (argv.includes("help") && name !== undefined) {
        return cliUsageError(unknownCommand(`unknown command '${name}'`), help)
      }
      return cliUsageError("a command is missing", help)
    }
    case "commander.unknownCommand":
      return cliUsageError(unknownCommand(first), namedElsewhere(first) ?? hint)
    case "commander.excessArguments":
      return cliUsageError(tooMany(command ?? "quorate", program), hint)
    default:
      return cliUsageError(WORDS[error.code]?.(first) ?? first, hint)
  }
}

const WORDS: Readonly<Record<string, (message: string) => string>> = {
  "commander.missingArgument": missingArgument,
  "commander.unknownOption": unknownOption,
  "commander.invalidArgument": invalidArgument,
}

/** The names that other programs use for what a command does here. */
const NAMES_ELSEWHERE: Readonly<Record<string, string>> = {
  whoami: "`quorate status` shows whose login it is",
  info: "`quorate status` shows the state of the login",
  renew: "`quorate token --force` refreshes now. Otherwise quorate refreshes automatically",
  list: "`quorate devices` lists the devices, `quorate logins` the logins",
  ls: "`quorate devices` lists the devices, `quorate logins` the logins",
  members: "`quorate devices` lists the devices",
  peers: "`quorate devices` lists the devices",
  nodes: "`quorate devices` lists the devices",
  logs: "`quorate audit` shows what happened; QUORATE_LOG=debug before a command logs each step",
  log: "`quorate audit` shows what happened; QUORATE_LOG=debug before a command logs each step",
  history: "`quorate audit` shows what happened",
  signin: "`quorate login` logs in",
  signout: "`quorate logout` logs out",
  pair: "`quorate invite` adds a device, and `quorate join` there",
  add: "`quorate invite` adds a device, and `quorate join` there",
  rm: "`quorate remove` removes a device",
  delete: "`quorate remove` removes a device, `quorate logout` logs out",
  start: "`quorate up` sets up this device, and keeps quorate running",
  stop: "`quorate down` stops what `quorate up` keeps running",
  serve: "`quorate gateway` serves tokens over HTTP",
  config: "`quorate init` configures a login, `quorate set` changes a setting",
}

/** @param message - such as `unknown command 'sign-in'`. */
function namedElsewhere(message: string): string | undefined {
  const word = /'(.+)'$/.exec(message)?.[1]?.toLowerCase().replace("-", "") ?? ""
  return Object.hasOwn(NAMES_ELSEWHERE, word) ? NAMES_ELSEWHERE[word] : undefined
}

export function commandNamed(name: string, program: Command): Command | undefined {
  return program.commands.find((one) => one.name() === name)
}

function tooMany(name: string, program: Command): string {
  const count = commandNamed(name, program)?.registeredArguments.length
  return `\`${name}\` takes ${count === 1 ? "one argument" : "no argument"}`
}

/** Turns `missing required argument 'member'` into the words of the help. */
function missingArgument(message: string): string {
  const name = /'([a-z-]+)'$/.exec(message)?.[1] ?? "argument"
  return `${name.toUpperCase()} is missing`
}

/** Returns a plain or short word as it is. Any other value may be a token, and becomes `...`. */
export function shownWord(word: string): string {
  return /^(?:[A-Za-z][A-Za-z -]{0,31}|.{0,8})$/s.test(word) ? word : "..."
}

/** Only short plain words are repeated. Any other value may be a token. */
function unknownCommand(message: string): string {
  return /^unknown command '[A-Za-z][A-Za-z-]{0,31}'$/.test(message) ? message : "unknown command"
}

/**
 * A token that begins with a dash is parsed as an option, so only names that look like options are
 * repeated.
 */
function unknownOption(message: string): string {
  const name = /^unknown option '(--[a-z][a-z-]{0,31}|-[A-Za-z])(?:=.*)?'$/s.exec(message)?.[1]
  return name === undefined ? "unknown option" : `unknown option '${name}'`
}

function invalidArgument(message: string): string {
  const match = /^option '(--[a-z-]+)[^']*' argument '.*' is invalid\. (.*)$/s.exec(message)
  if (match !== null) return `${match[1]} is invalid: ${lower(match[2])}`
  const argument = /^command-argument value '.*' is invalid for argument '([a-z]+)'\. (.*)$/s.exec(
    message,
  )
  if (argument === null) return "an option has an invalid value"
  return `${argument[1]?.toUpperCase()} is invalid: ${lower(argument[2])}`
}

function lower(sentence = ""): string {
  return sentence.replace(/^(?:It must|Allowed)/, (start) => start.toLowerCase()).replace(/\.$/, "")
}
