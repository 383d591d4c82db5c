import { expect, test } from "vitest"

import type { FoundLogin } from "../src/find-login.ts"
import { isScopeFor, resourceFor } from "../src/resource.ts"

const URL_OF_API = "https://mcp.example/mcp"
const V2 = "https://login.microsoftonline.com/common/oauth2/v2.0/authorize"

function found(page: string): FoundLogin {
  const issuer = new URL(page).origin
  return {
    api: { resource: URL_OF_API, issuer, scopes: ["api://Notes/.default"], isBound: false },
    challenge: null,
    issuer,
    server: { issuer, authorization_endpoint: page },
    endpoints: {},
  }
}

test.each([
  [V2, undefined, null],
  ["https://login.sovcloud-identity.de/common/oauth2/v2.0/authorize", undefined, null],
  [V2, "api://notes", "api://notes"],
  ["https://login.microsoftonline.com/common/oauth2/authorize", undefined, URL_OF_API],
  ["https://as.example/oauth2/v2.0/authorize", undefined, URL_OF_API],
  ["https://as.example/authorize", null, null],
])("a login at %s whose user names the resource %s sends %s", (page, resource, sent) => {
  expect(resourceFor(found(page), { url: URL_OF_API, resource })).toBe(sent)
})

test.each([
  ["openid api://notes/read", true],
  ["api://payroll/read", false],
  ["api://notes/read api://payroll/read", false],
])("whether a shared login with the scope %s is for this server is %s", (scope, expected) => {
  expect(isScopeFor(found(V2), scope)).toBe(expected)
})
