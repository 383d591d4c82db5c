// The numbers and names here are stored and sent, so they can never change.

import * as fc from "fast-check"
import { expect, test } from "vitest"

import type { Failure } from "../../../src/core/refresh/failure.ts"
import {
  disputing,
  hasKnownHistory,
  rankOfSends,
  type SendCount,
} from "../../../src/core/refresh/send-count.ts"
import {
  decodeLockName,
  decodeProposal,
  encodeLockName,
  meaningOf,
  type ProposalMeaning,
  proposalName,
} from "../../../src/io/wire/proposal-name.ts"
import {
  decodeCause,
  encodeCause,
  packDoubt,
  unpackDoubt,
} from "../../../src/io/wire/released-failures.ts"

test.each<[number, string, SendCount, boolean]>([
  [1, "no_response", 1, true],
  [1, "sent_before", 1, true],
  [2, "no_response", "unknown", false],
  [3, "no_response", 2, true],
  [4, "sent_before", 3, false],
])(
  "sends: %i with the cause %s means %j, and a known history: %j",
  (sends, cause, count, isKnown) => {
    const doubt = unpackDoubt({ cause, sends })

    expect([doubt.sends, hasKnownHistory(doubt)]).toEqual([count, isKnown])
    expect(packDoubt(doubt)).toEqual({ cause, sends })
  },
)

test.each([
  [0, 2],
  [1, 2],
  [2, 3],
  [3, 4],
])("a journal that disputes sends: %i reports %i, which is newer", (stored, reported) => {
  const { cause, sends } = unpackDoubt({ cause: "no_response", sends: stored })

  expect(packDoubt({ cause, sends: disputing(sends) }).sends).toBe(reported)
  expect(rankOfSends(disputing(sends))).toBeGreaterThan(rankOfSends(sends))
})

const REFUSALS = {
  attempts: 2,
  reason: "place",
  networks: ["cafe1", "offic"],
  isOlder: false,
} as const
const OVERTAKEN = { ...REFUSALS, networks: [], isOlder: true, hasLaterCause: true }

test.each<[string, Failure]>([
  ["http_429", { cause: "http_429" }],
  ["later_3c_http_429", { cause: "http_429", askedMs: 7_200_000 }],
  ["refused_2_place_cafe1offic_ip_restricted", { cause: "ip_restricted", refusals: REFUSALS }],
  [
    "later_1_paused_2_place_x_http_403",
    { cause: "http_403", askedMs: 60_000, refusals: { ...REFUSALS, networks: [], isOlder: true } },
  ],
  ["paused_2_place_x_then_http_521", { cause: "http_521", refusals: OVERTAKEN }],
  ["paused_2_place_x_upper_eai_again", { cause: "EAI_AGAIN", refusals: OVERTAKEN }],
  ["later_03_http_429", { cause: "later_03_http_429" }],
])("the cause %s means %j", (packed, failure) => {
  expect(decodeCause(packed)).toEqual(failure)
  expect(encodeCause(failure)).toBe(packed)
})

test.each([
  { cause: "UNABLE_TO_GET_ISSUER_CERT_LOCALLY" },
  { cause: "temporarily_unavailable", askedMs: 7_200_000 },
])("the later cause $cause displaces the older networks", (failure) => {
  const networks = ["cafe1", "offic", "home1"]
  const refusals = { ...OVERTAKEN, reason: "unclear", networks } as const

  expect(decodeCause(encodeCause({ ...failure, refusals }))).toEqual({
    ...failure,
    refusals: { ...refusals, networks: ["cafe1"] },
  })
})

test("every cause is packed again as it was read", async () => {
  const word = fc.constantFrom(
    "later",
    "later_0",
    "later_zzzzzzz",
    "refused_9_early",
    "paused_0_place",
    "paused_1_early_x_then",
    "paused_1_early_x_upper",
    "x",
    "07",
    "cafe1x",
  )
  const causes = fc.array(word, { minLength: 1, maxLength: 6 }).map((words) => words.join("_"))

  await fc.assert(
    fc.property(causes, (cause) => {
      expect(encodeCause(decodeCause(cause))).toBe(cause)
    }),
    { seed: 1, numRuns: 1_000 },
  )
})

test.each([
  ["run.1", { proposal: "run.1" }],
  ["recovery 7", { proposal: "7", awaitsLogin: true }],
] as const)("the lock %s means %j", (name, fields) => {
  expect(decodeLockName(name)).toEqual(fields)
  expect(encodeLockName(fields)).toBe(name)
})

test.each<[string, ProposalMeaning]>([
  ["run.1", { type: "plain" }],
  ["level.12.run.1", { type: "level", level: 12 }],
  ["run.1.aB3_-aB3_-a", { type: "target", hash: "aB3_-aB3_-a" }],
  ["run.1.revokes", { type: "revoking-logout" }],
])("the proposal %s means %j", (name, meaning) => {
  expect(meaningOf(name)).toEqual(meaning)
  expect(proposalName("run.1", meaning)).toBe(name)
})

test("a level counts only at the beginning of a name, and without a leading zero", () => {
  expect(meaningOf("run.level.2.1")).toEqual({ type: "plain" })
  expect(decodeProposal("level.2.run.1").level).toBe(2)
  expect(decodeProposal("level.02.run.1").level).toBeNull()
})
