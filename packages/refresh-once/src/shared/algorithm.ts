/**
 * Refreshes once for all callers that have the same refresh token, or an older one.
 *
 * Each kept response names the token that replaced the one that was sent. The records form a chain,
 * which a caller follows to the newest token. The invariants:
 *
 * 1. A refresh token is sent only under its claim, and only if its record is unchanged.
 * 2. A spent token is never sent again, except to a server on another port of the same host, or
 *    after a login has returned it.
 * 3. A response is stored before its claim is released.
 * 4. A kept response goes only to an equal request, and a newer token only to the same origin.
 * 5. A caller that waited for an attempt shares its failure. Only a later call sends again.
 * 6. Only a caller whose own token is spent gets an `invalid_grant` that no server has sent.
 */

import { jwtPart, replaceToken, tokenFields } from "./fields.ts"
import type {
  Claim,
  HttpResponse,
  KeptResponse,
  Logout,
  Outcome,
  Refresh,
  Send,
  Storage,
  TokenRecord,
} from "./types.ts"

/** The assumed lifetime of an access token without `expires_in`. */
const UNKNOWN_LIFETIME_MS = 300_000
/** A kept access token must be valid for this long, or for a quarter of its lifetime. */
const MARGIN_MS = 60_000
/** Libraries reject an ID token that was issued long ago (OpenID Connect Core §3.1.3.7). */
const ID_TOKEN_AGE_MS = 60_000
/** The error for a refresh token that was rotated (RFC 6749 §5.2). */
const INVALID_GRANT: HttpResponse = {
  status: 400,
  headers: [["content-type", "application/json"]],
  body: '{"error":"invalid_grant","error_description":"this refresh token was used or revoked"}',
}

/** @throws the storage's error. The token that it concerns has not been sent. */
export async function refreshOrReuseResponse<R extends TokenRecord>(
  refresh: Refresh,
  storage: Storage<R>,
  send: Send,
): Promise<Outcome> {
  const { beganMs = Infinity, place } = refresh
  const kind = await storage.digest(refresh.kind)
  const isSameOrigin = (other: KeptResponse): boolean =>
    new URL(other.place).origin === new URL(place).origin
  const passed = new Set<string>()
  let token = refresh.token
  /** The latest response to an equal request. */
  let kept: KeptResponse | undefined
  /** The record of `token` before this caller waited for its claim. */
  let before: R | undefined
  const shared = (response: KeptResponse): Outcome => ({
    response,
    newest: token,
    shared: true,
    locked: true,
  })
  const rejected = (): Outcome => shared({ ...INVALID_GRANT, place, kind, at: Date.now() })
  const unprotected = async (reason: string): Promise<Outcome> => ({
    response: await send({ ...refresh, kind }),
    shared: false,
    locked: false,
    reason,
  })

  while (!passed.has(token)) {
    const record = await storage.read(token)
    const { response } = record
    if (record.revoked === true && passed.size > 0) return rejected()
    if (response?.next !== undefined) {
      if (!isSameOrigin(response)) {
        // Another host name may belong to the same server, which would detect the reuse.
        const isOtherPort = new URL(response.place).hostname === new URL(place).hostname
        if (passed.size > 0 || !isOtherPort) return rejected()
        return unprotected("the token was used at another origin")
      }
      if (response.kind === kind) kept = response
      passed.add(token)
      token = response.next
      before = undefined
      continue
    }
    if (record.spent) return rejected()
    if (kept && !record.revoked && (await isUsable(kept, storage))) return shared(kept)
    if (response && isSameOrigin(response) && isShareableWithWaiter(response, kind)) {
      const { at } = response
      const hasWaited = before ? before.response?.at !== at : false
      // A result from the future was stored while the clock was wrong.
      if (hasWaited || (at > beganMs && at <= Date.now())) return shared(response)
    }

    before = record
    const claim = await storage.claim(token, record)
    const result = claim && (await sendClaimed({ ...refresh, kind }, token, claim, send))
    if (!result) continue
    // A response that was cut off may still have the new refresh token. Go on with that, once.
    if (!result.error || !result.next || passed.size > 0)
      return { response: result, newest: result.next ?? token, shared: false, locked: true }
    passed.add(token)
    token = result.next
    before = undefined
  }
  return unprotected("the server issued an earlier refresh token again")
}

