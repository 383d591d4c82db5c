/**
 * What callers may rely on, wherever their tokens come from. Each kind of session runs the same
 * tests.
 */

import { createHash } from "node:crypto"

import { expect, test, vi } from "vitest"

import {
  type ClusterStatus,
  isQuorateError,
  PendingRefreshError,
  type Session,
  type SessionOptions,
  type Token,
} from "../../src/index.ts"
import type { AuthorizationServer } from "../../cluster/authorization-server/start.ts"
import { declaringStrict, server } from "./profiles.ts"

/** What all kinds of sessions have in common. */
type CommonSession = Pick<Session, "getToken" | "peekToken"> & {
  status(): Pick<ClusterStatus, "stage" | "cause" | "expiresAt">
}

export interface Caller {
  readonly session: CommonSession
  /** The newest refresh token, which the session's callers never see. */
  readonly refreshToken: string
}

/** The error code with which `work` fails, or "none". */
export async function codeOf(work: Promise<unknown>): Promise<string> {
  try {
    await work
  } catch (error) {
    return isQuorateError(error) ? error.code : String(error)
  }
  return "none"
}

/** Waits until the token has expired, without using it. */
async function expired(session: CommonSession): Promise<void> {
  // A gateway rounds both the expiry and the remaining time to whole seconds.
  const ends = (session.status().expiresAt ?? 0) + 1_000
  await vi.waitFor(() => expect(Date.now()).toBeGreaterThan(ends))
}

/**
 * @param fresh the `source` of a token that was refreshed for the call.
 * @param shortSeconds a lifetime with which a new token is still valid when it arrives, and expires
 *   soon after.
 */
export function callerTests(
  open: (as: AuthorizationServer, options?: Partial<SessionOptions>) => Promise<Caller>,
  fresh: Token["source"],
  shortSeconds: number = 1,
): void {
  test("options that aren't an object are refused with a code", async () => {
    const { session } = await open(await server())
    const call = session.getToken.bind(session) as (options: unknown) => Promise<Token>

    expect(await codeOf(call(null))).toBe("INVALID_OPTIONS")
    expect(await codeOf(call(60_000))).toBe("INVALID_OPTIONS")
  })

  test("getToken returns a valid token from memory without a request", async () => {
    const as = await server()
    const { session } = await open(as)

    expect(await session.getToken()).toMatchObject({ source: "cache", generation: 1, epoch: 1 })
    expect(as.counters().posts).toBe(0)
  })

  test("fifty concurrent getToken calls share one refresh", async () => {
    const as = await server({ delayBeforeCommitMs: 50 })
    const { session } = await open(as)

    const tokens = await Promise.all(
      Array.from({ length: 50 }, () => session.getToken({ mode: "force" })),
    )

    expect(new Set(tokens.map(({ accessToken }) => accessToken)).size).toBe(1)
    expect(as.counters()).toMatchObject({ posts: 1, refreshes: 1 })
  })

  test("cancelling a getToken call ends only that call, not the refresh", async () => {
    const as = await server({ delayBeforeCommitMs: 100 })
    const { session } = await open(as)
    const impatient = new AbortController()

    const cancelled = session.getToken({ mode: "force", signal: impatient.signal })
    const patient = session.getToken({ mode: "force" })
    impatient.abort(new Error("never mind"))

    await expect(cancelled).rejects.toThrow("never mind")
    expect(await patient).toMatchObject({ generation: 2, source: fresh })
    expect(as.counters().posts).toBe(1)
  })

  test("a token that an API has refused is refreshed once, even if later callers name it by its hash", async () => {
    const as = await server()
    const { session } = await open(as)
    const first = await session.getToken()
    const hash = createHash("sha256").update(first.accessToken).digest("hex")

    const second = await session.getToken({ rejected: first.accessToken })
    const third = await session.getToken({ rejected: `sha256:${hash}` })

    expect(second).toMatchObject({ generation: 2, source: fresh })
    expect(third).toMatchObject({ generation: 2, source: "cache" })
    expect(as.counters().posts).toBe(1)
  })

  test("a getToken call that wants a longer lifetime than the server grants causes only one refresh", async () => {
    const as = await server({ accessTokenTtlSeconds: 60 })
    const { session } = await open(as)

    const token = await session.getToken({ minTtlMs: 3_600_000 })

    expect(token.generation).toBe(2)
    expect(as.counters().posts).toBe(1)
  })

  test("getToken in cached-only mode never refreshes", async () => {
    const as = await server()
    const { session } = await open(as)
    const mode = "cached-only"

    expect((await session.getToken({ mode })).generation).toBe(1)
    expect(await codeOf(session.getToken({ mode, minTtlMs: 3_600_000 }))).toBe("NO_VALID_TOKEN")
    expect(as.counters().posts).toBe(0)
  })

  test("getToken refreshes an expired token before it returns", async () => {
    const as = await server({ accessTokenTtlSeconds: shortSeconds })
    const { session } = await open(as)
    as.knobs.accessTokenTtlSeconds = 300
    await expired(session)

    const endedAt = Date.now()
    expect(() => session.peekToken()).toThrow(PendingRefreshError)
    const token = await session.getToken()

    expect(token.generation).toBeGreaterThan(1)
    expect(token.expiresAt).toBeGreaterThan(endedAt)
    expect(as.counters().tokensSentTwice).toBe(0)
  })

  test("a refused refresh token ends the login after one request, and every later getToken fails in the same way", async () => {
    const as = await server()
    const { session, refreshToken } = await open(as)
    as.revokeFamily(refreshToken)

    expect(await codeOf(session.getToken({ mode: "force" }))).toBe("LOGIN_REQUIRED")
    expect(await codeOf(session.getToken({ mode: "force" }))).toBe("LOGIN_REQUIRED")
    expect(session.status()).toMatchObject({ stage: "relogin", cause: "invalid_grant" })
    expect(as.counters().posts).toBe(1)
  })

  test("if the server cannot be reached, getToken fails at its own time-out, and the login stays", async () => {
    const as = await server()
    const { session } = await open(as)
    await as.setOffline(true)

    expect(await codeOf(session.getToken({ mode: "force", timeoutMs: 300 }))).toBe("TIMEOUT")
    expect(["ready", "refreshing"]).toContain(session.status().stage)
    await as.setOffline(false)

    expect(await session.getToken({ mode: "force" })).toMatchObject({ generation: 2 })
    expect(as.counters().tokensSentTwice).toBe(0)
  })

  test("a busy server is asked again only after its Retry-After has passed", async () => {
    const as = await server()
    const { session } = await open(as)
    as.knobs.turnAway = { status: 429, remaining: 1, retryAfter: "1" }
    const started = Date.now()

    const token = await session.getToken({ mode: "force" })

    expect(token.generation).toBe(2)
    expect(Date.now() - started).toBeGreaterThanOrEqual(900)
    expect(as.counters()).toMatchObject({ posts: 2, turnedAway: 1 })
  })

  test("if a declared strict server's answer is lost, the refresh token is not sent again, and callers get the old token", async () => {
    const as = await server({ dropReplyAfterCommit: 1 })
    const { session } = await open(as, declaringStrict(as))

    expect(await codeOf(session.getToken({ mode: "force", timeoutMs: 500 }))).toBe("TIMEOUT")

    await vi.waitFor(() => {
      expect(session.status()).toMatchObject({ stage: "ready", cause: "in_doubt" })
    })
    expect(await session.getToken()).toMatchObject({ generation: 1, source: "cache" })
    expect(as.counters()).toMatchObject({ posts: 1, tokensSentTwice: 0, familiesRevoked: 0 })
  })
}
