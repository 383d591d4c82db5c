/** Makes the tables of error codes and causes for docs/reference/errors.md. */

import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"

import { type CauseGroup, OWN_CAUSES } from "../../src/core/refresh/causes.ts"
import { protocolFixes, type StorageProblem } from "../../src/core/status/storage-texts.ts"
import { stageTexts } from "../../src/core/status/texts.ts"
import { type GatewayCode, problem } from "../../packages/gateway/src/problem.ts"
import { ROOT } from "../../cluster/programs.ts"
import { declarationsOf } from "./declarations.ts"
import { inMarkdown, table } from "./markdown.ts"
import { literalsOf } from "./members.ts"

export function errorReference(): string {
  const kinds = kindsOfCodes()
  const own = codesOf("ErrorCode", "src/core/base/errors.ts").map(([code = "", about = ""]) => {
    const thrown = kinds.get(code)
    if (thrown === undefined) throw new Error(`nothing in src throws ${code}`)
    return [`\`${code}\``, [...thrown].join(", "), about]
  })
  const ofGateway = codesOf("GatewayCode", "packages/gateway/src/problem.ts").map(
    ([code = "", about = ""]) => [
      `\`${code}\``,
      String(problem(code as GatewayCode, "").status),
      about,
    ],
  )
  return [
    table(["Code", "Kind", "Meaning"], own),
    "Only the gateway returns these codes:",
    table(["Code", "HTTP status", "Meaning"], ofGateway),
  ].join("\n\n")
}

/** Returns the members of a union type, each with the comment after it. */
function codesOf(type: string, file: string): readonly (readonly string[])[] {
  return [...literalsOf(declarationsOf(type, file)[0])].map(([code, about]) => {
    if (about === "") throw new Error(`${type}: ${code} has no comment`)
    return [code, inMarkdown(about)]
  })
}

/**
 * Finds the kinds with which the source throws each code: `new QuorateError("TIMEOUT", "retryable"`
 * or `retryableError("TIMEOUT"`.
 */
export function kindsOfCodes(): ReadonlyMap<string, ReadonlySet<string>> {
  const kinds = new Map<string, Set<string>>()
  const kind = "(usage|login|retryable|store|refused|internal)"
  const made = new RegExp(`"([A-Z_]+)",\\s*"${kind}"|\\b${kind}Error\\(\\s*"([A-Z_]+)"`, "g")
  for (const path of globSync("{src,packages/*/src}/**/*.ts", { cwd: ROOT }).toSorted()) {
    for (const found of readFileSync(join(ROOT, path), "utf8").matchAll(made)) {
      const [, code = found[4] ?? "", named = found[3] ?? ""] = found
      kinds.set(code, (kinds.get(code) ?? new Set()).add(named))
    }
  }
  return kinds
}

/** Makes the table with the texts that users see for each cause. */
export function causeReference(): string {
  const { actions, details } = stageTexts()
  const rows = (Object.keys(OWN_CAUSES) as CauseGroup[]).map((reason) => [
    OWN_CAUSES[reason].map((cause) => `\`${cause}\``).join(", "),
    inMarkdown(details[reason].replace(/ \(\{code\}\)/, "")),
    inMarkdown((actions[reason] ?? "").replace("{device}", "the named device")),
  ])
  return table(["Cause", "Explanation for the user", "Suggested action"], rows)
}

/** Makes the table with the texts that users see for each problem of the storage witness. */
export function storageProblemReference(): string {
  const { unknown: _, ...problems } = stageTexts().storageProblems
  const rows = Object.entries(problems).map(([name, [cause, fix]]) => {
    const overProtocol = protocolFixes(name as StorageProblem, fix)
    const fixes = Object.entries(overProtocol).map(([protocol, text]) => `${protocol}: ${text}`)
    return [`\`${name}\``, inMarkdown(cause), inMarkdown([fix, ...fixes].join(". "))]
  })
  return table(["Problem", "Explanation for the user", "Fix"], rows)
}
