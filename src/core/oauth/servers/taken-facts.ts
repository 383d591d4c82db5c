/**
 * Lists the settings that a profile takes from quorate's knowledge about its server, so that the
 * user can check and change them.
 */

import type { ProviderSettings } from "../types.ts"
import { endpointsOf, serverOfSettings } from "./find.ts"
import { usableMethod } from "./known-server.ts"

/** One setting that wasn't given by the user. It has the name of the option in `provider`. */
export interface InferredSetting {
  readonly setting:
    | "authorizationEndpoint"
    | "clientAuthentication"
    | "deviceEndpoint"
    | "parameters"
    | "redirectUri"
    | "replayPolicy"
    | "revocationEndpoint"
    | "scope"
    | "tokenEndpoint"
  readonly value: string
  readonly from: readonly string[]
}

interface TakenFacts {
  readonly server: string
  readonly facts: readonly InferredSetting[]
}

/**
 * @param isPolicyOpen true if the user hasn't set a replay policy.
 * @returns null if quorate doesn't know the server.
 */
export function inferredServerSettings(
  settings: ProviderSettings,
  isPolicyOpen: boolean,
): TakenFacts | null {
  const known = serverOfSettings(settings)
  if (known === null) return null
  const { issuer, scope, tokenEndpoint } = settings
  const facts: InferredSetting[] = []
  const take = (setting: InferredSetting["setting"], value: string | undefined): void => {
    if (value !== undefined) facts.push({ setting, value, from: known.from })
  }
  const { authorization, device, revocation, token } = endpointsOf(known, issuer ?? "")
  if (issuer !== null) {
    take("authorizationEndpoint", authorization)
    if (tokenEndpoint === null) take("tokenEndpoint", token)
    take("deviceEndpoint", device)
    take("revocationEndpoint", revocation)
  }
  if (scope === null) take("scope", known.scope)
  const parameters = Object.entries(known.parameters ?? {}).map((pair) => pair.join("="))
  if (parameters.length > 0) take("parameters", parameters.join(" "))
  const method = usableMethod(settings.clientAuthentication, known.clientAuthentication ?? [])
  if (method !== settings.clientAuthentication) take("clientAuthentication", method)
  if (isPolicyOpen) take("replayPolicy", known.replayPolicy)
  if (known.fixedRedirect !== undefined) {
    take("redirectUri", "must be the registered one, with its port")
  }
  return { server: known.name, facts }
}
