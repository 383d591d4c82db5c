/** Makes the API reference from the exports of each entry of the package and their doc comments. */

import { globSync } from "node:fs"
import { basename, sep } from "node:path"

import { ROOT } from "../../cluster/programs.ts"
import packageJson from "../../package.json" with { type: "json" }
import { type Declaration, declarationsOf, exportsOf } from "./declarations.ts"
import { commentAsLine, commentAsParagraphs } from "./doc-comment.ts"
import { table } from "./markdown.ts"
import { headOf, type Member, membersOf, withTypesSpelledOut } from "./members.ts"

const INDEX = "src/index.ts"
/**
 * The exports and the session's methods, by task. What most applications need comes first. The
 * calls of the first task have a section each, and the other methods share one table per task,
 * unless they are too long for a row.
 */
const TASKS: Readonly<Record<string, string>> = {
  "Main calls": `openSession session.ensureLogin session.fetch session.getToken session.status
    session.subscribe session.signOut session.logout session.close`,
  Devices: `session.invite session.join session.setWitnessStorage session.removeMember session.leave
    session.becomeWitness session.harden session.suspend session.resume InviteOptions OpenInvitation
    InvitationEnd InvitedMember PairingAttempt Joiner JoinSessionOptions RemovalOptions Removal`,
  Status: `describeStage describeDevices session.perform StageDescription DeviceDescription StageAction
    PerformOptions ClusterStatus Stage MemberStatus IfClosed
    SessionEvent AttemptEvent StageStatus stageTexts StageTexts AllStageTexts OwnTexts Language
    Reason`,
  Errors: `ErrorKind QuorateError isQuorateError describeError ErrorCode PendingRefreshError`,
  "Session options": `SessionOptions ProviderOptions ClusterOptions KeyHolder Session`,
  Tokens: `session.idToken session.peekToken session.for GetTokenOptions Token IdTokenOptions IdToken
    TokenTarget ViewOptions TargetSession requestHeaders RequestLine`,
  Logins: `session.login session.catchUp session.takeRedirect EnsureLoginOptions LoginOptions LoginStep ServerTokens
    TokenResponse LogoutOptions LoginEnd`,
  Repair: `session.takeOver session.recover session.setProvider RecoverOptions ProviderChange`,
  "Custom pairing": `session.leaveTicket session.admitMember joinCluster JoinClusterOptions JoinStep Joined
    Inviter prepareJoin JoinOptions Joining Newcomer`,
  "Sessions without a profile": `GatewaySessionOptions FollowerSessionOptions FollowedTool
    FleetSessionOptions FleetStoreOptions FleetKey openAccounts AccountsOptions Accounts`,
}
const INTRODUCTIONS: Readonly<Record<string, string>> = {
  Devices:
    "To add a device, call `session.invite()` on one that has the login. On the new device, pass " +
    "the invitation's `ticket` to `session.join`.",
  Repair:
    "quorate recovers from most failures by itself. These calls are for those that need a " +
    "decision: see [Troubleshooting](../troubleshooting.md).",
  Errors:
    "Handle an error by its `kind`, and show it with `describeError`. Use its `code` only to " +
    "single out one case.",
  "Custom pairing":
    "Most applications need only [a ticket](#devices). These calls join without opening a " +
    "session, or through the application's own channel.",
}
/** Exports whose members are described elsewhere. */
const SUMMARIES: Readonly<Record<string, string>> = {
  Session:
    "What `openSession` returns. Its methods are listed by task, from the [main calls](#main-calls) on.",
  ErrorCode: "One of the stable codes in [Errors and causes](errors.md#errors).",
}
/**
 * Its exports are only named, because no option of the library accepts the ports that they test.
 */
const SIMULATOR = "quorate/testing"
/** A member whose signature and description are longer gets a section instead of a row. */
const ROW_LENGTH_MAX = 390

