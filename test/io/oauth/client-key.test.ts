// A client that authenticates with a key (`private_key_jwt`): its assertions contain what each
// server compares.

import { generateKeyPairSync, X509Certificate } from "node:crypto"

import { expect, test } from "vitest"

import { unverifiedJwtClaims } from "../../../src/core/oauth/answers/lifetime.ts"
import { readClientKey } from "../../../src/io/oauth/client-key.ts"
import { tokenEndpoint } from "../../../src/io/oauth/token-endpoint.ts"
import { selfSigned } from "../../../packages/gateway/test/certificate.ts"
import { mockedServer, TOKENS } from "../../helpers/mocked-server.ts"
import { settingsOf } from "./attempts.ts"

const PEM = String(
  generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey.export({
    type: "pkcs8",
    format: "pem",
  }),
)

async function assertionTo(
  settings: Parameters<typeof settingsOf>[1],
  issuer = "https://as.example",
): Promise<string> {
  const endpoint = tokenEndpoint({
    settings: settingsOf({ issuer, clientId: "app" }, settings),
    clientSecret: null,
  })
  const refreshParameters = { parameters: [], clientKey: readClientKey(PEM) }
  const { body } = await endpoint.prepare("rt", refreshParameters)
  return new URLSearchParams(body).get("client_assertion") ?? ""
}

test("an assertion uses the server's own name for itself, however the user typed the issuer", async () => {
  const as = await mockedServer(
    () => [200, TOKENS],
    (issuer) => ({ issuer: `${issuer}/` }),
  )

  expect(unverifiedJwtClaims(await assertionTo({}, as.issuer))).toMatchObject({
    aud: `${as.issuer}/`,
  })
})

test("Entra ID is named by its token endpoint", async () => {
  const tokens = "https://login.microsoftonline.com/common/oauth2/v2.0/token"
  const issuer = "https://login.microsoftonline.com/common/v2.0"

  expect(unverifiedJwtClaims(await assertionTo({ tokenEndpoint: tokens }, issuer))).toMatchObject({
    aud: tokens,
  })
})

test("a PEM that has a certificate beside the key gives the assertion the certificate's thumbprint", async () => {
  const { cert, key } = selfSigned()

  const read = readClientKey(`${cert}\n${key}`)

  const expected = new X509Certificate(cert).fingerprint256.replaceAll(":", "").toLowerCase()
  expect(Buffer.from(read["x5t#S256"] ?? "", "base64url").toString("hex")).toBe(expected)
})
