// The command-line and library clients of cloud providers, as their users run them, with a
// session's tokens.
// @module-tag long

import { GetCallerIdentityCommand, STSClient } from "@aws-sdk/client-sts"
import { fromProcess } from "@aws-sdk/credential-provider-process"
import type { TokenCredential } from "@azure/core-auth"
import {
  bearerTokenAuthenticationPolicy,
  createDefaultHttpClient,
  createEmptyPipeline,
  createPipelineRequest,
} from "@azure/core-rest-pipeline"
import {
  doesIdentityRequireRefresh,
  HttpBearerAuthSigner,
  isIdentityExpired,
  memoizeIdentityProvider,
} from "@smithy/core"
import { expect, test } from "vitest"

import { roleCredentials } from "../../../packages/adapters/src/aws-role.ts"
import { type TokenProvider, tokenProvider } from "../../../packages/adapters/src/aws-token.ts"
import { tokenCredential } from "../../../packages/adapters/src/azure.ts"
import type { Session } from "../../../src/index.ts"
import { logInAs, rejectingOnce, statusesOf } from "../../helpers/changing-account.ts"
import { REFRESHES_WITH_PAUSE, rejectingEndpoint } from "../../helpers/rejecting-endpoint.ts"
import { loggedIn, server } from "../../session/profiles.ts"
import { api, type Api } from "../../../packages/adapters/test/api.ts"
import { SECRET, sts } from "../../../packages/adapters/test/sts.ts"
import { lab } from "../cli/quorate.ts"

/** A claims challenge as Azure sends it when an event has ended a token early. */
const CLAIMS = btoa('{"access_token":{"nbf":{"essential":true,"value":"1604106651"}}}')

/**
 * Makes a client from Azure's own library. It requires https, which a proxy in front of the test's
 * server provides.
 */
function azureClient(session: Session, target: Api): () => Promise<number> {
  const http = createDefaultHttpClient()
  const credential: TokenCredential = tokenCredential(session)
  const pipeline = createEmptyPipeline()
  pipeline.addPolicy(bearerTokenAuthenticationPolicy({ credential, scopes: "any/.default" }))
  return async () => {
    const request = createPipelineRequest({ url: target.url.replace("http:", "https:") })
    const { status } = await pipeline.sendRequest(
      {
        // A copy, because the library answers no challenge once the request's origin has changed.
        sendRequest: (sent) =>
          http.sendRequest({ ...sent, url: target.url, allowInsecureConnection: true }),
      },
      request,
    )
    return status
  }
}

test("Azure clients whose requests are all rejected cause one refresh, and use every later token", async () => {
  const as = await server()
  const { session } = await loggedIn(as)
  const target = await api({ challenge: `error="insufficient_claims", claims="${CLAIMS}"` })
  const [one, other] = [azureClient(session, target), azureClient(session, target)]
  const clients = [one, one, one, other, other]
  await Promise.all(clients.map((send) => send()))
  target.refuse((await session.getToken()).accessToken)

  const answers = await Promise.all(clients.map((send) => send()))

  expect(answers).toEqual([200, 200, 200, 200, 200])
  expect(as.counters().posts).toBe(1)
  const { accessToken } = await session.getToken({ mode: "force" })
  await Promise.all(clients.map((send) => send()))
  const last = target.seen.slice(-5).map(({ authorization }) => authorization)
  expect(new Set(last)).toEqual(new Set([`Bearer ${accessToken}`]))
})

test("an Azure client doesn't repeat a request as another account", async () => {
  const as = await server()
  const { session } = await loggedIn(as)
  const challenge = `error="insufficient_claims", claims="${CLAIMS}"`
  const target = await rejectingOnce(() => logInAs(as, session, "bob"), challenge)
  const send = azureClient(session, target)

  await expect(send()).rejects.toMatchObject({ code: "DECLINED", problem: "other_account" })

  expect(statusesOf(target)).toEqual([401])
  expect(await send()).toBe(200)
})

function bearerClient(token: TokenProvider, endpoint: string): STSClient {
  // Clients of services that use bearer tokens ask once for operations that begin together.
  const shared = memoizeIdentityProvider(token, isIdentityExpired, doesIdentityRequireRefresh)
  const schemeId = "smithy.api#httpBearerAuth"
  const client = new STSClient({
    region: "eu-central-1",
    endpoint,
    httpAuthSchemes: [
      { schemeId, identityProvider: () => shared, signer: new HttpBearerAuthSigner() },
    ],
    httpAuthSchemeProvider: () => [{ schemeId }],
  })
  client.middlewareStack.use(token)
  return client
}

