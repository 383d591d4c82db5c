import { expect, test } from "vitest"
import {
  keyOfTarget,
  parametersAndTargets,
  readTargets,
  refreshParametersForTarget,
  type TokenTarget,
} from "../../../src/core/oauth/targets.ts"
import {
  serverCodeFromTargetCause,
  targetRejectionCause,
} from "../../../src/core/oauth/answers/refused-target.ts"

const A = { resource: "https://a.example" }
const B = { resource: "https://b.example" }

test("the first API that a login names is that of its first token, and the others may be asked for", () => {
  const { value } = parametersAndTargets({ targets: [A, B, { scope: "read" }] }) as {
    value: unknown
  }

  expect(value).toEqual({
    terms: { parameters: [["resource", A.resource]] },
    target: A,
    targets: [B, { scope: "read" }],
  })
})

test("a login that names scopes alone keeps them all in its first token, and has refresh parameters that 0.1.0 cannot refresh", () => {
  expect(parametersAndTargets({ targets: [{ scope: "write read" }] })).toEqual({
    ok: true,
    value: { terms: { parameters: [] }, targets: [{ scope: "read write" }] },
  })
  expect(parametersAndTargets({})).toEqual({ ok: true, value: { terms: null } })
})

test("a refresh for another API keeps the login's other refresh parameters, and one for a scope the API, too", () => {
  const refreshParameters = {
    parameters: [
      ["resource", A.resource],
      ["tenant", "t"],
    ],
  } as const

  expect(refreshParametersForTarget(refreshParameters, null)).toBe(refreshParameters)
  expect(refreshParametersForTarget(refreshParameters, B)?.parameters).toEqual([
    ["resource", B.resource],
    ["tenant", "t"],
  ])
  expect(refreshParametersForTarget(refreshParameters, { scope: "read" })?.parameters).toEqual([
    ["scope", "read"],
    ["resource", A.resource],
    ["tenant", "t"],
  ])
})

test.each<[TokenTarget[], string]>([
  [[{}], "each must have a resource, an audience or a scope"],
  [[{ resource: "notes" }], "must be an absolute URI"],
  [[{ scope: " " }], "must not be empty"],
  [Array.from({ length: 17 }, (_, at) => ({ audience: `api ${at}` })), "at most 16"],
])("the targets %j of a login are rejected with their fault", (targets, problem) => {
  expect(readTargets(targets)).toMatchObject({
    ok: false,
    problem: expect.stringContaining(problem),
  })
})

test("the order of a target's scopes does not matter", () => {
  const keys = ["read write", "write  read read"].map((scope) => {
    const read = readTargets([{ scope }])
    return read.ok ? read.value.map(keyOfTarget) : []
  })

  expect(keys[0]).toEqual(keys[1])
})

test("an error about one API does not end the login, and an error about the client or the login does", () => {
  const refusal = targetRejectionCause({ type: "misconfigured", cause: "invalid_scope" }) ?? ""

  expect(serverCodeFromTargetCause(refusal)).toBe("invalid_scope")
  expect(targetRejectionCause({ type: "rejected", cause: "consent_required" })).not.toBeNull()
  expect(targetRejectionCause({ type: "rejected", cause: "invalid_grant" })).toBeNull()
  expect(targetRejectionCause({ type: "misconfigured", cause: "invalid_client" })).toBeNull()
  expect(serverCodeFromTargetCause("invalid_scope")).toBeNull()
})
