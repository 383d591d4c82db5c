/** Splits the command's own help into parts, for the pages that are made from it. */

import type { Command } from "commander"

import { Output } from "../../packages/cli/src/terminal/output.ts"
import { buildCommandParser } from "../../packages/cli/src/command-line.ts"

export interface Help {
  /** For example `quorate invite`. */
  readonly name: string
  /** The arguments, as `<required>` or `[optional]`, each with its description. */
  readonly words: readonly Term[]
  readonly description: string
  readonly options: readonly Term[]
  /** The text after the lists: prose, and examples, whose lines are indented. */
  readonly paragraphs: readonly string[]
  readonly commands: readonly Help[]
}

interface Term {
  readonly name: string
  readonly description: string
}

/** Returns the help of `quorate` itself, with all its commands. */
export function programHelp(): Help {
  return helpOf(
    buildCommandParser(new Output(false), new AbortController().signal, () => {}),
    "",
  )
}

function helpOf(command: Command, before: string): Help {
  const name = `${before}${command.name()}`
  const help = command.createHelp()
  return {
    name,
    words: command.registeredArguments.map((one) => {
      const shown = `${one.name()}${one.variadic ? "..." : ""}`
      return { name: one.required ? `<${shown}>` : `[${shown}]`, description: one.description }
    }),
    description: command.description(),
    options: help
      .visibleOptions(command)
      .filter((one) => one.long !== "--help")
      .map(({ description, flags }) => ({ name: flags, description })),
    paragraphs: afterHelp(command),
    commands: help
      .visibleCommands(command)
      .filter((one) => one.name() !== "help")
      .map((one) => helpOf(one, `${name} `)),
  }
}

function afterHelp(command: Command): readonly string[] {
  let text = ""
  command.configureOutput({ writeOut: (more) => void (text += more) }).outputHelp()
  return text
    .slice(command.helpInformation().length)
    .trim()
    .split(/\n{2,}/)
    .filter((paragraph) => paragraph !== "")
}

export const isExample = (paragraph: string): boolean => paragraph.includes("\n  ")
