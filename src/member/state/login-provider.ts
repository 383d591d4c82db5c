/**
 * Says which server and client a login belongs to, and with which settings this device uses them.
 * A moved login names its client, but the addresses and the client secret come only from what the
 * device itself was given.
 */

import {
  identityOf,
  isSameClient,
  type KnownProvider,
  replayPolicyFor,
} from "../../core/oauth/provider.ts"
import type { ClientIdentity, ProviderSettings } from "../../core/oauth/types.ts"
import { type EarlyResend, earlyResendFor } from "../../core/refresh/planner/early-resend.ts"
import type { ClusterState } from "../../core/refresh/types.ts"
import { DeviceProviders } from "./device-providers.ts"
import type { Secrets } from "./secrets.ts"

type LoginState = Pick<ClusterState, "pair" | "provider">

export class LoginProvider {
  readonly given: DeviceProviders
  readonly #secrets: Secrets

  constructor(secrets: Secrets, given: DeviceProviders = new DeviceProviders()) {
    this.#secrets = secrets
    this.given = given
  }

  /** The login's client, or that of the log if there is no login. Null if there is neither. */
  client({ pair, provider }: LoginState): ClientIdentity | null {
    return (pair && this.#secrets.accessBox(pair)?.client) ?? provider?.settings ?? null
  }

  /** False if the login belongs to a client that this device wasn't given. */
  isConfigured(state: LoginState): boolean {
    const client = this.client(state)
    return (
      client === null ||
      state.provider === null ||
      this.given.allows(client, state.provider.settings)
    )
  }

  /** The log's settings, but with the login's client and this device's replay policy for it. */
  settings(state: LoginState): ProviderSettings | null {
    const [client, agreed] = [this.client(state), state.provider?.settings]
    if (client === null || agreed === undefined) return null
    const replayPolicy = replayPolicyFor(client, agreed, this.given.find(client))
    if (client === agreed && replayPolicy === agreed.replayPolicy) return agreed
    return { ...agreed, ...identityOf(client), replayPolicy }
  }

  /** Says whether this device resends soon after an error response. */
  earlyResend(state: ClusterState): EarlyResend {
    const [client, agreed] = [this.client(state), state.provider?.settings]
    // After a takeover the holder may resend only once, and an early resend would use that up.
    if (client === null || agreed === undefined || state.spenders.length > 0) return "never"
    const named = this.given.declaredPolicy(client)
    const shared = replayPolicyFor(client, agreed, undefined)
    // The log doesn't say whether its `strict` was declared, or is only the default.
    const declared = shared.type === "strict" ? [] : [shared]
    return earlyResendFor(named === undefined ? declared : [named, ...declared])
  }

  /**
   * Returns what the requests for a client are made with. Null if this device may send none.
   *
   * @throws QuorateError `KEY_UNUSABLE` if this member can't read the shared client secret.
   */
  forRequests(client: ClientIdentity, agreed: ProviderSettings): KnownProvider | null {
    if (!this.given.allows(client, agreed)) return null
    const own = this.given.find(client)
    // All members have to agree on whether a request has an idempotency key.
    if (own !== undefined && !isSameClient(client, agreed))
      return { ...own, settings: { ...own.settings, replayPolicy: agreed.replayPolicy } }
    const settings = { ...agreed, issuer: agreed.issuer ?? own?.settings.issuer ?? null }
    return { ...own, settings, clientSecret: this.#secrets.clientSecret() }
  }

  /** Like {@link forRequests}, but with the application's credentials. Null if they are the same. */
  withOwnCredentials(client: ClientIdentity, agreed: ProviderSettings): KnownProvider | null {
    const [usual, own] = [this.forRequests(client, agreed), this.given.find(client)]
    if (usual === null || own === undefined) return null
    const isSame =
      own.clientSecret === usual.clientSecret &&
      own.settings.clientAuthentication === usual.settings.clientAuthentication
    return isSame ? null : { ...own, settings: { ...own.settings, ...identityOf(usual.settings) } }
  }
}
