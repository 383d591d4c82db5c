/**
 * `completion`: prints the completion script for a shell. It is made from the command line itself:
 * the commands, and each command's options. The shell completes the names of files.
 */

import type { Command } from "commander"

import type { Output } from "../../terminal/output.ts"

export type Shell = "bash" | "zsh" | "fish"

interface Entry extends Option {
  /**
   * What may follow the name: the command's own commands, such as `install`, the values of its
   * argument, and options.
   */
  readonly next: readonly Option[]
}

interface Option {
  readonly name: string
  readonly about: string
}

export function completion(output: Output, shell: Shell, program: Command): void {
  const script = completionScript(shell, program)
  output.answer({ shell, script }, script.trimEnd())
}

/** The script that the shell reads when it starts. */
function completionScript(shell: Shell, program: Command): string {
  const help = program.createHelp()
  const global = optionsOf(program)
  const commands = help.visibleCommands(program)
  const entries = commands.map((command): Entry => ({
    ...described(command),
    next: [
      ...(command.name() === "help" ? commands.map(described) : wordsAfter(command)),
      ...optionsOf(command),
      ...global,
    ],
  }))
  switch (shell) {
    case "bash":
      return bash(entries, global)
    case "zsh":
      return zsh(entries, global)
    case "fish":
      return fish(entries, global)
    default:
      return shell satisfies never
  }
}

const described = (command: Command): Option => ({
  name: command.name(),
  about: command.description(),
})

function wordsAfter(command: Command): readonly Option[] {
  const named = command.createHelp().visibleCommands(command).map(described)
  const [argument] = command.registeredArguments
  const values = argument?.argChoices ?? []
  return [...named, ...values.map((name) => ({ name, about: argument?.description ?? "" }))]
}

function optionsOf(command: Command): readonly Option[] {
  return command
    .createHelp()
    .visibleOptions(command)
    .flatMap(({ description, long }) =>
      long === undefined || long === null ? [] : [{ name: long, about: description }],
    )
}

const words = (options: readonly Option[]): string => options.map(({ name }) => name).join(" ")

function bash(entries: readonly Entry[], global: readonly Option[]): string {
  const cases = entries.map(({ name, next }) => `    ${name}) offer="${words(next)}" ;;`)
  return `_quorate() {
  local word offer="${words(entries)} ${words(global)}"
  for word in "\${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
    case "$word" in
${cases.join("\n")}
    esac
  done
  COMPREPLY=($(compgen -W "$offer" -- "\${COMP_WORDS[COMP_CWORD]}"))
}
complete -o default -F _quorate quorate
`
}

function zsh(entries: readonly Entry[], global: readonly Option[]): string {
  const list = (items: readonly Option[]): string =>
    items.map(({ about, name }) => `      ${quotedWord(`${name}:${about}`)}`).join("\n")
  const cases = entries.map(({ name, next }) => `    ${name}) offer=(\n${list(next)}\n    ) ;;`)
  return `#compdef quorate
_quorate() {
  local word
  local -a offer=(
${list([...entries, ...global])}
  )
  for word in "\${(@)words[2,CURRENT-1]}"; do
    case "$word" in
${cases.join("\n")}
    esac
  done
  _describe quorate offer || _files
}
compdef _quorate quorate
`
}

function fish(entries: readonly Entry[], global: readonly Option[]): string {
  const line = (when: string, { about, name }: Option): string => {
    const what = name.startsWith("--") ? `-l ${name.slice(2)}` : `-f -a ${name}`
    return `complete -c quorate -n ${quotedWord(when)} ${what} -d ${quotedWord(about)}`
  }
  return [
    ...[...entries, ...global].map((one) => line("__fish_use_subcommand", one)),
    ...entries.flatMap(({ name, next }) =>
      next.map((one) => line(`__fish_seen_subcommand_from ${name}`, one)),
    ),
    "",
  ].join("\n")
}

/** Quotes one word for zsh and fish alike. */
function quotedWord(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`
}
