/**
 * The defaults of the provider settings, and a function that compares two sets of settings.
 *
 * Settings that an older release has written lack the fields that came later. That doesn't mean
 * that the provider is another one. So a missing setting always counts as its default.
 */

import { isDeepStrictEqual } from "node:util"

import type {
  ProviderSettings,
  ReplayPolicy,
  ClientIdentity,
  RequestFormat,
} from "../../../core/oauth/types.ts"
import type { KnownProvider } from "../../../core/oauth/provider.ts"
import { omitUndefined } from "../../../core/base/defined.ts"

/**
 * These settings have no default. The client ID must be given, and the way of authentication
 * depends on whether there is a secret.
 */
type WithoutDefault = "clientId" | "clientAuthentication"

export const SETTING_DEFAULTS: Omit<ProviderSettings, WithoutDefault> = {
  issuer: null,
  tokenEndpoint: null,
  scope: null,
  replayPolicy: { type: "strict" },
}

interface GivenClient {
  readonly issuer?: string | undefined
  readonly tokenEndpoint?: string | undefined
  readonly clientId: string
}

/** See `ProviderOptions`. */
interface GivenProvider extends GivenClient {
  readonly authorizationEndpoint?: string | undefined
  readonly deviceEndpoint?: string | undefined
  readonly revocationEndpoint?: string | undefined
  readonly clientSecret?: string | undefined
  readonly clientAuthentication?: ProviderSettings["clientAuthentication"] | undefined
  readonly scope?: string | undefined
  readonly replayPolicy?: string | undefined
  readonly encoding?: RequestFormat["encoding"]
  readonly headers?: Readonly<Record<string, string>> | undefined
  readonly replaces?: GivenClient | readonly GivenClient[] | undefined
}

/** Returns the provider of the options, with the defaults, in the form in which it is stored. */
export function providerOf(given: GivenProvider, replayPolicy: ReplayPolicy): KnownProvider {
  const { authorizationEndpoint: authorization, deviceEndpoint: device, encoding, replaces } = given
  const headers =
    given.headers &&
    Object.entries(given.headers).map(([name, value]) => [name.toLowerCase(), value] as const)
  return {
    settings: settingsOf(given, replayPolicy),
    clientSecret: given.clientSecret ?? null,
    ...omitUndefined({
      isPolicyOpen: given.replayPolicy === undefined || undefined,
      endpoints: unlessEmpty(
        omitUndefined({ authorization, device, revocation: given.revocationEndpoint }),
      ),
      format: unlessEmpty(omitUndefined({ encoding, headers })),
      replaces: replaces && [replaces].flat().map(clientOf),
    }),
  }
}

function unlessEmpty<T extends object>(fields: T): T | undefined {
  return Object.keys(fields).length === 0 ? undefined : fields
}

function clientOf({ clientId, issuer, tokenEndpoint }: GivenClient): ClientIdentity {
  return { issuer: issuer ?? null, tokenEndpoint: tokenEndpoint ?? null, clientId }
}

function settingsOf(given: GivenProvider, replayPolicy: ReplayPolicy): ProviderSettings {
  const { clientAuthentication, clientSecret, scope } = given
  const usual = clientSecret === undefined ? "none" : "client_secret_basic"
  return {
    ...clientOf(given),
    clientAuthentication: clientAuthentication ?? usual,
    scope: scope ?? SETTING_DEFAULTS.scope,
    replayPolicy,
  }
}

/**
 * Returns the first setting that is different in `known` and `wanted`, or null if there is none.
 * Another release may have written `known`. Settings that this program doesn't know are ignored.
 */
export function differingSetting(
  known: Partial<ProviderSettings>,
  wanted: ProviderSettings,
): keyof ProviderSettings | null {
  const complete: Partial<ProviderSettings> = { ...SETTING_DEFAULTS, ...known }
  const fields = Object.keys(wanted) as (keyof ProviderSettings)[]
  return fields.find((field) => !isDeepStrictEqual(complete[field], wanted[field])) ?? null
}
