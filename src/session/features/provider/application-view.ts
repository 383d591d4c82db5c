/**
 * Shows a session the login as its own version of the application has to see it. It gets no token
 * of another server or client, because it would send that token to its own API.
 */

import type {
  ClusterStatus,
  Coordinator,
  CoordinatorEvent,
  CurrentToken,
} from "../../../core/ports/coordinator.ts"
import { coordinatorOf } from "../../contracts/coordinator-of.ts"
import type { SessionProvider } from "./session-provider.ts"

export function applicationView(coordinator: Coordinator, provider: SessionProvider): Coordinator {
  /** The epoch of the last login that a quorum has confirmed to be of a replaced server. */
  let endedEpoch: number | null = null
  const own = (reported: ClusterStatus): ClusterStatus => {
    const status = ownStatus(reported, coordinator.token(), provider, reported.epoch === endedEpoch)
    if (status.cause === "provider_replaced") endedEpoch = status.epoch
    return status
  }
  return {
    ...coordinatorOf(coordinator, coordinator),
    token() {
      const token = coordinator.token()
      return provider.relationOf(token) === "same" ? token : null
    },
    status: () => own(coordinator.status()),
    subscribe: (listener) => subscribe(coordinator, provider, own, listener),
    watchStatus(listener) {
      const stops = [coordinator.watchStatus(listener), provider.changes.subscribe(listener)]
      return () => stops.forEach((stop) => stop())
    },
  }
}

/** The stage of this view also changes while the member's stays the same, so it adds events. */
function subscribe(
  coordinator: Coordinator,
  provider: SessionProvider,
  own: (status: ClusterStatus) => ClusterStatus,
  listener: (event: CoordinatorEvent) => void,
): () => void {
  let relation = provider.relationOf(coordinator.token())
  let hadQuorum: boolean | null = null
  const announce = (status: ClusterStatus): void => {
    hadQuorum = status.quorum
    listener({ type: "status", status: own(status) })
  }
  const checkQuorum = (): void => {
    const status = coordinator.status()
    if (status.quorum !== hadQuorum) announce(status)
  }
  const watch = (): (() => void) | null =>
    relation === "same" ? null : coordinator.watchStatus(checkQuorum)
  let unwatch = watch()
  const unsubscribe = coordinator.subscribe((event) => {
    if (event.type === "status") return announce(event.status)
    const before = relation
    if (event.type === "token") relation = provider.relationOf(event.token)
    if (relation === "same" || event.type === "member") listener(event)
    else if (before === "same") listener({ type: "token", token: null })
    if (relation === before) return
    unwatch?.()
    unwatch = watch()
    announce(coordinator.status())
  })
  return () => (unwatch?.(), unsubscribe())
}

function ownStatus(
  status: ClusterStatus,
  token: CurrentToken | null,
  provider: SessionProvider,
  wasEnded: boolean,
): ClusterStatus {
  if (token === null || status.cause === "removed") return status
  const relation = provider.relationOf(token)
  if (relation === "same") {
    const missingScope = status.stage === "relogin" ? undefined : provider.missingScope(token)
    return missingScope === undefined ? status : { ...status, missingScope }
  }
  const rest = withoutLogin(status)
  // An only device applies the rest of its log in a moment.
  const isStarting = !status.quorum && status.members.length === 1
  if (relation === "unknown" && !isStarting)
    return { ...rest, stage: "connecting", cause: "app_outdated" }
  if (!status.quorum && STOPPED.test(status.cause ?? "")) return { ...rest, stage: "connecting" }
  // Another device may have the new login already, and only a quorum knows. As with any login that
  // has ended, its answer holds until there is news of another one.
  if (status.quorum || wasEnded) return { ...rest, stage: "relogin", cause: "provider_replaced" }
  return { ...rest, stage: "connecting", cause: isStarting ? "starting" : "no_quorum" }
}

/** The causes that keep this device from taking part, whichever login there is. */
const STOPPED = /^(?:store_|host_|outdated|restored)/

/** These describe a login that this session can't use, or advise what wouldn't help it. */
const OF_LOGIN: ReadonlySet<string> = new Set<keyof ClusterStatus>([
  "fallbackAdvice",
  "ifClosed",
  "issuer",
  "lastResponse",
  "loginEndsAt",
  "lostScope",
  "standby",
  "stopsAt",
  "subject",
  "takeoverAdvised",
])

function withoutLogin(status: ClusterStatus): ClusterStatus {
  const rest = Object.fromEntries(
    Object.entries(status).filter(([name]) => !OF_LOGIN.has(name)),
  ) as ClusterStatus
  return {
    ...rest,
    expiresAt: null,
    nextAttemptAt: null,
    holder: null,
    inDoubtSince: null,
    suspects: [],
  }
}
