/**
 * Plans the two kinds of interactive login: the shared login, which needs a quorum, and this
 * device's standby login. `authorize.ts` asks the user.
 */

import { isQuorateError } from "../../core/base/errors.ts"
import { omitUndefined } from "../../core/base/defined.ts"
import { loginRequest, secondLoginParameters } from "../../core/oauth/login-request.ts"
import type { RefreshParameterOptions } from "../../core/oauth/refresh-parameters.ts"
import { scopeIncludingTargets } from "../../core/oauth/targets.ts"
import type { ReplayPolicy } from "../../core/oauth/types.ts"
import { serverOfSettings } from "../../core/oauth/servers/find.ts"
import { throwIfForbiddenHere } from "../../core/status/permissions.ts"
import type { LoginServer } from "../../io/oauth/login/login.ts"
import { newSigningKey } from "../../io/oauth/proofs.ts"
import type { LoginTokens } from "../../core/ports/commands.ts"
import type { ClusterStatus, CurrentToken } from "../../core/ports/coordinator.ts"
import type { KnownProvider } from "../profile/inspect.ts"
import type { StandbySwitch } from "../standby/coordinator.ts"
import {
  assertSecondLoginAllowed,
  revokesGrantsSeparately,
  sharedLoginChanged,
  standbyScope,
} from "../standby/matching.ts"
import { loginNotCommitted } from "../tokens/token-errors.ts"
import type { LoginOptions } from "../types.ts"
import { requestedAccess, assertTargetsSupported } from "./given-tokens.ts"
import { type AttemptDependencies, authorize, requestsOf } from "./authorize.ts"
import { confirmState, findQuorum } from "./confirm-state.ts"
import { waitUntil } from "../status/wait-for-status.ts"

export interface LogInDependencies extends AttemptDependencies {
  /** The authorization server and the client, as far as this device knows them. */
  readonly provider: () => KnownProvider
  /**
   * @throws if this device may not log in. That is known once the member has heard from the other
   *   members.
   */
  readonly refuse: () => void
  /**
   * Gives the tokens to the cluster.
   *
   * @param policy what the server does if a refresh token comes twice. Undefined if that is not
   *   certain.
   */
  readonly store: (login: LoginTokens, policy: ReplayPolicy | undefined) => Promise<CurrentToken>
}

/** How long the server may take to revoke an earlier login, in ms. */
const END_MS = 10_000

/** See `Session.login`. */
export async function logIn(
  options: LoginOptions,
  dependencies: LogInDependencies,
): Promise<CurrentToken> {
  // Checks the options before the user is asked.
  requestedAccess(options)
  const { coordinator } = dependencies
  return authorize(options, dependencies, async (ended) => {
    const isCurrent = await confirmState(coordinator, ended).finally(dependencies.refuse)
    if (!isCurrent) throw loginNotCommitted(coordinator.status())
    throwIfForbiddenHere("log in", coordinator.status().members)
    const provider = dependencies.provider()
    const found = await serverOf(dependencies, provider, ended)
    await endEarlierLogin(coordinator, ended)
    const asks = requestedAccess({ ...withOwnScope(options, provider), targets: options.targets })
    assertTargetsSupported(found.known, asks)
    const scope = scopeIncludingTargets(options.scope ?? found.scope, options.targets ?? [])
    const request = loginRequest(scope, options.parameters)
    const { epoch } = coordinator.status()
    return {
      provider,
      server: { ...found, scope },
      asks,
      parameters: options.parameters,
      store: (login, policy, keep) =>
        giveToCluster(dependencies, { login: { ...login, request }, policy, epoch, ended, keep }),
      revokesUnused: true,
    }
  })
}

export interface StandbyLogInDependencies extends AttemptDependencies {
  readonly fallback: Pick<StandbySwitch, "createStandby" | "standbyTemplate" | "verifyStandby">
}

