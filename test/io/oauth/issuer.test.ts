import { expect, test } from "vitest"

import { isSameIssuer, looksLikeEntra } from "../../../src/io/oauth/issuer.ts"

const ENTRA = "https://login.microsoftonline.com"
const TENANT = "9188040d-6c67-4c5b-b112-36a304b66dad"
const OTHER = "72f988bf-86f1-41af-91ab-2d7cd011db47"

test.each([
  ["https://as.example", "https://as.example/"],
  [`${ENTRA}/common/v2.0`, `${ENTRA}/{tenantid}/v2.0`],
  [`${ENTRA}/common/v2.0`, `${ENTRA}/${TENANT}/v2.0`],
  [`${ENTRA}/{tenantid}/v2.0`, `${ENTRA}/${TENANT}/v2.0`],
  [`${ENTRA}/contoso.onmicrosoft.com/v2.0`, `${ENTRA}/${TENANT}/v2.0`],
  [`${ENTRA}/common`, "https://sts.windows.net/{tenantid}/"],
  [`${ENTRA}/${TENANT}`, `https://sts.windows.net/${TENANT}/`],
])("%s is also called %s", (known, said) => {
  expect(isSameIssuer(known, said)).toBe(true)
})

test.each([
  ["https://as.example", "https://as.example.net"],
  ["https://as.example", "http://as.example"],
  ["https://as.example/a", "https://as.example/b"],
  [`${ENTRA}/${TENANT}/v2.0`, `${ENTRA}/${OTHER}/v2.0`],
  [`${ENTRA}/common/v2.0`, `https://as.example/${TENANT}/v2.0`],
  ["https://as.example/common", `https://sts.windows.net/${TENANT}/`],
  [`${ENTRA}/${TENANT}`, `https://sts.windows.net/${OTHER}/`],
  ["https://as.example", "nothing"],
])("%s is another issuer than %s", (known, said) => {
  expect(isSameIssuer(known, said)).toBe(false)
})

test.each([
  [`${ENTRA}/anything`, true],
  ["https://as.example/common/v2.0", true],
  ["https://as.example/organizations", true],
  ["https://as.example/Consumers/", true],
  ["https://as.example/tfp/contoso/B2C_1_login/v2.0", true],
  ["https://as.example/contoso.onmicrosoft.com/B2C_1_login/v2.0", true],
  [`https://as.example/${TENANT}/v2.0`, true],
  ["https://login.sovcloud-identity.de/prod", true],
  ["https://login.sovcloud-identity.sg/prod", true],
  ["https://as.example", false],
  ["https://as.example/realms/prod", false],
  ["https://as.example/realms/common", false],
  ["https://as.example/commons", false],
  ["https://as.example/v2.0", false],
  [`https://as.example/realms/${TENANT}`, false],
  ["https://login.microsoftonline.com.example/prod", false],
  ["nothing", false],
])("whether %s looks like Entra ID is %s", (issuer, expected) => {
  expect(looksLikeEntra(issuer)).toBe(expected)
})
