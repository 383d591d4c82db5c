/** Decides which API a login asks tokens for (RFC 8707), and whether a token is for that API. */

import { findServer } from "#oauth/servers/find"
import type { FoundLogin } from "./find-login.ts"
import type { RemoteName } from "./remote-name.ts"

/** Returns the parameter `resource` of a new login, or null if it has none. */
export function resourceFor({ api, server }: FoundLogin, { resource }: RemoteName): string | null {
  if (resource !== undefined) return resource
  const { authorization_endpoint: page = "" } = server
  return findServer(page)?.rejectsResourceAt?.test(page) === true ? null : api.resource
}

/**
 * For a server at which the scope names the API, as in `api://notes/read`. True if the granted scope
 * names no API but the remote server's.
 */
export function isScopeFor({ api, challenge }: FoundLogin, granted: string | null): boolean {
  const wanted = [...api.scopes, challenge?.scope ?? ""].join(" ")
  return apisIn(granted ?? "").isSubsetOf(apisIn(wanted))
}

function apisIn(scope: string): ReadonlySet<string> {
  return new Set(scope.toLowerCase().match(/\S+\//g))
}
