/** Finds the token that a library has sent, of which it shows only the text. */

/** A library asks for the token before each request, so a rejected token is always a recent one. */
const KEPT_MAX = 8

export class RecentTokens<T extends { readonly accessToken: string }> {
  #tokens: readonly T[] = []

  add(token: T): void {
    const others = this.#tokens.filter(({ accessToken }) => accessToken !== token.accessToken)
    this.#tokens = [token, ...others].slice(0, KEPT_MAX)
  }

  /** Returns undefined if the header `Authorization` has other credentials. */
  sentIn(authorization: string | null | undefined): T | undefined {
    const sent = /^Bearer (.+)$/i.exec(authorization ?? "")?.[1]
    return this.#tokens.find(({ accessToken }) => accessToken === sent)
  }
}
