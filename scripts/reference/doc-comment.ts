/** Turns TSDoc comments into Markdown. */

import { inMarkdown } from "./markdown.ts"

const EXAMPLE = /(?:@example\s*)?```\w*\n([^]*?)```/g

const withoutStars = (comment: string): string => comment.replaceAll(/^[ \t]*\* ?/gm, "")

/** Returns the paragraphs, lists and code blocks of a comment. Each tag is a paragraph. */
export function commentAsParagraphs(comment: string): readonly string[] {
  return withoutStars(comment)
    .split(EXAMPLE)
    .flatMap((part, at) =>
      at % 2 === 1
        ? [`\`\`\`typescript\n${part}\`\`\``]
        : part.split(/\n\n|\n(?=@)/).map((text) =>
            text
              .split(/\n(?=- )/)
              .map(proseOf)
              .join("\n")
              // Outside a table, a code span would show the backslash.
              .replaceAll(String.raw`\|`, "|"),
          ),
    )
    .filter((paragraph) => paragraph !== "")
}

/** Returns a whole comment on one line, for a table cell. */
export function commentAsLine(comment: string): string {
  return proseOf(
    withoutStars(comment).replaceAll(EXAMPLE, (_, code: string) => `\`\` ${code} \`\``),
  )
}

function proseOf(source: string): string {
  const text = source
    .replaceAll(/\{@link ([\w.]+)\}/g, "`$1`")
    .replaceAll(/\s+/g, " ")
    .trim()
  const [first = "", ...tags] = text.split(
    / ?@(?=defaultValue|deprecated|example|param|returns|throws)/,
  )
  return inMarkdown([first, ...tags.map(sentenceOf)].filter((one) => one !== "").join(" "))
}

function sentenceOf(tag: string): string {
  const [, name = "", rest = ""] = /^(\w+) (.*)$/.exec(tag) ?? []
  const text = rest.replace(/\.?$/, ".")
  switch (name) {
    case "defaultValue":
      return `Default: ${text.replace(/^(".*"|[\d_]+|true|false)\.$/, "`$1`.")}`
    case "deprecated":
      return `Deprecated: ${text}`
    case "example":
      return `Example: ${text}`
    case "throws":
      return `Throws ${text.replace(/^QuorateError,? ?/, "")}`
    case "returns":
      return `Returns ${text}`
    default:
      return text.replace(/^(\S+) (?:- )?/, "`$1`: ")
  }
}
