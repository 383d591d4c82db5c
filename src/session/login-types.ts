/** The types of `login` and `logout`. */

import type { TargetOptions } from "../core/oauth/targets.ts"
import type { TokenResponse } from "../core/oauth/types.ts"
import type { LoginEnd } from "../core/ports/redirect.ts"

/** What the user has to do now, or has just done. `console.log` prints it as a sentence. */
export type LoginStep =
  /**
   * The browser opens this page. Show the URL as a link too, because the browser may fail to open.
   */
  | {
      readonly type: "page"
      readonly url: string
      /**
       * The provider must allow this redirect URI for the client. Otherwise its page shows an error
       * that only the user sees.
       */
      readonly redirectUri: string
      /** Null if the server chooses the scope. */
      readonly scope: string | null
    }
  | {
      readonly type: "code"
      readonly userCode: string
      /** The page where the user types the code, on any device. */
      readonly url: string
      /** The same page with the code filled in. Null if the server has none. */
      readonly completeUrl: string | null
      /** Milliseconds since 1970. */
      readonly expiresAt: number
    }
  /** The user has answered in the browser. */
  | { readonly type: "answered" }

export interface LoginOptions extends TargetOptions {
  /**
   * `browser` opens a page on this machine. `device` shows a code that the user types on another
   * device.
   *
   * @defaultValue `browser` if there is a display or `openBrowser`, otherwise `device`
   */
  readonly way?: "browser" | "device" | undefined
  /**
   * Where the browser brings the server's answer. A URL of 127.0.0.1 or localhost uses the port it
   * names, or any free port if it names none. For a URL of the application's own scheme, such as
   * `com.example.app:/callback`, see {@link Session.takeRedirect}.
   *
   * @defaultValue `http://127.0.0.1/callback`
   */
  readonly redirectUri?: string | undefined
  /** Opens the login page. @defaultValue the system's browser */
  readonly openBrowser?: ((url: string) => unknown) | undefined
  /**
   * Returns the HTML of the last page that the browser shows. `elsewhere` means that another device
   * logged in meanwhile.
   * @defaultValue a plain page in English
   */
  readonly page?: ((end: LoginEnd) => string) | undefined
  /**
   * Tokens of a login that was made elsewhere: the server's response as it is, or with this
   * library's field names. The user isn't asked, and of the other options only `ifNeeded`,
   * `resource` and `refreshParameters` have an effect. If the cluster was given these tokens before
   * and has refreshed them since, nothing changes and the current token is returned.
   */
  readonly tokens?: TokenResponse | ServerTokens | undefined
  /** When the `tokens` were received, in ms since 1970. @defaultValue now */
  readonly issuedAtMs?: number | undefined
  /**
   * The scope to ask for in this login, separated by spaces.
   *
   * @defaultValue the provider's `scope`
   */
  readonly scope?: string | undefined
  /** More parameters for the server's login page: `login_hint`, `prompt`, `ui_locales`. */
  readonly parameters?: Readonly<Record<string, string>> | undefined
  /**
   * Shows the user what to do. Required for a login with a code, and if no browser can be opened.
   */
  readonly progress?: ((step: LoginStep) => void) | undefined
  /**
   * Creates a standby login: a second grant for the same account, which only this device holds and
   * uses while it has no quorum. Works with or without a quorum, and leaves the shared login alone.
   * The scope, targets, refresh parameters and keys follow the shared login, so those options are
   * ignored. Can't be combined with `tokens`.
   *
   * Warn the user first: a server that allows one grant for each user and client revokes the shared
   * login on all devices when it issues this one.
   *
   * @defaultValue false
   */
  readonly standby?: boolean | undefined
  /** Logs in only if it is needed, and otherwise returns the current token. @defaultValue false */
  readonly ifNeeded?: boolean | undefined
  /** Cancels the login. */
  readonly signal?: AbortSignal | undefined
  /** How long the user may take, in ms. @defaultValue 300_000 */
  readonly timeoutMs?: number | undefined
}

export interface LogoutOptions {
  /**
   * Whether to end the login at the server too. `own` does so only if this library made the login,
   * because another program may use a login that was imported.
   */
  readonly revoke: boolean | "own"
}

/**
 * The response of a token endpoint as the server sent it (RFC 6749 section 5.1). Further fields are
 * ignored.
 */
export interface ServerTokens {
  readonly access_token: string
  readonly refresh_token: string
  readonly token_type?: string | undefined
  readonly expires_in?: number | string | undefined
  readonly scope?: string | undefined
  readonly id_token?: string | undefined
}
