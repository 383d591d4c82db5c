/** The types of `login` and `logout`. */

import type { TargetOptions } from "../../core/oauth/targets.ts"
import type { TokenResponse } from "../../core/oauth/types.ts"
import type { LoginEnd } from "../../core/ports/redirect.ts"

/** A step of an interactive login. `console.log` prints it as instructions. */
export type LoginStep =
  /**
   * The browser opens this page. Show the URL as a link too, because the browser may fail to open.
   */
  | {
      readonly type: "page"
      readonly url: string
      /**
       * The redirect URI, which must be registered for the client. Otherwise the login page shows
       * an error that only the user sees.
       */
      readonly redirectUri: string
      /** Null if the server chooses the scope. */
      readonly scope: string | null
    }
  | {
      readonly type: "code"
      readonly userCode: string
      /** The page on which the user enters the code, on any device. */
      readonly url: string
      /** The same page with the code filled in. Null if the server has none. */
      readonly completeUrl: string | null
      /** Milliseconds since 1970. */
      readonly expiresAt: number
    }
  /** The user has completed the page in the browser. */
  | { readonly type: "answered" }

export interface LoginOptions extends TargetOptions {
  /**
   * `browser` opens the login page on this machine. `device` uses the device flow (RFC 8628), in
   * which the user enters a code on another device.
   *
   * @defaultValue `browser` if there is a display or `openBrowser`, otherwise `device`
   */
  readonly way?: "browser" | "device" | undefined
  /**
   * The redirect URI. For 127.0.0.1 or localhost, quorate listens on the given port, or on any free
   * port if there is none. For a custom scheme such as `com.example.app:/callback`, or a browser on
   * another computer, see
   * {@link Session.takeRedirect}.
   *
   * @defaultValue `http://127.0.0.1/callback`
   */
  readonly redirectUri?: string | undefined
  /** Opens the login page. @defaultValue the system's browser */
  readonly openBrowser?: ((url: string) => unknown) | undefined
  /**
   * Returns the HTML that the browser shows when the login has finished. `elsewhere` means that
   * another device logged in first.
   *
   * @defaultValue a plain page in English
   */
  readonly page?: ((end: LoginEnd) => string) | undefined
  /**
   * Tokens that were obtained elsewhere: the token response, either unchanged or with this
   * library's field names. The user isn't prompted, and of the other options only `ifNeeded`,
   * `standby`, `resource` and `refreshParameters` apply. If the cluster has already imported and
   * refreshed these tokens, nothing changes and the current token is returned.
   */
  readonly tokens?: TokenResponse | ServerTokens | undefined
  /** When the `tokens` were received, in ms since 1970. @defaultValue now */
  readonly issuedAtMs?: number | undefined
  /**
   * The scope to request for this login, separated by spaces.
   *
   * @defaultValue the provider's `scope`
   */
  readonly scope?: string | undefined
  /** Extra parameters for the authorization request, such as `login_hint` or `prompt`. */
  readonly parameters?: Readonly<Record<string, string>> | undefined
  /**
   * Called with each step, so that you can show the user what to do. Required for the device flow,
   * and if no browser can be opened.
   */
  readonly progress?: ((step: LoginStep) => void) | undefined
  /**
   * Creates a standby login: a second grant for the same account, which only this device holds and
   * uses while it has no quorum. Works with or without a quorum, and leaves the shared login alone.
   * The scope, targets, refresh parameters and keys follow the shared login, so those options are
   * ignored. Its `parameters` are repeated. With `tokens`, the user isn't prompted: they must come
   * from a separate authorization, and be given to no other device. Tokens that are known to have
   * belonged to the shared login cause `USAGE`.
   *
   * Warn the user first: a server that allows one grant for each user and client revokes the shared
   * login on all devices when it issues this one.
   *
   * @defaultValue false
   */
  readonly standby?: boolean | undefined
  /**
   * If there is a working login already, returns its token instead. That may need a refresh, so
   * start an application with {@link Session.ensureLogin}, which also works offline.
   *
   * @defaultValue false
   */
  readonly ifNeeded?: boolean | undefined
  /** Cancels the login. */
  readonly signal?: AbortSignal | undefined
  /** How long to wait for the user, in ms. @defaultValue 300_000 */
  readonly timeoutMs?: number | undefined
}

export type EnsureLoginOptions = Omit<LoginOptions, "ifNeeded">

export interface LogoutOptions {
  /**
   * Whether to revoke the grant at the authorization server. `own` revokes it only if quorate
   * performed the login, because another application may still use an imported one.
   */
  readonly revoke: boolean | "own"
}

/** An unmodified token response (RFC 6749 section 5.1). Other fields are ignored. */
export interface ServerTokens {
  /** The access token. */
  readonly access_token: string
  /** The refresh token. */
  readonly refresh_token: string
  /** The type of the access token, usually `Bearer`. */
  readonly token_type?: string | undefined
  /** The lifetime of the access token, in seconds. */
  readonly expires_in?: number | string | undefined
  /** The granted scope, separated by spaces. */
  readonly scope?: string | undefined
  /** The ID token of OpenID Connect. */
  readonly id_token?: string | undefined
}
