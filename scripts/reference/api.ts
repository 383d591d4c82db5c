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
/** The exports by task. In each group, what most applications need comes first. */
const TASKS: Readonly<Record<string, string>> = {
  "Open a session": `openSession SessionOptions ProviderOptions ClusterOptions Session KeyHolder
    ProviderChange`,
  "Get tokens": `GetTokenOptions Token IdTokenOptions IdToken TokenTarget TargetSession
    requestHeaders RequestLine`,
  "Log in and out": `EnsureLoginOptions LoginOptions LoginStep ServerTokens TokenResponse
    LogoutOptions LoginEnd`,
  "Add and remove devices": `InviteOptions OpenInvitation InvitationEnd InvitedMember Newcomer
    PairingAttempt joinCluster JoinClusterOptions Joined prepareJoin JoinOptions Joining Joiner
    Inviter RecoverOptions RemovalOptions Removal`,
  "Show the status": `ClusterStatus Stage MemberStatus IfClosed SessionEvent AttemptEvent
    describeStage StageDescription StageStatus stageTexts StageTexts AllStageTexts OwnTexts Language
    Reason`,
  "Handle errors": `QuorateError isQuorateError ErrorCode ErrorKind PendingRefreshError
    describeError`,
  "Work without a profile": `GatewaySessionOptions FollowerSessionOptions FollowedTool
    FleetSessionOptions FleetStoreOptions FleetKey openAccounts AccountsOptions Accounts`,
}
/**
 * Its exports are only named, because no option of the library accepts the ports that they test.
 */
const SIMULATOR = "quorate/testing"

/** The exports of `quorate`. @throws Error if one belongs to no task. */
export function apiReference(): string {
  const tasks = Object.entries(TASKS).map(([task, names]) => ({ task, names: names.split(/\s+/) }))
  const lacking = exportsOf(INDEX).filter((one) => !tasks.some(({ names }) => names.includes(one)))
  if (lacking.length > 0)
    throw new Error(`Add ${lacking.join(", ")} to a task in scripts/reference/api.ts`)
  const link = (name: string): string => `[\`${name}\`](#${name.toLowerCase()})`
  const index = tasks.map(({ names, task }) => [task, names.map(link).join(", ")])
  return [
    table(["Task", "Exports"], index),
    ...tasks.flatMap(({ names, task }) => [
      `## ${task}`,
      ...names.flatMap((name) => section(name, INDEX)),
    ]),
  ].join("\n\n")
}

/** The exports of all other entries, such as `quorate/fetch`. */
export function entryReference(): string {
  const shown = new Set(exportsOf(INDEX).map((name) => identityOf(name, INDEX)))
  const parts = otherEntries().flatMap(([entry, file]) => {
    const names = exportsOf(file)
    if (entry === SIMULATOR) return [`## \`${entry}\``, simulatorText(names)]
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

const simulatorText = (names: readonly string[]): string =>
  "The simulator and the test suites of quorate's internal interfaces. They are meant for " +
  "contributors, and documented in their source. To test an application, use the authorization " +
  `server below. Exports ${names.map((name) => `\`${name}\``).join(", ")}.`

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
