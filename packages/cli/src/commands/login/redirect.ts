/**
 * The redirect address that the command uses unless `--redirect-uri` names another one. Always the
 * same port: servers that compare it with the registered address are satisfied, and the others
 * accept any port.
 */

import { findServer } from "#oauth/servers/find"
import type { Context } from "../../context.ts"
import { readProfileSettings } from "../../terminal/reach.ts"

const PORT = 8400

/** The address to register for a client of this server. */
export function defaultRedirectUri(issuer: string | null): string {
  const needsLocalhost = findServer(issuer ?? "")?.needsLocalhost !== undefined
  return `http://${needsLocalhost ? "localhost" : "127.0.0.1"}:${PORT}/callback`
}

/**
 * Returns the address without its port, so that the login takes any free one. The host stays the
 * one that the server accepts.
 */
export function withAnyPort(redirectUri: string): string {
  return redirectUri.replace(`:${PORT}/`, "/")
}

/**
 * The issuer in the profile's settings. Null if the login is in a store, or came from another
 * device.
 */
export async function readProfileIssuer({ profile, store }: Context): Promise<string | null> {
  if (store !== undefined) return null
  const record = await readProfileSettings(profile)
  return (record?.applications?.at(-1) ?? record?.provider)?.settings.issuer ?? null
}
