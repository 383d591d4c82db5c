/**
 * The provider of one session. Versions of an application share a profile and a cluster, so each
 * session compares the login with its own provider, and logs in with that.
 */

import { omitUndefined } from "../../../core/base/defined.ts"
import { appOutdatedError } from "../../../core/base/errors.ts"
import { awaitLazyImport } from "../../../core/base/late.ts"
import { ChangeNotifier } from "../../../core/base/announcer.ts"
import {
  type ClientRelation,
  findProvider,
  isSameClient,
  type KnownProvider,
  relationTo,
} from "../../../core/oauth/provider.ts"
import { isStandardFormat } from "../../../core/oauth/request-format.ts"
import { unrequestedScope } from "../../../core/oauth/scopes.ts"
import type { ProviderSettings, ReplayPolicy } from "../../../core/oauth/types.ts"
import type { LoginTokens } from "../../../core/ports/commands.ts"
import type { Coordinator, CurrentToken } from "../../../core/ports/coordinator.ts"
import type { ProviderChange } from "../../../io/wire/options/session.ts"
import type { ProfileRecord } from "../../profile/setup/settings.ts"
import {
  changedSettings,
  completeProviderOptions,
  currentProvider,
  firstLoginProviderSettings,
  providerMismatch,
  updatedProvider,
  withImportedScope,
  withProviderParameters,
} from "../../profile/setup/provider.ts"

export interface ProviderDependencies {
  readonly coordinator: Coordinator
  /**
   * The provider in this profile's settings. Null if the profile joined a cluster and knows the
   * provider only from its log.
   */
  readonly provider: ProfileRecord["provider"]
  /** The provider in the options of a session with a profile. Absent if they name none. */
  readonly application?: KnownProvider | undefined
  /** True if another version of `application` had a client secret, and this one has none. */
  readonly hasDroppedSecret?: boolean | undefined
  /** Returns `ProfileRecord.applications`, for a session without a provider of its own. */
  readonly applications?: (() => readonly KnownProvider[]) | undefined
  /**
   * The client's secret in a fleet, whose processes may all know it. If absent, the user gives the
   * secret to each device.
   */
  readonly sharedSecret?: () => string | null
}

export class SessionProvider {
  /** Reports that the status may be another one, although the member's is the same. */
  readonly changes: ChangeNotifier = new ChangeNotifier()
  #parts: ProviderDependencies
  #application: KnownProvider | undefined
  /** The scope that `ensureLogin` has named. */
  #scope: string | undefined

  constructor(parts: ProviderDependencies) {
    this.#parts = parts
    this.#application = parts.application
  }

  /** Call this when the profile gets another cluster, with the provider in its new settings. */
  startOver(provider: ProfileRecord["provider"]): void {
    this.#parts = { ...this.#parts, provider }
  }

  /** What the client of a token is to this session. */
  relationOf(token: CurrentToken | null): ClientRelation {
    const application = this.#application
    if (token === null) return "same"
    if (application === undefined) return token.isUnconfigured === true ? "unknown" : "same"
    // If nothing tells whose token it is, it may be one of an earlier version.
    const client = token.client ?? this.#agreed() ?? application.replaces?.[0]
    return client === undefined ? "same" : relationTo(application, client)
  }

  /** True if the login has another client than the log names. */
  get hasMoved(): boolean {
    return this.#parts.coordinator.token()?.client !== undefined
  }

  /** See `ClusterStatus.missingScope`. */
  missingScope({ requestedScope, scope: granted }: CurrentToken): string | undefined {
    // A login of an older release doesn't say what it has requested.
    const requested = requestedScope ?? this.#agreed()?.scope ?? null
    return unrequestedScope(this.#wantedScope(), { requested, granted })
  }

  /** The default for the logins of this session, if it isn't the provider's. */
  get scope(): string | undefined {
    return this.#scope
  }

  wantScope(scope: string): void {
    this.#scope = scope
    this.changes.notify()
  }

  #wantedScope(): string | null {
    const application = this.#application
    return this.#scope ?? (application && this.#updated(application).settings.scope) ?? null
  }

  /** The settings for imported tokens. Null if they aren't known here. */
  settings(): ProviderSettings | null {
    return this.#own()?.settings ?? this.#agreed()
  }

  /** @throws QuorateError `USAGE` if this device has not been told the client secret. */
  forLogin(): KnownProvider {
    const { coordinator, provider, sharedSecret } = this.#parts
    const own = this.#own()
    return own === undefined
      ? currentProvider(provider, coordinator.provider(), sharedSecret)
      : this.#updated(own)
  }