test("five AWS operations whose bearer token is rejected cause one refresh", async () => {
  const as = await server()
  const { session } = await loggedIn(as)
  const target = await api({ answer: (_, response) => response.end("<Arn/>") })
  const client = bearerClient(tokenProvider(session), target.url)
  await client.send(new GetCallerIdentityCommand())
  target.refuse((await session.getToken()).accessToken)

  await Promise.all(Array.from({ length: 5 }, () => client.send(new GetCallerIdentityCommand())))

  expect(as.counters().posts).toBe(1)
  const refused = target.seen.filter(({ status }) => status === 401)
  expect([refused.length, target.seen.length]).toEqual([5, 11])
})

test("an AWS client doesn't repeat an operation as another account", async () => {
  const as = await server()
  const { session } = await loggedIn(as)
  const target = await rejectingOnce(() => logInAs(as, session, "bob"))

  const sent = bearerClient(tokenProvider(session), target.url).send(new GetCallerIdentityCommand())

  await expect(sent).rejects.toMatchObject({ $metadata: { httpStatusCode: 401 } })
  expect(statusesOf(target)).toEqual([401])
})

test("an AWS endpoint that rejects a new bearer token too causes no refresh at its next 401", async () => {
  const as = await server()
  const { session } = await loggedIn(as)
  const { answer, play } = rejectingEndpoint()
  const { url } = await api({ answer })
  const token = tokenProvider(session)
  const send = (path: string): Promise<unknown> =>
    bearerClient(token, url + path).send(new GetCallerIdentityCommand())

  expect(await play(send, () => as.counters().posts)).toEqual(REFRESHES_WITH_PAUSE)
})

test("AWS credentials of a role: a token that STS rejects is refreshed once", async () => {
  const as = await server()
  const { session } = await loggedIn(as)
  const { accessToken } = await session.getToken()
  const authority = await sts()
  authority.refuses = (form) =>
    form.get("WebIdentityToken") === accessToken ? "ExpiredTokenException" : null
  const target = await api({ answer: (_, response) => response.end("<Arn/>") })
  const role = { roleArn: "arn:aws:iam::123456789012:role/Reader", endpoint: authority.url }
  const client = new STSClient({
    region: "eu-central-1",
    endpoint: target.url,
    credentials: roleCredentials(session, role),
  })

  await client.send(new GetCallerIdentityCommand())
  await client.send(new GetCallerIdentityCommand())

  expect(target.seen).toHaveLength(2)
  expect(target.seen[0]?.authorization).toMatch(/^AWS4-HMAC-SHA256 Credential=ASgeIAIOSFODNN7EX/)
  expect(authority.tokens).toEqual([accessToken, (await session.getToken()).accessToken])
  expect(as.counters().posts).toBe(1)
  authority.refuses = () => "AccessDenied"
  await expect(roleCredentials(session, role)()).rejects.toMatchObject({ code: "AWS_REFUSED" })
})

test("AWS credentials that `quorate credential aws` gives: a token that STS rejects is refreshed once, a role is not", async () => {
  const one = await lab()
  const { access_token: token } = await one.loggedIn()
  const authority = await sts()
  authority.refuses = (form) =>
    form.get("WebIdentityToken") === token ? "ExpiredTokenException" : null
  const role = "arn:aws:iam::123456789012:role/Reader"
  const command = `AWS_ENDPOINT_URL_STS=${authority.url} node_modules/.bin/quorate credential aws ${role} --profile ${one.profile}`
  const filepath = one.file("credentials", `[default]\ncredential_process = ${command}\n`)

  const credentials = await fromProcess({ filepath, configFilepath: filepath })()

  expect(credentials).toMatchObject({ secretAccessKey: SECRET })
  expect(credentials.expiration?.getTime()).toBeGreaterThan(Date.now() + 3_500_000)
  authority.refuses = () => "AccessDenied"
  one.environment = { AWS_ENDPOINT_URL_STS: authority.url }
  expect(await one.json("credential", "aws", role)).toMatchObject({
    code: 6,
    value: { error: { code: "AWS_REFUSED" } },
  })
  expect(one.server.counters().posts).toBe(1)
})
