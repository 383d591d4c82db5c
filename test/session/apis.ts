/** For tests: a login with tokens for several APIs, and what its server says about each token. */

import type { Session } from "../../src/index.ts"
import type { AuthorizationServer } from "../../cluster/authorization-server/start.ts"
import { directory, open, server } from "./profiles.ts"

export const FIRST = { resource: "https://first.example" }
export const NOTES = { resource: "https://notes.example" }
export const PHOTOS = { resource: "https://photos.example" }
export const API_SCOPES: readonly string[] = ["read", "write"]

const TARGETS = [FIRST, NOTES, PHOTOS]

/** The response of a server to a login for all these APIs. */
export function minted(as: AuthorizationServer): ReturnType<AuthorizationServer["mint"]> {
  return as.mint({ resources: TARGETS.map(({ resource }) => resource) })
}

export async function loggedInForApis(): Promise<{
  readonly as: AuthorizationServer
  readonly session: Session
  readonly profile: string
}> {
  const as = await server({ apiScopes: API_SCOPES })
  const profile = directory()
  const session = await open({ profile, provider: { issuer: as.issuer, clientId: as.clientId } })
  await session.login({ tokens: await minted(as), targets: TARGETS })
  return { as, session, profile }
}

/** The API and the scope of an access token, as the server knows them. */
export async function isFor(
  { clients, introspectionEndpoint }: AuthorizationServer,
  token: string,
): Promise<string> {
  const { clientId, clientSecret } = clients.basic
  const login = [clientId, clientSecret ?? ""].map(encodeURIComponent).join(":")
  const answer = await fetch(introspectionEndpoint, {
    method: "POST",
    headers: { authorization: `Basic ${btoa(login)}` },
    body: new URLSearchParams({ token }),
  })
  const { active, aud, scope } = (await answer.json()) as Record<string, unknown>
  return active === true ? `${String(aud)} ${String(scope)}` : "ended"
}
