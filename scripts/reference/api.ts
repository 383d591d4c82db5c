/**
 * Makes the reference of the library for docs/reference/api.md, from the exported types and their comments.
 */

import { type Declaration, declarationOf, membersOf, withTypesSpelledOut } from "./declarations.ts"
import { inMarkdown, table } from "./markdown.ts"

const INDEX = "src/index.ts"

/**
 * What readers look up by hand, in the order in which they need it. All other exported types have
 * the same comments in the package, where an editor shows them.
 */
const SECTIONS: Readonly<Record<string, string>> = {
  "Open a session": "openSession SessionOptions ClusterOptions ProviderOptions",
  "The session": "Session GetTokenOptions LoginOptions",
}

/** Few applications call these, because the command does the same. */
const RARE = /^(?:admitMember|becomeWitness|leaveTicket)\(/

export function apiReference(): string {
  return Object.entries(SECTIONS)
    .flatMap(([title, names]) => [`## ${title}`, ...names.split(" ").flatMap(section)])
    .join("\n\n")
}

function section(name: string): readonly string[] {
  const declaration = declarationOf(name, INDEX)
  const { comment, text } = declaration
  // The first paragraph is enough here. An editor shows the rest.
  const about =
    comment === ""
      ? []
      : comment
          .split(/^ \*\n/m)
          .slice(0, 1)
          .map(proseOf)
  const head = `### \`${name}\``
  if (text.startsWith("export interface")) return [head, ...about, tableOf(declaration)]
  const code = text.includes("function ") ? signatureOf(text) : text.replace("export ", "")
  return [
    head,
    `\`\`\`typescript\n${code.replaceAll(/\breadonly (?=\w+\??:)| \| undefined\b/g, "").trim()}\n\`\`\``,
    ...about,
  ]
}

/** Returns the signature of a function, with the line breaks of oxfmt. */
function signatureOf(text: string): string {
  return text.slice(0, text.indexOf(" {\n")).replace(/^export (?:async )?function /, "")
}

function tableOf(declaration: Declaration): string {
  const rows = membersOf(declaration)
    .filter((one) => !one.comment.includes("@internal") && !RARE.test(withTypesSpelledOut(one)))
    .map((one) => {
      const signature = withTypesSpelledOut(one).replaceAll("|", String.raw`\|`)
      return [
        signature.includes("`") ? `\`\` ${signature} \`\`` : `\`${signature}\``,
        briefly(proseOf(one.comment)),
      ]
    })
  return table("", rows)
}

/** Returns the first sentence and the default. An editor shows the rest. */
export function briefly(text: string): string {
  const [first = ""] = /^.*?[.:](?= [A-Z`]|$)/.exec(text) ?? [text]
  const [usual = ""] = /(?<=. )Default: .*?\.(?= |$)/.exec(text) ?? []
  return `${first.replace(/:$/, ".")} ${first.startsWith("Default") ? "" : usual}`.trim()
}

/** Returns a comment as running text. Examples are left out, because other pages have them. */
export function proseOf(comment: string): string {
  const text = comment
    .replaceAll(/^ *\* ?/gm, "")
    .replace(/[:.]?\s*@example[^]*$/, ".")
    .replace(/:\s*```[^]*?```/, ".")
    .replaceAll(/\{@link ([\w.]+)\}/g, "`$1`")
    .replaceAll(/\s+/g, " ")
    .trim()
  const [first = "", ...tags] = text.split(/ ?@(?=defaultValue|param|returns|throws)/)
  return inMarkdown([first, ...tags.map(sentenceOf)].filter((one) => one !== "").join(" "))
}

function sentenceOf(tag: string): string {
  const [, name = "", rest = ""] = /^(\w+) (.*)$/.exec(tag) ?? []
  const text = rest.replace(/\.?$/, ".")
  switch (name) {
    case "defaultValue":
      return `Default: ${text.replace(/^(".*"|[\d_]+|true|false)\.$/, "`$1`.")}`
    case "throws":
      return `Throws ${text.replace(/^QuorateError,? ?/, "")}`
    case "returns":
      return `Returns ${text}`
    default:
      return text.replace(/^(\S+) (?:- )?/, "`$1`: ")
  }
}
