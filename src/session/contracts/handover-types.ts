/**
 * What a session offers beyond the public `Session`. Packages use it through plugin/handover.ts.
 */

import type { ProviderSettings, RequestFormat, TokenResponse } from "../../core/oauth/types.ts"
import type { CommandArgument, ExportTarget } from "../../core/ports/commands.ts"
import type { CurrentToken } from "../../core/ports/coordinator.ts"
import type { Epoch } from "../../core/refresh/types.ts"
import type { LoginOptions, Removal, ServerTokens, Token } from "./types.ts"

/** What is known about the login and its server, apart from its tokens. */
export interface LoginFacts extends Pick<
  CurrentToken,
  "earlyRefreshMs" | "hasOneToken" | "serverFields" | "target" | "targets"
> {
  /** Absent if it isn't known here. */
  readonly server?: Pick<ProviderSettings, "issuer" | "tokenEndpoint"> | undefined
  /** The headers that a request for the server's metadata needs. */
  readonly format?: RequestFormat | undefined
}

/** Gets an access token that came without a refresh token, which no cluster can keep. */
export type KeepAccessToken = (tokens: Omit<TokenResponse, "refreshToken">) => Promise<void>

export interface SessionHandover {
  /** What to wait for before handing out a token that `getToken` didn't just return, if anything. */
  pendingAsk(): Promise<void> | null
  /** How many used clusters the profile has replaced. Epochs begin again in each. */
  earlierClusters(): number
  /** See `Administration.readNews`. */
  readNews(): Promise<void>
  /**
   * Waits until the status includes everything that was committed before the call.
   *
   * @returns false if no quorum responds.
   */
  confirmState(): Promise<boolean>
  loginFacts(): LoginFacts
  /**
   * `removeMember` with `compromised`.
   *
   * @param beforeRemoval runs after the revocation, for example to recover the quorum.
   */
  removeStolen(
    id: string,
    keep: readonly string[],
    beforeRemoval: () => Promise<void>,
  ): Promise<Removal>
  /**
   * Has the primary process persist the login for the target, then logs out without revoking it.
   *
   * @throws QuorateError `DECLINED` if other members have the login; `HOLDS_TURN` during a refresh.
   */
  exportLogin(target: ExportTarget): Promise<void>
  /** Makes the tokens the login that follows `epoch`. Fails if another login came first. */
  importLogin(tokens: ServerTokens, epoch: Epoch): Promise<void>
  /**
   * Logs out without revoking, so that the program from which the login came can have it back.
   *
   * @throws QuorateError `DECLINED` unless it is certain that the server rejected the first
   *   refresh.
   */
  dropRefusedLogin(): Promise<void>
  /** `Session.signOut`, with all options of its command. */
  signOutWith(request: CommandArgument<"sign-out">): Promise<void>
  /**
   * Asks the user to log in. If the server issues no refresh token, `keep` gets the access token,
   * and this method still throws.
   */
  loginOrKeepAccessToken(options: LoginOptions, keep: KeepAccessToken): Promise<Token>
}
