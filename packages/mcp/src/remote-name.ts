/** The options with which a user names the login of a remote server. */

import type { ClientAuthentication } from "#oauth/types"

/** A client that the user registered. */
export interface OwnClient {
  readonly clientId: string
  readonly clientSecret?: string | undefined
  readonly clientAuthentication?: ClientAuthentication | undefined
}

/** A remote server as the user names it. Under another name it gets another login. */
export interface RemoteName {
  readonly url: string
  /** Set for a second login at the same server. */
  readonly account?: string | undefined
  /**
   * The resource that tokens are requested for (RFC 8707), or null for none.
   *
   * @defaultValue the server's name for itself
   */
  readonly resource?: string | null | undefined
  readonly client?: OwnClient | undefined
  /** Further parameters for the authorization request. */
  readonly parameters?: Readonly<Record<string, string>> | undefined
}

export interface RedirectChoice extends RemoteName {
  /** @defaultValue a port that depends on the server */
  readonly port?: number | undefined
  /** @defaultValue `127.0.0.1`, or `localhost` for a client that the user registered */
  readonly host?: string | undefined
  readonly callbackPath?: string | undefined
  /** The user's own client ID metadata document. */
  readonly metadataUrl?: string | undefined
}
