/** Makes the API reference from the exports of each entry of the package and their doc comments. */

import { globSync } from "node:fs"
import { basename, sep } from "node:path"

import { ROOT } from "../../cluster/programs.ts"
import packageJson from "../../package.json" with { type: "json" }
import {
  type Declaration,
  declarationsOf,
  exportsOf,
  membersOf,
  withTypesSpelledOut,
} from "./declarations.ts"
import { commentAsLine, commentAsParagraphs } from "./doc-comment.ts"
import { table } from "./markdown.ts"

const INDEX = "src/index.ts"
/** What most applications need comes first. The other exports follow in alphabetical order. */
const FIRST = [
  "openSession",
  "SessionOptions",
  "ProviderOptions",
  "ClusterOptions",
  "Session",
  "GetTokenOptions",
  "Token",
  "LoginOptions",
  "InviteOptions",
  "joinCluster",
  "JoinClusterOptions",
]

/** The exports of `quorate`. */
export function apiReference(): string {
  const others = exportsOf(INDEX)
    .filter((name) => !FIRST.includes(name))
    .toSorted((a, b) => a.localeCompare(b, "en"))
  const index = [...FIRST, ...others].map((name) => `[\`${name}\`](#${name.toLowerCase()})`)
  return [
    index.join(", "),
    "## Sessions, logins and members",
    ...FIRST.flatMap((name) => section(name, INDEX)),
    "## Other exports",
    ...others.flatMap((name) => section(name, INDEX)),
  ].join("\n\n")
}

/** The exports of all other entries, such as `quorate/fetch`. */
export function entryReference(): string {
  const shown = new Set(exportsOf(INDEX).map((name) => identityOf(name, INDEX)))
  const parts = otherEntries().flatMap(([entry, file]) => {
    const names = exportsOf(file)
    const repeated = names.filter((name) => shown.has(identityOf(name, file)))
    const own = names.filter((name) => !repeated.includes(name))
    for (const name of own) shown.add(identityOf(name, file))
    const also = `Also exports ${repeated.map((name) => `\`${name}\``).join(", ")}.`
    return [
      `## \`${entry}\``,
      ...(repeated.length > 0 ? [also] : []),
      ...own.flatMap((name) => section(name, file)),
    ]
  })
  return parts.join("\n\n")
}

const identityOf = (name: string, file: string): string =>
  `${declarationsOf(name, file)[0].file} ${name}`

/** Each entry's import path and source file. */
function otherEntries(): readonly (readonly [entry: string, file: string])[] {
  return Object.entries(packageJson.exports).flatMap(([path, conditions]) => {
    if (path === "." || typeof conditions === "string") return []
    const files = globSync(conditions["quorate-source"], { cwd: ROOT }).toSorted()
    return files.map((file) => {
      const entry = path.replace(".", "quorate").replace("*", basename(file, ".ts"))
      return [entry, file.replaceAll(sep, "/")] as const
    })
  })
}

function section(name: string, file: string): readonly string[] {
  return [`### \`${name}\``, ...declarationsOf(name, file).flatMap(describe)]
}

function describe(declaration: Declaration): readonly string[] {
  const { comment, text } = declaration
  const about = commentAsParagraphs(comment)
  if (/^export (?:interface|class) /.test(text)) return [...about, ...tableOf(declaration)]
  const code = /^export (?:async )?function/.test(text) ? signatureOf(text) : text
  const plain = code
    .replace(/^export /, "")
    .replaceAll(/\breadonly (?=\w+\??:)| \| undefined\b/g, "")
  return [`\`\`\`typescript\n${plain.trim()}\n\`\`\``, ...about]
}

/** Returns the signature of a function, with the line breaks of oxfmt. */
function signatureOf(text: string): string {
  const [signature = text] =
    /^[^]*?^(?:export |[)}]).*\): .*(?= \{$)|^[^]*?^\): .*(?= \{$)/m.exec(text) ?? []
  return signature.replace(/^export (?:async )?function /, "")
}

function tableOf(declaration: Declaration): readonly string[] {
  const rows = membersOf(declaration)
    .filter((member) => !member.comment.includes("@internal"))
    .map((member) => {
      const signature = withTypesSpelledOut(member).replaceAll("|", String.raw`\|`)
      return [
        signature.includes("`") ? `\`\` ${signature} \`\`` : `\`${signature}\``,
        commentAsLine(member.comment),
      ]
    })
  return rows.length === 0 ? [] : [table(["Member", "Description"], rows)]
}
