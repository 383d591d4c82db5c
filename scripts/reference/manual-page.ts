/**
 * Makes the page for `man quorate` from the command's own help texts. This happens when the package
 * is built.
 */

import { type Help, isExample, programHelp } from "./help.ts"

/** Returns the page in the format of man(7). */
export function manualPage(version: string): string {
  const program = programHelp()
  return [
    `.TH QUORATE 1 "" "quorate ${version}" "User Commands"`,
    ".SH NAME",
    String.raw`quorate \- ${escaped(decapitalized(program.description))}`,
    ".SH SYNOPSIS",
    String.raw`.B quorate`,
    String.raw`.I COMMAND`,
    "[options]",
    ".SH OPTIONS",
    ...details(program),
    ".SH COMMANDS",
    ...program.commands.flatMap(section),
    ".SH SEE ALSO",
    escaped(
      "The pages in docs/ of the repository: troubleshooting.md, guides/cluster.md, reference/cli.md.",
    ),
    "",
  ].join("\n")
}

function section(command: Help): readonly string[] {
  const { commands, description, name, words } = command
  return [
    `.SS "${escaped([name, ...words.map((word) => word.name)].join(" "))}"`,
    escaped(description),
    ...words.flatMap((word) => term(word.name.replaceAll(/[^\w-]/g, ""), word.description)),
    ...details(command),
    ...commands.flatMap(section),
  ]
}

function details({ options, paragraphs }: Help): readonly string[] {
  return [
    ...options.flatMap((option) => term(option.name, option.description)),
    ...paragraphs.flatMap((paragraph) => {
      const lines = paragraph.split("\n").map(escaped)
      return isExample(paragraph) ? [".PP", ".nf", ...lines, ".fi"] : [".PP", ...lines]
    }),
  ]
}

const term = (name: string, about: string): readonly string[] => [
  ".TP",
  String.raw`\fB${escaped(name)}\fR`,
  escaped(about),
]

/**
 * Keeps hyphens as they are, so that users can copy commands, and keeps lines from being taken for
 * formatting requests.
 */
function escaped(text: string): string {
  return text
    .replaceAll("\\", String.raw`\e`)
    .replaceAll("-", String.raw`\-`)
    .replaceAll('"', String.raw`\(dq`)
    .replace(/^(?=[.'])/, String.raw`\&`)
}

function decapitalized(text: string): string {
  return `${text.charAt(0).toLowerCase()}${text.slice(1)}`
}