/** The exports of `quorate`. @throws Error if an export or method belongs to no task. */
export function apiReference(): string {
  const tasks = Object.entries(TASKS).map(([task, names]) => ({ task, names: names.split(/\s+/) }))
  const all = [...exportsOf(INDEX), ...sessionMethods().map(({ name }) => name)]
  const lacking = all.filter((one) => !tasks.some(({ names }) => names.includes(one)))
  if (lacking.length > 0)
    throw new Error(`Add ${lacking.join(", ")} to a task in scripts/reference/api.ts`)
  const [main, ...others] = tasks
  const calls = main?.names ?? []
  return [
    `Most applications need only these calls: ${calls.map((name) => link(`\`${name}\``)).join(", ")}.`,
    `The rest is grouped by task: ${others.map(({ task }) => link(task)).join(", ")}.`,
    `## ${main?.task}`,
    ...calls.flatMap((name) => (isMethod(name) ? methodSection(name) : section(name, INDEX))),
    ...others.flatMap(({ names, task }) => taskSection(task, names)),
  ].join("\n\n")
}

const link = (heading: string): string =>
  `[${heading}](#${heading.toLowerCase().replaceAll(/[`.]/g, "").replaceAll(" ", "-")})`

const isMethod = (name: string): boolean => name.startsWith("session.")

function sessionMethods(): readonly Member[] {
  return membersOf(declarationsOf("Session", INDEX)[0]).map((one) => ({
    ...one,
    name: `session.${one.name}`,
    signature: `session.${one.signature.replace(/this: void(?:, )?/, "")}`,
  }))
}

const overloadsOf = (method: string): readonly Member[] =>
  sessionMethods().filter(({ name }) => name === method)

function methodSection(name: string): readonly string[] {
  return memberSection(`### \`${name}\``, overloadsOf(name))
}

function memberSection(heading: string, overloads: readonly Member[]): readonly string[] {
  const parts = overloads.flatMap(({ comment, file, signature }) => [
    // Each alternative that has a comment gets its own line.
    codeBlock(withTypesSpelledOut(file, signature).replaceAll("*/ | ", "*/\n  | ")),
    ...commentAsParagraphs(comment),
  ])
  return [heading, ...parts]
}

function taskSection(task: string, names: readonly string[]): readonly string[] {
  return [
    `## ${task}`,
    INTRODUCTIONS[task] ?? [],
    listOf(names.filter(isMethod).flatMap(overloadsOf), (method) => `### \`${method}\``),
    names.filter((name) => !isMethod(name)).flatMap((name) => section(name, INDEX)),
  ].flat()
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
  const summary = file === INDEX ? SUMMARIES[name] : undefined
  return [
    `### \`${name}\``,
    summary ?? declarationsOf(name, file).flatMap((one) => describe(name, one)),
  ].flat()
}

function describe(name: string, declaration: Declaration): readonly string[] {
  const { comment, file, node } = declaration
  const about = commentAsParagraphs(comment)
  return node.type === "TSInterfaceDeclaration" || node.type === "ClassDeclaration"
    ? [...about, ...listOf(membersOf(declaration), (member) => `#### \`${name}.${member}\``)]
    : [codeBlock(headOf(file, node)), ...about]
}

const codeBlock = (code: string): string => `\`\`\`typescript\n${code}\n\`\`\``

/** Returns a table of the short members, and then a section for each long one with its overloads. */
function listOf(all: readonly Member[], headingOf: (path: string) => string): readonly string[] {
  const members = all.filter(({ comment }) => !comment.includes("@internal"))
  const long = new Set(
    members.filter((one) => rowOf(one).join("").length > ROW_LENGTH_MAX).map(pathOf),
  )
  const rows = members.filter((one) => !long.has(pathOf(one))).map(rowOf)
  const sections = [...long].flatMap((path) =>
    memberSection(
      headingOf(path),
      members.filter((one) => pathOf(one) === path),
    ),
  )
  return rows.length === 0 ? sections : [table(["Member", "Description"], rows), ...sections]
}

/** Returns a name such as `cluster.gateway`. */
const pathOf = ({ signature }: Member): string =>
  signature.replace(/[:(<].*/, "").replaceAll("?", "")

function rowOf({ comment, file, signature }: Member): readonly string[] {
  const code = withTypesSpelledOut(file, signature).replaceAll("|", String.raw`\|`)
  return [code.includes("`") ? `\`\` ${code} \`\`` : `\`${code}\``, commentAsLine(comment)]
}