  /** The encoding and the headers that this device is configured with. */
  get format(): KnownProvider["format"] {
    return (this.#own() ?? this.#parts.provider)?.format
  }

  /**
   * Finds out before the user is asked whether the member would take a login of this session.
   *
   * @throws QuorateError `UPDATE_NEEDED`, `PROVIDER_MISMATCH`; `HOST_BUSY` if the primary process
   *   is too old for it.
   */
  async prepareLogin(): Promise<void> {
    const { applications, coordinator, provider } = this.#parts
    const [own, agreed, token] = [this.#application, coordinator.provider(), coordinator.token()]
    if (this.relationOf(token) === "unknown") throw appOutdatedError()
    if (own === undefined) return
    const isMoved = agreed !== null && !isSameClient(agreed, own.settings)
    if (isMoved && token === null) {
      const versions = [own, provider, ...(applications?.() ?? [])]
      if (versions.every((one) => one === null || relationTo(one, agreed) === "unknown"))
        throw providerMismatch("the cluster", agreed, own.settings)
    }
    if (isMoved || !isStandardFormat(own.format))
      await coordinator.run("introduce", { provider: own })
  }

  /**
   * Gives a login to the cluster. The settings in the log stay, because other versions of the
   * application rely on them, and its client secret may be newer than this session's.
   *
   * @param issuer the provider that an interactive login was made with.
   */
  async store(
    login: LoginTokens,
    policy?: ReplayPolicy,
    issuer?: KnownProvider,
  ): Promise<CurrentToken> {
    const { coordinator, provider } = this.#parts
    // A login that returns from a program's file is one of the log's client.
    const isReturning = login.after !== undefined && coordinator.token() === null
    const given = issuer ?? (isReturning ? this.#application : this.#own())
    const own = given ?? provider
    // A member that has just joined may not have read the cluster's settings yet.
    if (own !== null && provider === null && coordinator.provider() === null)
      await coordinator.confirmState()
    await this.prepareLogin()
    if (own === null) return coordinator.run("login", { login })
    const agreed = await this.#agree(own, policy)
    const importedScope =
      login.isOwn === true ? undefined : (login.importedScope ?? this.#wantedScope() ?? undefined)
    // A returning login may be older than the application's scope.
    const scope = login.after === undefined ? importedScope : undefined
    const scoped = withImportedScope(login.terms, scope, own.settings, agreed)
    const terms = withProviderParameters(scoped, own, agreed)
    return coordinator.run("login", {
      login: { ...login, ...omitUndefined({ importedScope, terms }) },
    })
  }

  /** Returns the log's settings. The first login sets them. */
  async #agree(own: KnownProvider, policy: ReplayPolicy | undefined): Promise<ProviderSettings> {
    const { applications, coordinator } = this.#parts
    const agreed = coordinator.provider()
    if (agreed === null) {
      const settings = firstLoginProviderSettings(own, policy)
      try {
        await coordinator.run("configure", { settings, clientSecret: own.clientSecret })
        return settings
      } catch (error) {
        // The member may only now have applied the entry that names a replaced client.
        const found = coordinator.provider()
        if (found === null || relationTo(own, found) !== "replaced") throw error
        return found
      }
    }
    if (isSameClient(agreed, own.settings)) return agreed
    const moved = this.#application ?? findProvider(applications?.() ?? [], own.settings)
    if (moved === undefined) throw providerMismatch("the cluster", agreed, own.settings)
    return agreed
  }

  /** See `Session.setProvider`. */
  async change(change: ProviderChange): Promise<void> {
    const { parseSessionOptions } = await awaitLazyImport(
      import("../../../io/wire/options/session.ts"),
    )
    const { coordinator } = this.#parts
    const [own, agreed] = [this.#own(), coordinator.provider()]
    const client = own?.settings ?? coordinator.token()?.client
    const isMoved = agreed !== null && client !== undefined && !isSameClient(agreed, client)
    const known = (isMoved ? own?.settings : (agreed ?? this.settings())) ?? null
    // The address of a moved login is no default, because this device has to be given it.
    if (isMoved && known === null && change.clientId === undefined) throw appOutdatedError()
    const { provider } = parseSessionOptions({
      profile: ".",
      provider: completeProviderOptions(change, known),
    })
    if (provider === null) return
    const settings = changedSettings(change, provider, known)
    const changed = own === undefined ? provider : withChange(own, change, provider)
    const clientSecret = provider.clientSecret ?? (await this.#firstSecret(settings))
    const named = change.replayPolicy === undefined ? {} : { namesPolicy: true }
    if (!isMoved) await coordinator.run("configure", { settings, clientSecret, ...named })
    else if (isSameClient(client, settings))
      await coordinator.run("introduce", { provider: changed, isChosen: true })
    else throw providerMismatch("the login", client, settings)
    if (this.#application !== undefined) this.#application = changed
  }

  /** Returns this device's client secret if the log has no settings yet, and so none to keep. */
  async #firstSecret({ clientAuthentication }: ProviderSettings): Promise<string | null> {
    const { coordinator, provider } = this.#parts
    if (clientAuthentication === "none") return null
    if (coordinator.provider() === null) await coordinator.confirmState()
    if (coordinator.provider() !== null) return null
    return (this.#own() ?? provider)?.clientSecret ?? null
  }

  /** A session without a provider, such as the CLI's, follows the applications of its profile. */
  #own(): KnownProvider | undefined {
    if (this.#application !== undefined) return this.#application
    const all = this.#parts.applications?.() ?? []
    const token = this.#parts.coordinator.token()
    const client = token && (token.client ?? this.#agreed())
    return client === null ? all.at(-1) : findProvider(all, client)
  }

  #updated(own: KnownProvider): KnownProvider {
    const { coordinator, hasDroppedSecret, provider } = this.#parts
    return updatedProvider(own, provider, coordinator.provider(), hasDroppedSecret)
  }

  #agreed(): ProviderSettings | null {
    return this.#parts.coordinator.provider() ?? this.#parts.provider?.settings ?? null
  }
}

function withChange(
  own: KnownProvider,
  change: ProviderChange,
  parsed: KnownProvider,
): KnownProvider {
  return {
    ...own,
    settings: changedSettings(change, parsed, own.settings),
    clientSecret: parsed.clientSecret ?? own.clientSecret,
    ...(parsed.endpoints && { endpoints: parsed.endpoints }),
    ...(change.replayPolicy !== undefined && { isPolicyOpen: false }),
  }
}
