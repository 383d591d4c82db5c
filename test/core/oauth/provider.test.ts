import { expect, test } from "vitest"

import { formatReplayPolicy, parseReplayPolicy } from "../../../src/core/oauth/policy.ts"
import {
  CLIENTS_MAX,
  differingIdentity,
  findProvider,
  hasSameCredentials,
  inKnownSpelling,
  isClientIdentity,
  type KnownProvider,
  relationTo,
  replayPolicyFor,
  withProvider,
} from "../../../src/core/oauth/provider.ts"
import { formAsJson, isRequestFormat } from "../../../src/core/oauth/request-format.ts"
import type { ProviderSettings } from "../../../src/core/oauth/types.ts"

const CLIENT = {
  issuer: "https://a.example",
  tokenEndpoint: "https://a.example/token",
  clientId: "app",
}

test.each([
  [{ issuer: null }, null],
  [{ issuer: "https://b.example" }, "issuer"],
  [{ issuer: "HTTPS://A.example:443/", tokenEndpoint: "https://A.example/token" }, null],
  [{ issuer: "https://a.example/tenant" }, "issuer"],
  [{ issuer: "https://a.example:8443" }, "issuer"],
  [{ tokenEndpoint: "https://a.example/token/" }, "tokenEndpoint"],
  [{ tokenEndpoint: null }, "tokenEndpoint"],
  [{ issuer: null, tokenEndpoint: "https://a.example/v2/token" }, "tokenEndpoint"],
  [{ clientId: "next" }, "clientId"],
])("a provider with %o differs in %s", (change, field) => {
  expect(differingIdentity(CLIENT, { ...CLIENT, ...change })).toBe(field)
  expect(differingIdentity({ ...CLIENT, ...change }, CLIENT)).toBe(field)
})

function settingsWith(text: string, clientId = CLIENT.clientId): ProviderSettings {
  const policy = parseReplayPolicy(text)
  if (!policy.ok) throw new Error(policy.problem)
  return {
    ...CLIENT,
    clientId,
    clientAuthentication: "none",
    scope: null,
    replayPolicy: policy.value,
  }
}

test.each([
  ["multi-use", null, "multi-use", "strict"],
  ["multi-use", "multi-use", "multi-use", "multi-use"],
  ["multi-use", "strict", "strict", "strict"],
  ["multi-use", "confirm", "confirm", "confirm"],
  ["multi-use", "idempotent", "strict", "strict"],
  ["reject", "multi-use", "reject", "strict"],
  ["strict", "grace:30:same", "strict", "grace:30:same"],
  ["grace:10:new", "grace:30:same", "grace:10:new", "grace:30:same"],
  ["grace:30:same", "grace:10:same", "grace:10:same", "grace:10:same"],
  ["grace:30", null, "grace:30:new", "strict"],
])(
  "with %s in the log and %s of its own, a device follows %s, and %s for a moved login",
  (agreed, own, ...expected) => {
    const policies = ["app", "moved"].map((clientId) => {
      const settings = settingsWith(own ?? "strict", clientId)
      const provider = { settings, clientSecret: null, isPolicyOpen: own === null }
      return formatReplayPolicy(replayPolicyFor(settings, settingsWith(agreed), provider))
    })

    expect(policies).toEqual(expected)
  },
)

test("a client or a format with an addition of a later release is not understood", () => {
  expect([CLIENT, { ...CLIENT, tenant: "x" }].map(isClientIdentity)).toEqual([true, false])
  expect(
    [{ encoding: "json" }, { encoding: "cbor" }, { method: "GET" }].map(isRequestFormat),
  ).toEqual([true, false, false])
})

test("a repeated parameter becomes a list in JSON", () => {
  const form = [...new URLSearchParams("resource=a&scope=x+y&resource=b")]

  expect(JSON.parse(formAsJson(form))).toEqual({ resource: ["a", "b"], scope: "x y" })
})

function providerOf(clientId: string): KnownProvider {
  return { settings: settingsWith("strict", clientId), clientSecret: null }
}

test.each([
  ["app", undefined, "same"],
  ["next", undefined, "unknown"],
  ["next", [CLIENT], "replaced"],
  ["next", [{ ...CLIENT, tokenEndpoint: "https://b.example/token" }], "unknown"],
])("to the client %s that replaces %j, a login's client is %s", (clientId, replaces, expected) => {
  expect(relationTo({ ...providerOf(clientId), replaces }, CLIENT)).toBe(expected)
})

test("a device remembers the newest settings of its most recent clients", () => {
  const known = Array.from({ length: CLIENTS_MAX }, (_, at) => providerOf(`v${at}`))
  const updated = { ...providerOf("v0"), clientSecret: "new" }
  const after = withProvider(withProvider(known, updated), providerOf("next"))

  expect(after).toHaveLength(CLIENTS_MAX)
  expect(findProvider(after, updated.settings)).toBe(updated)
  expect(findProvider(after, providerOf("v1").settings)).toBeUndefined()
})

test.each([[null], ["app"], [{ ...CLIENT, issuer: 1 }]])("%j is no client", (value) => {
  expect(isClientIdentity(value)).toBe(false)
})

test.each([
  ["http://localhost", "HTTP://LOCALHOST:80/", true],
  ["https://a.example/tenant", "https://A.example:443/tenant/", true],
  ["https://[fd00::a]", "https://[FD00::A]:443", true],
  ["https://a.example?p=1", "https://a.example:/?p=1", true],
  ["https://a.example", "http://a.example:443", false],
  ["https://a.example", "https://a.example:80", false],
  ["https://a.example/tenant", "https://a.example/Tenant", false],
  ["https://a.example/tenant", "https://a.example/tenant//", false],
  ["https://a.example?p=x", "https://a.example?p=X", false],
  ["https://a.example/@b.example", "https://a.example:443@b.example", false],
  ["https://user@a.example", "https://USER@a.example", false],
])("the issuers %s and %s are the same: %s", (one, other, isSame) => {
  const field = differingIdentity({ ...CLIENT, issuer: one }, { ...CLIENT, issuer: other })

  expect(field).toBe(isSame ? null : "issuer")
})

test.each([
  ["https://A.example/", CLIENT.issuer, CLIENT.issuer],
  ["https://A.example/", null, "https://A.example/"],
  [null, CLIENT.issuer, null],
])("the issuer %s of a client that was saved with %s is used as %s", (given, saved, issuer) => {
  const settings = settingsWith("strict")
  const known = { clientSecret: "old", settings: { ...settings, issuer: saved } }
  const updated = {
    clientSecret: "new",
    settings: { ...settings, issuer: given, tokenEndpoint: "https://A.example:443/token" },
  }

  expect(inKnownSpelling(updated, [null, known])).toEqual({
    clientSecret: "new",
    settings: { ...settings, issuer },
  })
})

test("a provider at another address never takes the saved one", () => {
  const known = providerOf("app")
  const moved = { ...known, settings: { ...known.settings, tokenEndpoint: "https://b.example" } }

  expect(inKnownSpelling(moved, [known])).toEqual(moved)
})

test.each<[string, boolean, Partial<KnownProvider>]>([
  ["replay policy", true, { settings: settingsWith("confirm") }],
  ["secret", false, { clientSecret: "new" }],
  ["header", false, { format: { headers: [["x-key", "new"]] } }],
  ["client ID", false, providerOf("next")],
])("a provider with a new %s has the same credentials: %s", (_, isSame, change) => {
  expect(hasSameCredentials(providerOf("app"), { ...providerOf("app"), ...change })).toBe(isSame)
})
