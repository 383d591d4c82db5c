/**
 * An authorization server on loopback that gives the responses which a test wants, and remembers
 * the requests. It is for answers that a real server would never give.
 */

import { serve } from "../../packages/adapters/test/api.ts"

export interface ReceivedRequest {
  readonly path: string
  readonly body: string
  readonly form: URLSearchParams
  readonly headers: Readonly<Record<string, unknown>>
}

export interface MockedServer {
  readonly issuer: string
  readonly clientId: string
  /** All requests except those for metadata, the oldest first. */
  readonly asked: readonly ReceivedRequest[]
  /** The forms of all requests to the token endpoint. */
  tokenRequests(): readonly URLSearchParams[]
}

type Answer = readonly [status: number, body: object, headers?: Readonly<Record<string, string>>]

export const TOKENS = {
  access_token: "at",
  refresh_token: "rt",
  token_type: "Bearer",
  expires_in: 3_600,
}

/**
 * @param answer answers each request that is not for metadata.
 * @param metadata additional or different values in the metadata. Undefined removes a field.
 */
export async function mockedServer(
  answer: (asked: ReceivedRequest) => Answer | Promise<Answer> = () => [200, TOKENS],
  metadata: (issuer: string) => object = () => ({}),
  metadataHeaders: () => Readonly<Record<string, string>> = () => ({}),
): Promise<MockedServer> {
  const asked: ReceivedRequest[] = []
  let issuer = ""
  const document = (): object => ({
    issuer,
    authorization_endpoint: `${issuer}/authorize`,
    token_endpoint: `${issuer}/token`,
    device_authorization_endpoint: `${issuer}/device`,
    revocation_endpoint: `${issuer}/revoke`,
    ...metadata(issuer),
  })
  const url = await serve(async (request, response, body) => {
    const { headers, url: path = "" } = request
    const isMetadata = path.includes("/.well-known/")
    const one = { path, headers, body, form: new URLSearchParams(body) }
    if (!isMetadata) asked.push(one)
    const [status, said, more = {}]: Answer = isMetadata
      ? [200, document(), metadataHeaders()]
      : await answer(one)
    response.writeHead(status, { "content-type": "application/json", ...more })
    response.end(JSON.stringify(said))
  })
  issuer = url.replace(/\/$/, "")
  return {
    issuer,
    clientId: "app",
    asked,
    tokenRequests: () => asked.filter(({ path }) => path === "/token").map(({ form }) => form),
  }
}
