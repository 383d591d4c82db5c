/**
 * The defaults of the provider settings, and a function that compares two sets of settings.
 *
 * Settings that an older release has written lack the fields that came later. That doesn't mean
 * that the provider is another one. So a missing setting always counts as its default.
 */

import { isDeepStrictEqual } from "node:util"

import type { ProviderSettings, ReplayPolicy } from "../../../core/oauth/types.ts"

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

/** The provider options that become settings. */
interface GivenSettings {
  readonly issuer?: string | undefined
  readonly tokenEndpoint?: string | undefined
  readonly clientId: string
  readonly clientSecret?: string | undefined
  readonly clientAuthentication?: ProviderSettings["clientAuthentication"] | undefined
  readonly scope?: string | undefined
}

/** Returns the settings that the options choose, with the defaults for those that are missing. */
export function settingsOf(given: GivenSettings, replayPolicy: ReplayPolicy): ProviderSettings {
  const { clientAuthentication, clientId, clientSecret, issuer, scope, tokenEndpoint } = given
  const usual = clientSecret === undefined ? "none" : "client_secret_basic"
  return {
    issuer: issuer ?? SETTING_DEFAULTS.issuer,
    tokenEndpoint: tokenEndpoint ?? SETTING_DEFAULTS.tokenEndpoint,
    clientId,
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
