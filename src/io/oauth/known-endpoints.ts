/**
 * Adds to a server's metadata what quorate knows about the server. The metadata takes precedence,
 * unless it is known to be wrong.
 */

import type { AuthorizationServer } from "oauth4webapi"

import { endpointsOf } from "../../core/oauth/servers/find.ts"
import type { Endpoints, KnownServer } from "../../core/oauth/servers/known-server.ts"

/** @param server the server's metadata, or only its issuer if it has no metadata. */
export function withKnownFacts(
  server: AuthorizationServer,
  known: KnownServer | null,
): AuthorizationServer {
  if (known === null) return server
  const facts = {
    ...endpointsToMetadata(endpointsOf(known, server.issuer)),
    ...present({ token_endpoint_auth_methods_supported: known.clientAuthentication }),
  }
  return known.isMetadataWrong === undefined
    ? { ...facts, ...present(server), issuer: server.issuer }
    : { ...server, ...facts }
}

/** Returns the endpoints with their names in RFC 8414 and RFC 8628. */
export function endpointsToMetadata(endpoints: Endpoints): Partial<AuthorizationServer> {
  const { authorization, device, revocation, token } = endpoints
  return present({
    authorization_endpoint: authorization,
    device_authorization_endpoint: device,
    revocation_endpoint: revocation,
    token_endpoint: token,
  })
}

function present(fields: object): Partial<AuthorizationServer> {
  const there = Object.entries(fields).filter(([, value]) => value !== undefined && value !== null)
  return Object.fromEntries(there)
}
