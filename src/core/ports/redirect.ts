/**
 * Where the response to a login in the browser arrives: at a server on this machine's loopback
 * address (`io/oauth/login/loopback-redirect.ts`), or at a URL of the application's own scheme
 * (`session/features/login/redirect-inbox.ts`).
 */

/**
 * The outcome of a browser login, for the final page that the user sees. `elsewhere` means that the
 * user logged in on another device.
 */
export type LoginEnd = "done" | "declined" | "failed" | "elsewhere"

export interface Redirect {
  /** The redirect URI for the authorization server. */
  readonly uri: string
  /**
   * Resolves with the first URL that contains this `state`. Any program or page on this machine can
   * send URLs, so all others are ignored.
   */
  answer(state: string): Promise<URL>
  /**
   * Shows the user how the login ended, if this kind of redirect can. Until it is closed, it also
   * shows this to users who open the page later.
   */
  end(how: LoginEnd): Promise<void>
  close(): void
}

/**
 * Compares the parts of a redirect URI that are registered with the server. The response itself is
 * in the query.
 */
export function isSameRedirectUri(url: URL, expected: URL): boolean {
  return (
    url.protocol === expected.protocol &&
    url.host === expected.host &&
    url.pathname === expected.pathname
  )
}
