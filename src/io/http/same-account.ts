/**
 * Decides whether two tokens are known to belong to one account. They do if they have the same
 * issuer and subject (OIDC Core section 5.7) or, if either has no subject, the same login.
 */

import { QuorateError } from "../../core/base/errors.ts"

/** The symbol is registered, because an application may contain two copies of this module. */
const CLUSTER: unique symbol = Symbol.for("quorate cluster")

/** The fields of a token that tell its account. An application's own source may give none. */
interface Owner {
  readonly subject?: string | undefined
  readonly issuer?: string | undefined
  readonly epoch?: number
  readonly [CLUSTER]?: symbol
}

/** Marks the tokens of one session with their cluster, because epochs begin again in each. */
export class ClusterMarks {
  readonly #marks: symbol[] = [Symbol()]

  /** Later tokens may be of another cluster. */
  startOver(): void {
    this.#marks.push(Symbol())
  }

  /** The mark isn't enumerable, so it is never printed, compared or copied. */
  mark<T extends object>(token: T): T {
    if (CLUSTER in token) return token
    return Object.defineProperty(token, CLUSTER, { value: this.#marks.at(-1) })
  }

  hasMarked(token: object): boolean {
    return this.#marks.some((mark) => mark === (token as Owner)[CLUSTER])
  }
}

/** True if the subjects prove that the accounts differ. */
export function isOtherAccount(one: object, other: object): boolean {
  const [a, b]: readonly [Owner, Owner] = [one, other]
  if (a.subject === undefined || b.subject === undefined) return false
  return a.subject !== b.subject || a.issuer !== b.issuer
}

export function isSameAccount(one: object, other: object): boolean {
  const [a, b]: readonly [Owner, Owner] = [one, other]
  if (a.subject !== undefined && b.subject !== undefined) return !isOtherAccount(a, b)
  return a.epoch === b.epoch && a[CLUSTER] === b[CLUSTER]
}

/** Returns the token. @throws QuorateError `DECLINED` if it may belong to another account. */
export function ofAccount<T extends object>(account: object, token: T): T {
  if (isSameAccount(account, token)) return token
  throw otherAccountError()
}

export function otherAccountError(): QuorateError {
  return new QuorateError("DECLINED", "refused", "another account may be logged in now", {
    hint: "check the `issuer` and `subject` of the current token before you send the request again",
    problem: "other_account",
  })
}
