import { expect, test } from "vitest"

import { serviceNamed } from "../src/commands/up/choose-service.ts"
import { defaultRedirectUri, withAnyPort } from "../src/commands/login/redirect.ts"
import {
  findServer,
  KNOWN_SERVERS,
  OFFERED_SERVICES,
} from "../../../src/core/oauth/servers/find.ts"

/** The answers to the questions that `up` asks about some services. */
const ANSWERS: Readonly<Record<string, string>> = {
  Auth0: "example.eu.auth0.com",
  Keycloak: "https://login.example.com/realms/main",
  "Microsoft Entra ID": "11111111-2222-3333-4444-555555555555",
  Okta: "example.okta.com",
}

test("the issuer of every service that `up` offers leads to the facts about it", () => {
  for (const { asks, issuer, name } of OFFERED_SERVICES) {
    const answer = ANSWERS[name] ?? ""
    const known = findServer(issuer.replace("*", answer))?.name

    expect({ name, hasAnswer: answer !== "" }).toEqual({ name, hasAnswer: asks !== undefined })
    expect(known).toContain(name)
  }
})

test("`up` asks for a secret only where the kind of client that it describes has one", () => {
  const withSecret = OFFERED_SERVICES.filter(({ hasSecret }) => hasSecret).map(({ name }) => name)

  expect(withSecret.join()).toBe(
    "Atlassian,Bitbucket Cloud,Box,Discord,Figma,GitHub,Google,HubSpot,Notion,Reddit,Twitch",
  )
})

test("every entry about a server names its sources, and the day on which they were read", () => {
  for (const { from, name, read } of KNOWN_SERVERS) {
    const isDay = /^20\d\d-\d\d-\d\d$/.test(read)
    expect({ name, isDay, hasSource: from.every((one) => one !== "") }).toEqual({
      name,
      isDay: true,
      hasSource: true,
    })
  }
})

test("a service can be chosen by its number, its name or the beginning of a word in it", () => {
  expect(serviceNamed("1")).toBe(OFFERED_SERVICES[0])
  expect(serviceNamed(String(OFFERED_SERVICES.length + 1))).toBeNull()
  expect(serviceNamed("GITHUB")?.name).toBe("GitHub")
  expect(serviceNamed("entra")?.name).toBe("Microsoft Entra ID")
  // The word could mean GitHub or GitLab.
  expect(serviceNamed("git")).toBeNull()
})

test("`up` tells users to register the redirect address that the login will use, even if the server accepts only localhost", () => {
  expect(defaultRedirectUri("https://accounts.google.com")).toBe("http://127.0.0.1:8400/callback")
  expect(defaultRedirectUri("https://login.microsoftonline.com/common/v2.0")).toBe(
    "http://localhost:8400/callback",
  )
  expect(defaultRedirectUri("https://api.notion.com")).toBe("http://localhost:8400/callback")
  // Spotify does not accept the name localhost.
  expect(defaultRedirectUri("https://accounts.spotify.com")).toBe("http://127.0.0.1:8400/callback")
})

test("if the usual port is taken, the redirect address keeps the host that the server accepts", () => {
  expect(withAnyPort(defaultRedirectUri("https://api.notion.com"))).toBe(
    "http://localhost/callback",
  )
  expect(withAnyPort(defaultRedirectUri(null))).toBe("http://127.0.0.1/callback")
})

test.each([
  ["https://github.com/login/oauth", { hasOneToken: true }],
  ["https://www.figma.com", { hasOneToken: true }],
  ["https://codeberg.org", { policyAdvice: expect.stringMatching(/^reject/) as string }],
  ["https://gitea.com", { policyAdvice: expect.stringMatching(/^reject if/) as string }],
  ["https://bitbucket.org", { policyAdvice: expect.stringMatching(/^grace:600/) as string }],
])("%s rotates tokens as its documentation says", (issuer, facts) => {
  expect(findServer(issuer)).toMatchObject(facts)
})

test("`up` has Spotify's conditions to show: Premium, and a login of six months", () => {
  expect(serviceNamed("spotify")?.caveat).toMatch(/Premium.*six months/)
})
