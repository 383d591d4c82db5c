/**
 * Every cause that can appear in the source code has a text. These tests are separate from
 * `describe.test.ts` because they read the source code, which `npm run mutants` changes.
 */

import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"

import { describe, expect, test } from "vitest"

import { codesOf, REFUSAL_KINDS } from "../../../src/core/oauth/servers/refusals.ts"
import { describeStage, reasonOf } from "../../../src/core/status/describe.ts"
import { stageTexts } from "../../../src/core/status/texts.ts"
import { STAGES, laptopStatus } from "../refresh/fixtures.ts"

const SRC = join(import.meta.dirname, "../../../src")
const read = (path: string): string => readFileSync(join(SRC, path), "utf8")
const HAN = /\p{Script=Han}/u

const MADE = [
  // Finds a cause that is a field's value, a variable's value or a default.
  /\b(?:cause|trouble)(?:: | = )"(\w+)"/g,
  /\b(?:away|causeWithoutQuorum)(?: \?\?|:.*) "(\w+)"/g,
  // Finds the causes in calls of the functions that create stages, doubts and failures.
  /\b(?:stageNow|stageWhileWaiting)\((?:"\w+"|view), "(\w+)"/g,
  /\bstageNow\(.*\? "(\w+)" : "\w+"\)/g,
  /\bdoubt\(lock, "(\w+)"/g,
  /(?:#end|explain)\("(\w+)"/g,
  /return "([A-Z_]+)"/g,
] as const

/** Returns every cause that is written as a string in the source code. */
function spokenCauses(patterns: readonly RegExp[] = MADE): readonly string[] {
  const folders = [
    "member",
    "core/refresh",
    "core/status",
    "core/oauth",
    "session",
    "../packages/fleet/src/member",
  ]
  const files = globSync(
    [
      ...folders.map((folder) => `${folder}/**/*.ts`),
      "../packages/fleet/src/*.ts",
      "../packages/remote/src/**/*.ts",
      "io/{oauth/exchange,http/target}.ts",
    ],
    {
      cwd: SRC,
    },
  )
  const texts = files.map((path) => read(path))
  return [
    ...new Set(
      texts.flatMap((text) =>
        patterns.flatMap((made) => [...text.matchAll(made)].map((at) => at[1] ?? "")),
      ),
    ),
  ].filter((word) => word !== "none" && !STAGES.some((stage) => stage === word))
}

/**
 * Errors that a process may meet while it looks for its member; the others are made for callers.
 */
function errors(): readonly string[] {
  const union = /export type ErrorCode =([\s\S]*?)\n\n/.exec(read("core/base/errors.ts"))?.[1] ?? ""
  const callers = new Set([
    "LOGIN_REQUIRED",
    "NO_VALID_TOKEN",
    "NO_ID_TOKEN",
    "TARGET_UNKNOWN",
    "TARGET_REFUSED",
    "PENDING_REFRESH",
    "DECLINED",
    "LOGIN_FAILED",
    "UPDATE_NEEDED",
    "CANNOT_LISTEN",
    "NO_BROWSER",
    "BAD_TICKET",
    "PAIRING_LOCKED",
    "AWS_REFUSED",
    "AWS_UNAVAILABLE",
  ])
  return [...union.matchAll(/"([A-Z_]+)"/g)]
    .map(([, code = ""]) => code)
    .filter((code) => !callers.has(code))
    .map((code) => code.toLowerCase())
}

const SYSTEM = ["ECONNREFUSED", "ECONNRESET", "ENOTFOUND", "EAI_AGAIN", "ENETUNREACH", "ETIMEDOUT"]
const TLS = ["CERT_HAS_EXPIRED", "UNABLE_TO_VERIFY_LEAF_SIGNATURE", "ERR_TLS_CERT_ALTNAME_INVALID"]
const STATUSES = [100, 302, 400, 403, 404, 409, 429, 500, 503, 599].map((code) => `http_${code}`)
const ENTRA = ["aadsts70008", "aadsts700016", "aadsts50196"]

describe("causes of a stage", () => {
  const spoken = spokenCauses()
  const causes = [
    ...spoken,
    ...REFUSAL_KINDS.flatMap((kind) => codesOf(kind)),
    ...errors(),
    ...SYSTEM,
    ...TLS,
    ...STATUSES,
    ...ENTRA,
  ]

  test("the search for causes in the source finds the known ones", () => {
    const some = ["no_quorum", "stuck", "holder_away", "host_lost", "courier_died", "TIMEOUT"]
    expect(spoken).toEqual(expect.arrayContaining(some))
    expect(causes).toEqual(expect.arrayContaining(["invalid_grant", "slow_down", "store_fenced"]))
    expect(causes.length).toBeGreaterThan(120)
  })

  const pairs = STAGES.flatMap((stage) => causes.map((cause) => [stage, cause] as const))

  test("every cause has a text for every stage, in both languages", () => {
    const wordless = pairs.filter(([stage, cause]) => {
      const english = describeStage(laptopStatus(stage, cause))
      const chinese = describeStage(laptopStatus(stage, cause), stageTexts("zh-Hans"))
      return !(
        reasonOf(stage, cause) !== "other" &&
        /^[a-z][^{}]+$/.test(english.detail ?? "") &&
        HAN.test(chinese.title) &&
        HAN.test(chinese.detail ?? "") &&
        (english.action === null || HAN.test(chinese.action ?? "")) &&
        !/[{}]/.test(Object.values(chinese).join(""))
      )
    })

    expect(wordless).toEqual([])
  })
})

test("each pattern still finds a cause, so that a rename in the source can't hide one", () => {
  expect(MADE.filter((made) => spokenCauses([made]).length === 0)).toEqual([])
})
