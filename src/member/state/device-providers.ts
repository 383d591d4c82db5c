/**
 * The providers that applications have given to this device, one for each client. They never enter
 * the log, so two versions of an application can't overwrite each other's settings on other
 * devices.
 */

import { isDeepStrictEqual } from "node:util"

import { stricterPolicy } from "../../core/oauth/policy.ts"
import {
  declaredReplayPolicy,
  findProvider,
  isSameClient,
  type KnownProvider,
  relationTo,
  withProvider,
} from "../../core/oauth/provider.ts"
import type { ClientIdentity, ProviderSettings, ReplayPolicy } from "../../core/oauth/types.ts"

export interface ProviderStore {
  /** The provider that was given last comes last. */
  readonly saved: readonly KnownProvider[]
  /** Returns other settings whose replay policy was named on this device, as with the CLI. */
  readonly chosen?: () => ProviderSettings | null
  /** True if an update has changed these credentials on this device. */
  readonly isSuperseded?: (provider: KnownProvider) => boolean
  /** @throws QuorateError kind `store`. */
  save(providers: readonly KnownProvider[]): void
}

export class DeviceProviders {
  readonly #store: ProviderStore | undefined
  #saved: readonly KnownProvider[]
  /** Like the saved ones, but combined with all that were given earlier in this run. */
  #inUse: readonly KnownProvider[]

  constructor(store?: ProviderStore) {
    this.#store = store
    this.#saved = this.#inUse = store?.saved ?? []
  }

  find(client: ClientIdentity): KnownProvider | undefined {
    return findProvider(this.#inUse, client)
  }

  /** Returns the replay policy that an application or the user has declared on this device. */
  declaredPolicy(client: ClientIdentity): ReplayPolicy | undefined {
    return declaredReplayPolicy(client, this.find(client), this.#store?.chosen?.())
  }

  /**
   * True if this device may send requests for that client. A device that was given no provider
   * follows the log, but never a login.
   *
   * @param agreed the client that the log names.
   */
  allows(client: ClientIdentity, agreed: ClientIdentity): boolean {
    if (!isSameClient(client, agreed)) return this.find(client) !== undefined
    const all = this.#inUse
    return all.length === 0 || all.some((one) => relationTo(one, client) !== "unknown")
  }

  /** True if this device was given no other client. */
  hasOnly(client: ClientIdentity): boolean {
    return this.#inUse.every(({ settings }) => isSameClient(settings, client))
  }

  /**
   * Another process of the profile uses this provider. An old version that starts beside the update
   * doesn't bring its credentials back.
   *
   * @throws QuorateError kind `store`.
   */
  add(given: KnownProvider, isChosen = false): void {
    const inUse = this.find(given.settings)
    const isOld = !isChosen && inUse !== undefined && this.#store?.isSuperseded?.(given) === true
    const provider = isOld ? withCredentialsOf(inUse, given) : given
    this.#keep(provider, combined(inUse, provider))
  }

  /** The user has chosen another replay policy on this device. @throws as {@link add} does. */
  policyChosen({ replayPolicy, ...client }: ProviderSettings): void {
    const known = this.find(client)
    if (known === undefined || known.isPolicyOpen === true) return
    const changed = { ...known, settings: { ...known.settings, replayPolicy } }
    this.#keep(changed, changed)
  }

  #keep(toSave: KnownProvider, toUse: KnownProvider): void {
    this.#inUse = withProvider(this.#inUse, toUse)
    const saved = withProvider(this.#saved, toSave)
    if (!isDeepStrictEqual(saved, this.#saved)) this.#store?.save(saved)
    this.#saved = saved
  }
}

function withCredentialsOf(
  { clientSecret, format, settings: { clientAuthentication } }: KnownProvider,
  provider: KnownProvider,
): KnownProvider {
  const { format: _, settings, ...rest } = provider
  return {
    ...rest,
    clientSecret,
    ...(format && { format }),
    settings: { ...settings, clientAuthentication },
  }
}

/** The earlier application may still be running, so what it relies on stays. */
function combined(earlier: KnownProvider | undefined, next: KnownProvider): KnownProvider {
  if (earlier === undefined) return next
  const named = [earlier, next].filter(({ isPolicyOpen }) => isPolicyOpen !== true)
  const policies = named.map(({ settings }) => settings.replayPolicy)
  const isPolicyOpen = policies.length === 0
  const replayPolicy = isPolicyOpen ? next.settings.replayPolicy : policies.reduce(stricterPolicy)
  const issuer = next.settings.issuer ?? earlier.settings.issuer
  return { ...earlier, ...next, isPolicyOpen, settings: { ...next.settings, issuer, replayPolicy } }
}
