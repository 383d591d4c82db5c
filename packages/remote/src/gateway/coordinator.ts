/**
 * The token source of a program without a profile, which gets its tokens from `quorate gateway`.
 * While the gateway is unreachable, the last token is used until it expires.
 */

import { needsLoginFirst } from "#internal/core/status/fail-fast"
import { Announcer } from "#base/announcer"
import { QuorateError } from "#base/errors"
import { remainingLifetimeMs } from "#base/expiry"
import { CLOCK_JUMP_THRESHOLD_MS } from "#base/wall-jumps"
import { isOlder, type Demand } from "#internal/core/refresh/types"
import { memberEvent } from "#internal/io/machine/ipc/fields"
import { INITIAL_CLUSTER_STATUS } from "#internal/io/wire/status-fields"
import type { Clock } from "#internal/core/ports/clock"
import type {
  ClusterStatus,
  CoordinatorEvent,
  CurrentToken,
  TokenSource,
} from "#internal/core/ports/coordinator"
import { GatewayClient, type ClientState } from "./client.ts"
import {
  type AnswerHead,
  type GatewayAddress,
  createGatewaySender,
  statusFromGateway,
  tokenFromGateway,
} from "./connection.ts"
import { isValid, sameToken, statusNow } from "#internal/member/remote/ipc-client"

export interface GatewayDependencies {
  readonly address: GatewayAddress
  readonly clock: Clock
}

interface State extends ClientState {
  readonly token: CurrentToken | null
  readonly status: ClusterStatus
}

export class GatewayCoordinator extends Announcer<CoordinatorEvent> implements TokenSource {
  readonly clock: Clock
  readonly #client: GatewayClient<State, AnswerHead>
  #started: () => void = () => {}

  constructor({ address, clock }: GatewayDependencies) {
    super()
    this.clock = clock
    this.#client = new GatewayClient<State, AnswerHead>({
      state: {
        token: null,
        status: { ...INITIAL_CLUSTER_STATUS, cause: "starting", since: clock.wallMs() },
        trouble: "starting",
      },
      ...createGatewaySender(address),
      after: (state, event, value) => this.#nextState(state, event, value),
      changed: (state, before) => this.#changed(state, before),
    })
  }

  /** Doesn't wait for a gateway that can't be reached. @throws QuorateError `GATEWAY_REFUSED`. */
  async start(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#started = resolve
      void this.#client.run()
    })
    if (this.#client.state.trouble !== "gateway_refused") return
    await this.close()
    throw new QuorateError("GATEWAY_REFUSED", "refused", "the gateway rejected this client", {
      hint: "set `cluster.secret` to a secret that was created on the gateway's machine",
    })
  }

  token(): CurrentToken | null {
    const { status, token } = this.#client.state
    if (token !== null || status.generation === 0) return token
    // The gateway gives out no expired token. The status has the expired token's version, which a
    // demand for a newer one has to name.
    const { epoch, expiresAt: expiresAtMs, generation } = status
    return { ...ENDED_TOKEN, epoch, generation, expiresAtMs: expiresAtMs ?? 0 }
  }

  demand(demand: Demand): void {
    // The gateway reminds its own member for as long as a request waits there.
    if (demand.isReminder !== true) this.#client.demand(demand)
  }

  used(): void {
    this.#client.used()
  }

  status(): ClusterStatus {
    return statusNow(this.#client.state, this.clock, this.#client.state.trouble)
  }

  close(): Promise<void> {
    this.#client.close()
    return Promise.resolve()
  }

  #nextState(state: State, event: string, value: unknown): State {
    if (event === "member") this.emit({ type: event, ...memberEvent(value, event) })
    if (event === "status") return { ...state, status: statusFromGateway(value), trouble: null }
    return event === "token"
      ? withToken(state, tokenFromGateway(value, this.clock), this.clock)
      : state
  }

  #changed(state: State, before: State): void {
    const { token } = state
    const isSame = sameToken(token, before.token)
    if (!isSame || hasOtherLife(token, before.token, this.clock))
      this.emit({ type: "token", token })
    if (isSame) this.emit({ type: "status", status: this.status() })
    this.#started()
  }
}

/**
 * A gateway that has just started may know an older token than it gave out before. A valid token
 * isn't replaced by an older one.
 */
function withToken(state: State, token: CurrentToken | null, clock: Clock): State {
  const current = state.token
  if (token === null) return current === null ? state : { ...state, token }
  // Waiting callers get the current token if the gateway makes no refresh now (`held`).
  if (sameToken(token, current))
    return token.held !== undefined || hasOtherLife(token, current, clock)
      ? { ...state, token }
      : state
  if (current !== null && isOlder(token, current) && isValid(current, clock)) return state
  // The gateway sends its status when the stage changes. A refresh by another process doesn't
  // change the stage.
  const { epoch, expiresAtMs: expiresAt, generation } = token
  const isLogin = needsLoginFirst(state.status)
  const status = isLogin ? state.status : { ...state.status, epoch, expiresAt, generation }
  return { ...state, status, token }
}

/** True if a clock was corrected here or at the gateway. Rounding to seconds doesn't count. */
function hasOtherLife(a: CurrentToken | null, b: CurrentToken | null, clock: Clock): boolean {
  if (a === null || b === null) return false
  const differenceMs = remainingLifetimeMs(a, clock) - remainingLifetimeMs(b, clock)
  return Math.abs(differenceMs) > CLOCK_JUMP_THRESHOLD_MS
}

const ENDED_TOKEN: CurrentToken = {
  accessToken: "",
  tokenType: "Bearer",
  expiresAtMs: 0,
  endsAtUptimeMs: 0,
  generation: 0,
  epoch: 0,
  scope: null,
  refreshedHere: false,
}
