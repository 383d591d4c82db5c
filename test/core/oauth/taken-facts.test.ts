import { expect, test } from "vitest"

import { inferredServerSettings } from "../../../src/core/oauth/servers/taken-facts.ts"
import type { ProviderSettings } from "../../../src/core/oauth/types.ts"

const SETTINGS: ProviderSettings = {
  issuer: "https://github.com/login/oauth",
  tokenEndpoint: null,
  clientId: "x",
  clientAuthentication: "none",
  scope: null,
  replayPolicy: { type: "strict" },
}

test("a profile for an unknown server takes nothing from the table", () => {
  expect(inferredServerSettings({ ...SETTINGS, issuer: "https://login.example" }, true)).toBe(null)
  expect(inferredServerSettings({ ...SETTINGS, issuer: null }, true)).toBe(null)
})

test("a profile for GitHub takes the endpoint that its metadata lacks, each fact with a source", () => {
  const taken = inferredServerSettings(SETTINGS, true)

  expect(taken?.server).toContain("GitHub")
  expect(taken?.facts.map(({ setting }) => setting)).toEqual(
    expect.arrayContaining(["deviceEndpoint"]),
  )
  expect(taken?.facts.filter(({ from }) => from.length === 0)).toEqual([])
})

test("a value that the user set is not taken from the table", () => {
  const tokenEndpoint = "https://github.com/login/oauth/access_token"
  const names = (some: Partial<ProviderSettings>, isPolicyOpen: boolean): readonly string[] =>
    inferredServerSettings({ ...SETTINGS, ...some }, isPolicyOpen)?.facts.map(
      ({ setting }) => setting,
    ) ?? []

  expect(names({ tokenEndpoint, scope: "repo" }, false)).not.toEqual(
    expect.arrayContaining(["tokenEndpoint"]),
  )
  expect(names({ scope: "repo" }, false)).not.toContain("scope")
  expect(names({}, false)).not.toContain("replayPolicy")
})
