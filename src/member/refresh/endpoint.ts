/**
 * Chooses the authorization server for each request. The refresh parameters that are encrypted with
 * a refresh token decide where it goes, whatever login is current by then.
 */

import { appOutdatedError, tryOrNull } from "../../core/base/errors.ts"
import { isSameClient } from "../../core/oauth/provider.ts"
import type {
  ClientIdentity,
  ProviderSettings,
  RefreshParameters,
  RequestFormat,
} from "../../core/oauth/types.ts"
import { withFormat } from "../../core/oauth/request-format.ts"
import type { TokenEndpoint } from "../../core/ports/token-endpoint.ts"
import type { StateMachine } from "../state/state-machine.ts"
import type { BuildEndpoint, ClusterEndpoint, CurrentEndpoint } from "../types.ts"

/**
 * The endpoint is built again when the login's client or its settings change.
 *
 * @returns null until the cluster knows its provider, and for a member that may not refresh if the
 *   client has a secret, which such a member can't read.
 */
export function endpointOfCluster(
  stateMachine: StateMachine,
  build: BuildEndpoint,
): CurrentEndpoint {
  let built: { readonly of: readonly unknown[]; readonly endpoint: ClusterEndpoint } | null = null
  return () => {
    const { loginProvider, state } = stateMachine
    const [{ provider }, client] = [state, loginProvider.client(state)]
    if (provider === null || client === null) return null
    const isLimited = stateMachine.devices().some((one) => one.self && one.capability !== "full")
    if (isLimited && provider.secretBox !== null) return null
    const of = [
      provider,
      JSON.stringify([client, loginProvider.given.find(client)]),
      loginProvider.isConfigured(state),
    ]
    if (built === null || built.of.some((part, index) => part !== of[index]))
      built = { of, endpoint: routingEndpoint(stateMachine, build, client, provider.settings) }
    return built.endpoint
  }
}

function routingEndpoint(
  stateMachine: StateMachine,
  build: BuildEndpoint,
  current: ClientIdentity,
  agreed: ProviderSettings,
): ClusterEndpoint {
  const { loginProvider } = stateMachine
  const endpointOf = (client: ClientIdentity): TokenEndpoint | null => {
    const provider = loginProvider.forRequests(client, agreed)
    return provider && build(provider.settings, provider.clientSecret, provider.endpoints)
  }
  // This one is kept, because it remembers what the server has asked for, such as a DPoP nonce.
  const ofCurrent = endpointOf(current)
  const route = (
    given?: RefreshParameters | null,
  ): readonly [TokenEndpoint, RefreshParameters | null] => {
    const client = given?.client ?? agreed
    const endpoint = isSameClient(client, current) ? ofCurrent : endpointOf(client)
    if (endpoint === null) throw appOutdatedError()
    return [endpoint, withFormat(given, loginProvider.given.find(client)?.format)]
  }
  const currentFormat = (): RequestFormat | undefined => {
    const { secrets, state } = stateMachine
    const routed = tryOrNull(() =>
      route(state.pair && secrets.refreshSecret(state.pair).refreshParameters),
    )
    // The login may have moved since, and its headers are only for its own server.
    return routed?.[0] === ofCurrent ? routed[1]?.format : undefined
  }
  // A response in the journal has to be judged in any case.
  const judge = ofCurrent ?? build({ ...agreed, clientAuthentication: "none" }, null)
  return {
    async prepare(refreshToken, given, target) {
      const [endpoint, refreshParameters] = route(given)
      const request = await endpoint.prepare(refreshToken, refreshParameters, target)
      return (given?.client ?? given?.format) === undefined
        ? request
        : { ...request, hidesResponse: true }
    },
    async revoke(refreshToken, given) {
      const [endpoint, refreshParameters] = route(given)
      return endpoint.revoke?.(refreshToken, refreshParameters) ?? null
    },
    async revokeAsApplication(refreshToken, given) {
      const own = loginProvider.withOwnCredentials(given?.client ?? agreed, agreed)
      if (own === null) return null
      const endpoint = build(own.settings, own.clientSecret, own.endpoints)
      return endpoint.revoke?.(refreshToken, withFormat(given, own.format)) ?? null
    },
    tryConnection: async (signal) => ofCurrent?.tryConnection?.(signal, currentFormat()) ?? null,
    probe: async (signal) => ofCurrent?.probe?.(signal, currentFormat()) ?? null,
    requestTime: async (timeoutMs) => ofCurrent?.requestTime?.(timeoutMs, currentFormat()) ?? null,
    adoptMetadata: (text) => ofCurrent?.adoptMetadata?.(text),
    knownServer: () => ofCurrent?.knownServer?.() ?? null,
    interpret: (exchange) => judge.interpret(exchange, currentFormat()),
  }
}
