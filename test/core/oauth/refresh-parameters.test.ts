import { expect, test } from "vitest"

import {
  exchangeParameters,
  checkedRefreshParameters,
  resourcesOf,
  type RefreshParameterOptions,
} from "../../../src/core/oauth/refresh-parameters.ts"

test("a login without refresh parameters has none, so that 0.1.0 can refresh it", () => {
  expect(checkedRefreshParameters({})).toEqual({ ok: true, value: null })
  expect([exchangeParameters(null), resourcesOf(null)]).toEqual([[], []])
})

test("a login's refresh parameters keep their order, and the code's exchange has no scope", () => {
  const said = {
    resource: ["https://a.example", "urn:b"],
    refreshParameters: { scope: "s", x: "1" },
  }
  const { value } = checkedRefreshParameters(said) as {
    readonly value: Parameters<typeof resourcesOf>[0]
  }

  expect(value?.parameters.map(([name]) => name)).toEqual(["resource", "resource", "scope", "x"])
  expect(resourcesOf(value)).toEqual(["https://a.example", "urn:b"])
  expect(exchangeParameters(value)).not.toContainEqual(["scope", "s"])
})

test.each<[string, RefreshParameterOptions]>([
  ["must be an absolute URI", { resource: "api.example" }],
  ["must have no #fragment", { resource: "https://a.example#x" }],
  ["printable ASCII without spaces", { refreshParameters: { "a b": "1" } }],
  ["resource has its own option", { refreshParameters: { resource: "urn:a" } }],
  ["client_id is set by the request itself", { refreshParameters: { client_id: "x" } }],
  ["x must be printable ASCII", { refreshParameters: { x: "\n" } }],
  ["not have more than 8192 characters", { refreshParameters: { x: "a".repeat(9_000) } }],
])("wrong terms of a login are rejected: %s", (problem, options) => {
  expect(checkedRefreshParameters(options)).toEqual({
    ok: false,
    problem: expect.stringContaining(problem),
  })
})