/** See `LoginOptions.standby`. Asks for the same access that the shared login has. */
export async function logInStandby(
  options: LoginOptions,
  dependencies: StandbyLogInDependencies,
): Promise<CurrentToken> {
  const { fallback } = dependencies
  let created: CurrentToken | null = null
  const token = await authorize(options, dependencies, async (ended) => {
    const shared = await fallback.standbyTemplate()
    const { provider, request, target, targets, terms: loginParameters } = shared
    assertSecondLoginAllowed(serverOfSettings(provider.settings))
    const found = await serverOf(dependencies, provider, ended)
    if (shared.isLoggedOut === true) await endEarlierLogin(dependencies.coordinator, ended)
    const scope = standbyScope(shared, found.scope)
    const ownParameters = loginParameters && {
      parameters: loginParameters.parameters,
      ...omitUndefined({
        clientKey: loginParameters.clientKey,
        dpopKey: loginParameters.dpopKey && newSigningKey(),
      }),
    }
    return {
      provider,
      server: { ...found, scope: scopeIncludingTargets(scope, [target ?? {}, ...(targets ?? [])]) },
      asks: omitUndefined({ target, targets, terms: ownParameters ?? undefined }),
      parameters: request ? secondLoginParameters(request, options.parameters) : options.parameters,
      store: async (login) => (created = await fallback.createStandby(login, shared)),
      revokesUnused: revokesGrantsSeparately(provider.settings),
    }
  })
  // `authorize` also resolves if a newer shared login arrives, such as one that this device missed.
  if (token !== created) throw sharedLoginChanged()
  await fallback.verifyStandby(options.signal ?? new AbortController().signal)
  return dependencies.coordinator.token() ?? token
}

function serverOf(
  dependencies: AttemptDependencies,
  provider: KnownProvider,
  ended: AbortSignal,
): Promise<LoginServer> {
  const { resolveLoginServer } = requestsOf(dependencies)
  return resolveLoginServer(provider.settings, provider.clientSecret, ended, provider.endpoints)
}

interface NewLogin {
  readonly login: LoginTokens
  readonly policy: ReplayPolicy | undefined
  /** The cluster's epoch before this login. */
  readonly epoch: number
  readonly ended: AbortSignal
  readonly keep: () => void
}

/** Tries until the cluster has committed the login, or the login's time is over. */
async function giveToCluster(
  { coordinator, store }: LogInDependencies,
  { ended, epoch, keep, login, policy }: NewLogin,
): Promise<CurrentToken> {
  for (;;) {
    if (!(await findQuorum(coordinator, ended))) throw loginNotCommitted(coordinator.status())
    try {
      return await store(login, policy)
    } catch (error) {
      const token = coordinator.token()
      if (token?.accessToken === login.tokens.accessToken && token.epoch > epoch) return token
      if (!isQuorateError(error) || error.code !== "NO_QUORUM") throw error
      // The cluster may still commit this login later. It would then replace a login that works, so
      // its tokens must stay valid. The next attempt follows any login that has turned up since.
      keep()
    }
  }
}

/**
 * The user has logged out of a login that the server still accepts, perhaps because it was stolen.
 * Now the server can be reached. It has to be revoked first, because many servers would revoke the
 * new login, too.
 */
async function endEarlierLogin(
  coordinator: LogInDependencies["coordinator"],
  ended: AbortSignal,
): Promise<void> {
  const isEnded = ({ unendedSince }: ClusterStatus): boolean => unendedSince === undefined
  if (isEnded(coordinator.status())) return
  coordinator.resume()
  await waitUntil(coordinator, ended, END_MS, isEnded)
}

/** Some servers want the scope in each refresh. They get this login's scope, not the usual one. */
function withOwnScope(options: LoginOptions, { settings }: KnownProvider): RefreshParameterOptions {
  const { refreshParameters, scope } = options
  const isRepeated = scope !== undefined && serverOfSettings(settings)?.repeatsScope !== undefined
  return isRepeated ? { ...options, refreshParameters: { scope, ...refreshParameters } } : options
}