/** Sends the request with the newest token, and stores the result. */
async function sendClaimed(
  { kind, place, request, token: old }: Refresh,
  token: string,
  claim: Claim,
  send: Send,
): Promise<KeptResponse | undefined> {
  const url = replaceToken(request.url, old, token)
  const body = request.body && replaceToken(request.body, old, token)
  let response: KeptResponse | undefined
  try {
    response = await (claim.send ?? send)({
      request: { ...request, url, body },
      token,
      place,
      kind,
    })
    return response
  } finally {
    await claim.finish(response && { response, ...(response.next && { spent: true }) })
  }
}

/** True if the server may have rotated the token, although no new token arrived. */
export function mayHaveLostRotatedToken({ error, status }: KeptResponse): boolean {
  return error ? !error.isUnsent : status === 502 || status === 504
}

/** True if the result of an attempt is also the result for a caller that waited for it. */
export function isShareableWithWaiter(response: KeptResponse, kind: string): boolean {
  if (response.error || mayHaveLostRotatedToken(response)) return true
  // The waiter's DPoP proof may already have the nonce (RFC 9449 §8).
  return response.kind === kind && !response.body.includes("use_dpop_nonce")
}

/** True if the response's tokens are still valid, by the local clock, and were not revoked. */
async function isUsable<R extends TokenRecord>(
  response: KeptResponse,
  storage: Storage<R>,
): Promise<boolean> {
  const { accessToken, expiresIn, idToken } = tokenFields(response)
  const ageMs = Date.now() - response.at
  const lifetimeMs = expiresIn * 1_000 || UNKNOWN_LIFETIME_MS
  const { exp, iat } = jwtPart(idToken, 1)
  const idLifetimeMs = (Number(exp) - Number(iat)) * 1_000 || Infinity
  const idUsableMs = iat === undefined ? Infinity : Math.min(idLifetimeMs, ID_TOKEN_AGE_MS)
  const usableMs = Math.min(lifetimeMs - Math.min(MARGIN_MS, lifetimeMs / 4), idUsableMs)
  // The clocks of two servers may differ a little. More means that a clock was set back.
  if (response.error || ageMs < -5_000 || ageMs >= usableMs) return false
  if (storage.accepts?.(response) === false) return false
  const { revoked, spent } = accessToken === undefined ? {} : await storage.read(accessToken)
  return !revoked && !spent
}

/**
 * Marks an access or refresh token as revoked, and erases the responses of its chain. Spent tokens
 * stay spent, and an explicit logout makes its token spent. After a suspected logout, older refresh
 * tokens still lead to the newest.
 */
export async function logOut<R extends TokenRecord>(
  { isExplicit = false, isSuspected = false, token: named }: Logout,
  storage: Storage<R>,
): Promise<void> {
  let token: string | undefined = named
  while (token !== undefined) {
    const record: R = await storage.read(token)
    const next = record.response?.next
    const isSpent = isExplicit || record.spent === true || next !== undefined
    if (token === named ? isSuspected && (isSpent || record.revoked) : next === undefined) break
    const claim = await storage.claim(token, record)
    if (claim === null) continue
    await claim.finish(isSpent ? { spent: true } : { revoked: isSuspected ? "suspected" : true })
    token = next
  }
  await storage.erase?.(named, isSuspected)
}

/**
 * Lets a refresh token be sent that a login has returned. Some servers issue the same one again.
 */
export async function logIn<R extends TokenRecord>(
  token: string,
  storage: Storage<R>,
): Promise<void> {
  const record = await storage.read(token)
  if (record.spent && !record.response) await (await storage.claim(token, record))?.finish({})
}
