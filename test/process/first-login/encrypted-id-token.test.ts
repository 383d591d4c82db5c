// @module-tag long

// quorate has no key for an encrypted ID token, so such a token counts as absent.

import { generateKeyPairSync } from "node:crypto"

import { expect, test } from "vitest"

import type { LoginStep } from "../../../src/index.ts"
import { mockedServer, TOKENS } from "../../helpers/mocked-server.ts"
import { directory, open } from "../../session/profiles.ts"
import { visit } from "../cli/person.ts"
import { CLIENT_ID, DEVICE_GRANT, registeredServer, USUAL_GRANTS } from "./registered-server.ts"

const NO_ID_TOKEN = { code: "NO_ID_TOKEN", hint: expect.stringContaining("encrypted") }

test.for(["browser", "device"] as const)(
  "a login (%s) and its refresh work at a server that encrypts ID tokens",
  async (way) => {
    const { publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" })
    const { issuer, posts } = await registeredServer({
      client: {
        grant_types: [...USUAL_GRANTS, DEVICE_GRANT],
        jwks: { keys: [publicKey.export({ format: "jwk" })] },
        id_token_encrypted_response_alg: "ECDH-ES",
        id_token_encrypted_response_enc: "A256GCM",
      },
    })
    const session = await open({ profile: directory(), provider: { issuer, clientId: CLIENT_ID } })
    const visits: Promise<unknown>[] = []
    const progress = (step: LoginStep): void => {
      if (step.type === "page") visits.push(visit(step.url))
      if (step.type === "code") visits.push(visit(step.url, { user_code: step.userCode }))
    }

    await session.login({ way, progress, openBrowser() {} })

    await Promise.all(visits)
    await expect(session.idToken()).rejects.toMatchObject(NO_ID_TOKEN)
    expect(await session.getToken()).toMatchObject({ generation: 2 })
    expect(posts.filter(({ form }) => form.has("code"))).toHaveLength(way === "browser" ? 1 : 0)
  },
)

test("an import with an encrypted ID token works too", async () => {
  const tokens = { ...TOKENS, id_token: "eyJhbGciOiJkaXIifQ..aXY.dGV4dA.dGFn" }
  const { clientId, issuer } = await mockedServer(() => [200, { ...tokens, access_token: "new" }])
  const session = await open({ profile: directory(), provider: { issuer, clientId } })

  await session.login({ tokens })

  await expect(session.idToken()).rejects.toMatchObject(NO_ID_TOKEN)
  expect(await session.getToken()).toMatchObject({ accessToken: "new" })
})
