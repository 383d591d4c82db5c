import { expect, test } from "vitest"
import {
  keyOfTarget,
  loginPageParameters,
  nameOfTarget,
  parametersAndTargets,
  readTargets,
  refreshParametersForTarget,
  scopeIncludingTargets,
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
  [[{ audience: "café" }], "must be printable ASCII"],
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

test("a login's only resource is the target of its first token, and isn't listed again", () => {
  expect(parametersAndTargets({ ...A, targets: [B, A] })).toEqual({
    ok: true,
    value: { terms: { parameters: [["resource", A.resource]] }, target: A, targets: [B] },
  })
})

test("a login is rejected if its targets are too long for a log entry", () => {
  expect(parametersAndTargets({ targets: [{ audience: "x".repeat(8_193) }] })).toEqual({
    ok: false,
    problem: "targets: must not have more than 8192 characters",
  })
})

test("the login page is told of every resource once", () => {
  const terms = { parameters: [["resource", A.resource]] } as const
  const targets = [B, { ...A, scope: "read" }, { scope: "write" }]

  expect(loginPageParameters({ terms, target: A, targets })).toEqual({
    resources: [A.resource, B.resource],
    parameters: {},
  })
})

test("the login page is told of the first audience only", () => {
  const login = { target: { audience: "notes" }, targets: [{ audience: "mail" }] }

  expect(loginPageParameters(login)).toEqual({ resources: [], parameters: { audience: "notes" } })
})

test.each<[string | null, TokenTarget[], string | null]>([
  [null, [A], null],
  ["openid", [A], "openid"],
  [null, [{ scope: "read" }], "read"],
  ["openid read", [A, { scope: "read write" }], "openid read write"],
])("a login with the scope %j and the targets %j asks for %j", (scope, targets, asked) => {
  expect(scopeIncludingTargets(scope, targets)).toBe(asked)
})

test.each<[TokenTarget, string]>([
  [{ ...A, audience: "notes", scope: "read" }, A.resource],
  [{ audience: "notes", scope: "read" }, "notes"],
  [{ scope: "read" }, "read"],
])("users see the target %j as %s", (target, name) => {
  expect(nameOfTarget(target)).toBe(name)
})
