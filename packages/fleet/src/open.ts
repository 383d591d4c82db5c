/**
 * Opens a session for a login in a store. Decides what is checked first, and what is released when
 * the session closes.
 */

import { QuorateError, withErrorMessage } from "#base/errors"
import type { ProviderSettings } from "#oauth/types"
import { systemClock } from "#system/clock"
import { openLog } from "#system/log"
import { rejectDeviceCommand } from "./member/commands.ts"
import { parseFleetOptions } from "./wire/options.ts"
import { parseLogOption } from "#internal/session/contracts/check-options"
import { keepAliveDuring } from "#system/keep-alive"
import { logEvents } from "#internal/session/features/status/log-events"
import { isSameClient } from "#oauth/provider"
import { offerSecret } from "#internal/session/features/provider/client-secret"
import { ClusterSession } from "#internal/session/assembly/session"
import type { ClusterStatus, Session } from "#api/types"
import { type Fleet, openFleet } from "./fleet.ts"
import type { FleetLogin } from "./member/login.ts"

export { inspectStore, WRITES } from "./inspect.ts"

/**
 * @param isAnyStore true to open also in a store whose settings could lose the login.
 * @throws QuorateError `INVALID_OPTIONS`, `KEY_UNUSABLE`, `PROVIDER_MISMATCH`, and errors of the
 *   store that waiting can't fix.
 */
export async function openFleetSession(options: object, isAnyStore = false): Promise<Session> {
  const settings = parseFleetOptions(options, false)
  const log = openLog(parseLogOption(options))
  const fleet = await keepAliveDuring(openFleet(settings, log))
  // Both wait for the store, so they run together.
  const [session, refusal] = await Promise.all([
    sessionOf(fleet, settings.account, () => fleet.close()),
    isAnyStore ? null : keepAliveDuring(fleet.volatility()),
  ])
  if (refusal !== null) {
    await keepAliveDuring(fleet.commitBeforeRefusal())
    await session.close()
    throw refusal
  }
  fleet.commitOrphanedResponses()
  return session
}

interface InspectedLogin {
  readonly status: ClusterStatus
  readonly settings: ProviderSettings | null
  /** The error with which applications refuse this store. */
  readonly refusal: QuorateError | null
}

/**
 * Describes a login, for `doctor`.
 *
 * @throws the other errors of {@link openFleetSession}.
 */
export async function inspectFleetLogin(options: object): Promise<InspectedLogin> {
  const settings = parseFleetOptions(options, false)
  const fleet = await openFleet(settings, openLog(parseLogOption(options)))
  const login = fleet.login(settings.account)
  try {
    const [, refusal] = await Promise.all([login.start(), fleet.volatility()])
    await login.whenKnown()
    return { status: login.status(), settings: login.provider(), refusal }
  } finally {
    await login.close()
    await fleet.close()
  }
}

/**
 * @param released called once, when the session was closed or could not be opened.
 * @param closes called once, when the session starts to close.
 */
export async function sessionOf(
  fleet: Fleet,
  account: string,
  released: () => Promise<void> | void,
  closes: () => void = () => {},
): Promise<Session> {
  const { provider } = fleet.settings
  const coordinator = fleet.login(account)
  const release = async (): Promise<void> => {
    fleet.forget(account)
    await released()
  }
  logEvents(coordinator, fleet.logFor(account))
  try {
    await keepAliveDuring(coordinator.start())
    const stored = coordinator.provider()
    if (provider !== null && stored !== null && !isSameClient(stored, provider.settings))
      throw otherClient()
  } catch (error) {
    await coordinator.close()
    await release()
    throw error
  }
  const canRecoverFrom =
    provider === null
      ? undefined
      : offerSecret(coordinator, provider, { clock: systemClock, first: provider.settings })
  return new ClusterSession({
    coordinator,
    clock: systemClock,
    origins: fleet.origins,
    failFast: fleet.settings.failFast,
    provider,
    sharedSecret: () => coordinator.clientSecret(),
    ...(canRecoverFrom && { canRecoverFrom }),
    explain: (error) => withStoreWords(error, coordinator),
    withholding: coordinator.unsavedPair,
    invite: rejectDeviceCommand,
    beforeLogin: async () => {
      const refusal = await fleet.volatility()
      if (refusal !== null) throw refusal
    },
    closes,
    release,
  })
}

const ONLY_COPY =
  "this process has the only copy of the new token, and keeps trying to save it, so don't stop it"

/** Adds what the status has no field for to the error of a caller that has waited in vain. */
function withStoreWords(error: QuorateError, { refusal, unsavedPair }: FleetLogin): QuorateError {
  const { isOnlyCopy } = unsavedPair
  if (error.kind !== "retryable" || error.code === "CLOSED") return error
  if (refusal === null && !isOnlyCopy) return error
  const message = refusal === null ? error.message : `${error.message}: ${refusal.message}`
  const hints = [isOnlyCopy && ONLY_COPY, (refusal ?? error).hint]
  return withErrorMessage(error, message, hints.filter(Boolean).join("; "))
}

function otherClient(): QuorateError {
  const message = "the account has logged in to another authorization server or client"
  return new QuorateError("PROVIDER_MISMATCH", "usage", message, {
    hint: "use the same settings, or another `account`",
  })
}
