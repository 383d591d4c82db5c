/**
 * The data that the algorithm works on, and the storage interface that each back end implements.
 * The data is plain JSON, so it can be passed to a worker or to another process.
 */

export type Fetch = (url: string, init: RequestInit) => Promise<Response>

/** Header names are in lower case. */
export type HeaderList = readonly (readonly [name: string, value: string])[]

export interface HttpRequest {
  readonly url: string
  readonly method: string
  readonly headers: HeaderList
  readonly body: string | null
  /** True if the caller passed bytes, for which `fetch` adds no `Content-Type`. */
  readonly isBinary?: boolean
  /** The caller's `redirect`, `credentials`, `mode`, `referrer` and `referrerPolicy`. */
  readonly options?: RequestInit
}

/** A refresh request (RFC 6749 §6), as the caller would have sent it. */
export interface Refresh {
  readonly request: HttpRequest
  /** The refresh token in the request. */
  readonly token: string
  /** The origin and path of the token endpoint. */
  readonly place: string
  /**
   * Everything except the refresh token that the response depends on. Only requests of the same
   * kind share a response. It may contain a client secret, so a record holds only its digest.
   */
  readonly kind: string
  /** When the caller began to wait, epoch ms. Only for back ends whose callers share a clock. */
  readonly beganMs?: number
}

export interface SendError {
  readonly code: string
  readonly message: string
  /** True if the server cannot have seen the request. */
  readonly isUnsent: boolean
}

export interface HttpResponse {
  /** 0 if no response arrived. */
  readonly status: number
  readonly statusText?: string
  /** Present if a browser hides the response, for example a redirect with `redirect: "manual"`. */
  readonly type?: string
  /** The URL after a redirect. */
  readonly url?: string
  readonly headers: HeaderList
  readonly body: string
  /** Why there is no response, or only its beginning. */
  readonly error?: SendError
}

export interface KeptResponse extends HttpResponse, Pick<Refresh, "kind" | "place"> {
  /** The new refresh token. Absent unless the server rotated it. */
  readonly next?: string
  /** When the response or the failure arrived, epoch ms. */
  readonly at: number
}

/** What is known about one token. */
export interface TokenRecord {
  /** True if the token was rotated or passed to `forget`. It is never sent again. */
  readonly spent?: boolean
  /**
   * True after a logout with this token. It is no longer handed out or sent for an older token. A
   * caller that has it may still send it, because only the server knows whether it is valid.
   * A `suspected` token is not handed out either, but is still sent for an older token.
   */
  readonly revoked?: boolean | "suspected"
  /** The result of the last attempt. It contains tokens, so a back end must encrypt it. */
  readonly response?: KeptResponse
}

/** Sends a refresh whose `kind` is already a digest. Never rejects once the request has left. */
export type Send = (attempt: Refresh) => Promise<KeptResponse>

/** The exclusive right to send a token and to write its record. */
export interface Claim {
  /** Writes the record, if one is given, and releases the claim. Never rejects. */
  finish(record?: TokenRecord): Promise<void>
  /**
   * Sends in place of the caller, for a back end that stores the response as it arrives. If only
   * this takes the lock, it sends nothing and returns undefined when the record has changed.
   */
  readonly send?: (attempt: Refresh) => Promise<KeptResponse | undefined>
}

/** @typeParam R a record with the back end's own fields, such as a version. */
export interface Storage<R extends TokenRecord = TokenRecord> {
  digest(text: string): string | Promise<string>
  /** Returns an empty record for an unknown token. Never returns a partly written record. */
  read(token: string): Promise<R>
  /**
   * Waits until nobody else has the token's claim.
   *
   * @returns null, without the claim, if the record is no longer `seen`.
   */
  claim(token: string, seen: R): Promise<Claim | null>
  /** If this returns false, the response only leads to the newest refresh token. */
  accepts?(response: KeptResponse): boolean
  /**
   * Removes the response that issued this access or refresh token, and all earlier ones.
   *
   * @param keepsLinks true if each rotated refresh token must still lead to its successor.
   */
  erase?(token: string, keepsLinks: boolean): Promise<void>
}

/** A token that a logout has named, or has only carried as its bearer token. */
export interface Logout {
  readonly token: string
  /** True for a bearer token. The request may have ended the sessions of another user. */
  readonly isSuspected?: boolean
  /** True if the application itself has reported the logout, with `forget`. */
  readonly isExplicit?: boolean
}

export interface Outcome {
  readonly response: KeptResponse
  /** The refresh token that the caller must save, if it may differ from the response's. */
  readonly newest?: string
  /** True if the caller's own request was not sent. */
  readonly shared: boolean
  readonly locked: boolean
  /** True if the response would have survived a crash of the caller. */
  readonly crashSafe?: boolean
  /** Why the refresh was not locked, or not safe from a crash. */
  readonly reason?: string
  /** What the application's own `fetch` threw for this request. */
  readonly thrown?: unknown
}
