/** Authorization servers, which differ by what they do when a refresh token is used twice. */

import type { Token } from "./log.ts"
import type { Policy } from "./rules.ts"
import { at, PROBLEM, holds, REPLY, type State } from "./state.ts"

/** True for policies that accept an old token only within a window. */
export function isTimed(policy: Policy): boolean {
  return policy === "grace-same" || policy === "grace-new" || policy === "idempotent"
}

/** Issues a token. Its siblings and ancestors are no longer current. */
export function issue(state: State, family: number, parent: Token): Token {
  const { server } = state
  const token = server.parent.length
  server.parent.push(parent)
  server.family.push(family)
  server.generation.push(parent === 0 ? 1 : at(server.generation, parent) + 1)
  server.key.push(0)
  server.current[family] = token
  server.used[family] = 0
  server.window[family] = 1
  if (server.revoked.length <= family) server.revoked.push(0)
  return token
}

/**
 * Answers one request with the new token, or with a rejection.
 *
 * @param isExcused true if the invariants allow that this request revokes the login.
 */
export function answer(
  state: State,
  policy: Policy,
  token: Token,
  key: number,
  isExcused: boolean = false,
): Token {
  const { server } = state
  const family = at(server.family, token)
  if (server.revoked[family] === 1) return REPLY.refused
  const current = at(server.current, family)
  if (token === current) {
    server.key[token] = key
    return issue(state, family, token)
  }
  const lenient = secondAnswer(state, policy, token, key)
  if (lenient !== null) return lenient
  server.revoked[family] = 1
  if (!isExcused && !state.risked.includes(token))
    state.problems |= holds(state, current) ? PROBLEM.revokedHeld : PROBLEM.revokedLost
  return REPLY.refused
}

/**
 * Returns the response for a token that was used before, like {@link answer}. Returns null if the
 * server revokes the family.
 */
function secondAnswer(state: State, policy: Policy, token: Token, key: number): Token | null {
  const { server } = state
  const family = at(server.family, token)
  const current = at(server.current, family)
  const predecessor = server.parent[current] === token
  const open = predecessor && server.window[family] === 1
  const child = server.parent.indexOf(token)
  switch (policy) {
    case "multi-use":
      return child > 0 ? child : REPLY.refused
    case "reject":
      return REPLY.refused
    case "grace-same":
      return open ? current : null
    case "grace-new":
      return open ? issue(state, family, token) : null
    case "idempotent-last":
      return predecessor && server.key[token] === key ? current : null
    case "idempotent-specified":
      if (server.key[token] !== key) return null
      return predecessor ? current : REPLY.refused
    case "confirm":
      return predecessor && server.used[family] === 0 ? current : null
    case "idempotent":
      return open && server.key[token] === key ? current : null
    case "idempotent-forever":
      return server.key[token] === key ? child : null
    case "strict":
      return null
    default:
      return policy satisfies never
  }
}
