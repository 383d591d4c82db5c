/** For tests: sessions with real files, logged in at a real authorization server. */

import { mkdtempSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { onTestFinished } from "vitest"

import { readTokens } from "../../src/core/oauth/answers/tokens.ts"
import { openSession, type Session, type SessionOptions } from "../../src/index.ts"
import type {
  AuthorizationServer,
  AuthorizationServerOptions,
} from "../../cluster/authorization-server/start.ts"
import { startAtOwnPort } from "../helpers/authorization-server.ts"
import { removeFolder } from "../helpers/folders.ts"

/** A new directory that is removed after the test. */
export function directory(): string {
  const path = mkdtempSync(join(tmpdir(), "quorate-test-"))
  onTestFinished(() => removeFolder(path))
  return path
}

export async function server(
  options: AuthorizationServerOptions = {},
): Promise<AuthorizationServer> {
  const started = await startAtOwnPort(options)
  onTestFinished(() => started.close())
  return started
}

export async function open(options: SessionOptions): Promise<Session> {
  // The key is kept in a file, so that tests leave nothing in the keychain of the person who runs
  // them. Most tests are about a running member; `process/open/resting.test.ts` has the default
  // start.
  const session = await openSession({ key: "file", waitForMember: true, ...options })
  onTestFinished(() => session.close())
  return session
}

/**
 * A session with a cluster of its own that is logged in. Also returns the refresh token, which only
 * the test may see.
 */
export async function loggedIn(
  as: AuthorizationServer,
  options: Partial<SessionOptions> = {},
): Promise<{ session: Session; profile: string; refreshToken: string }> {
  const profile = options.profile ?? directory()
  const provider = { issuer: as.issuer, clientId: as.clientId }
  const session = await open({ provider, origins: [as.issuer], ...options, profile })
  const refreshToken = await login(as, session)
  return { session, profile, refreshToken }
}

/** With a declared `strict`, a refresh stays in doubt for as long as the token is valid. */
export function declaringStrict({
  clientId,
  issuer,
}: AuthorizationServer): Partial<SessionOptions> {
  return { provider: { issuer, clientId, replayPolicy: "strict" } }
}

export async function login(as: AuthorizationServer, session: Session): Promise<string> {
  const minted = await as.mint()
  await session.login(readTokens({ ...minted }).tokens, Date.now())
  return minted.refresh_token
}
