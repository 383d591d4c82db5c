/** Makes the reference of the command line for docs/reference/cli.md. */

import { type Help, isExample, programHelp } from "./help.ts"
import { inMarkdown, table } from "./markdown.ts"

export function commandReference(): string {
  const program = programHelp()
  return [
    table(["Command", "Description"], rowsOf(program.commands)),
    table(["Global option", "Description"], rowsOf(program.options)),
    ...program.paragraphs.filter((one) => !one.startsWith("Example:")).map(paragraphOf),
    ...program.commands.flatMap(sectionOf),
  ].join("\n\n")
}

/** A command with its arguments, options and examples, followed by its subcommands. */
function sectionOf(command: Help): readonly string[] {
  const { commands, description, name, options, paragraphs, words } = command
  const terms = [...words, ...options]
  return [
    `### \`${name}\``,
    withCode(description),
    ...(terms.length > 0 ? [table(["Argument or option", "Description"], rowsOf(terms))] : []),
    ...paragraphs.map(paragraphOf),
    ...commands.flatMap(sectionOf),
  ]
}

const rowsOf = (
  terms: readonly Pick<Help, "name" | "description">[],
): readonly (readonly string[])[] =>
  terms.map(({ description, name }) => [
    `\`${name.replaceAll("|", "\\|")}\``,
    withCode(description),
  ])

function paragraphOf(text: string): string {
  if (!isExample(text)) return withCode(text)
  const [title = "", ...lines] = text.split("\n")
  const isCommand = /^Examples?:$/.test(title)
  const code = lines.map((line) => line.replace(/^ {2}/, "")).join("\n")
  // Don't mark these examples as `sh`. A test runs all examples with that mark, and these need a
  // server of the reader's own.
  const language = code.startsWith("{") ? "json" : isCommand ? "bash" : "text"
  return `${isCommand ? "" : `${withCode(title)}\n\n`}\`\`\`${language}\n${code}\n\`\`\``
}

/** Options, variables and addresses have no backticks in a terminal, so add them. */
function withCode(text: string): string {
  const plain =
    /(`[^`]+`)|(?<![\w-])(?:--[a-z][a-z-]*|sha256:HEX|[A-Z]+_[A-Z_]+|https?:\/\/[^\s,;)]+[^\s,;).]|127\.0\.0\.1(?::\d+)?)/g
  return inMarkdown(
    text.replaceAll(plain, (all, code) => (code === undefined ? `\`${all}\`` : all)),
  )
}
