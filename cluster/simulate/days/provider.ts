/** The authorization server of a day: how it fails at each endpoint, and when grants end. */

import { QuorateError } from "../../../src/core/base/errors.ts"
import type { Exchange } from "../../../src/core/oauth/types.ts"
import type { TokenEndpoint } from "../../../src/core/ports/token-endpoint.ts"
import type { ClusterCoordinatorOptions } from "../../../src/member/coordinator.ts"
import type { Judge } from "../story/judge.ts"
import { NO_ROUTE_FAULTS } from "../world/request.ts"
import { NO_SERVER_FAULTS, outageAnswer } from "../world/server.ts"
import type { World } from "../world/world.ts"
import type { ServerFailure } from "./server-failures.ts"

export class Provider {
  /** When a device last sent a refresh, or failed to read the metadata for one. */
  attemptAtMs: number = -Infinity
  /** When a device last probed the server before a resend. */
  probeAtMs: number = -Infinity
  /** Called before and after each change. */
  update: () => void = () => {}
  readonly #world: () => World
  readonly #judge: Judge
  #failure: ServerFailure | null = null

  constructor(world: () => World, judge: Judge) {
    this.#world = world
    this.#judge = judge
  }

  get failure(): ServerFailure | null {
    return this.#failure
  }

  /** Null ends the failure. */
  fail(failure: ServerFailure | null): void {
    const world = this.#world()
    this.update()
    this.#failure = failure
    world.server.setFaults({ ...NO_SERVER_FAULTS, ...failure?.faults })
    world.setRoute({ ...NO_ROUTE_FAULTS, ...failure?.route })
    this.update()
  }

  async failDuring(failure: ServerFailure, act: () => Promise<unknown>): Promise<void> {
    this.fail(failure)
    await act()
    this.fail(null)
  }

  endGrant(): void {
    const { server } = this.#world()
    const working = this.#judge.working()
    if (working === null) return
    server.revoke(server.familyOf(working) ?? 0)
    this.#judge.revoked(working)
    this.update()
  }

  /** @throws QuorateError `DISCOVERY_FAILED` while the metadata can't be read. */
  discover(): void {
    const statusCause = this.#failure?.metadata
    if (statusCause !== undefined)
      throw new QuorateError("DISCOVERY_FAILED", "retryable", "no metadata", { statusCause })
  }

  /** Lets a member meet the failures at the metadata and revocation endpoints, too. */
  adapt(options: ClusterCoordinatorOptions): ClusterCoordinatorOptions {
    const { clock, endpoint, send } = options
    return {
      ...options,
      endpoint: (...given) => this.#afterDiscovery(endpoint(...given)),
      send: async (...given) => this.#failedRevocation(clock.wallMs()) ?? send(...given),
    }
  }

  #afterDiscovery(endpoint: TokenEndpoint): TokenEndpoint {
    const attempt = (): void => {
      if (this.#failure?.metadata !== undefined) this.attemptAtMs = this.#world().scheduler.nowMs
      this.#world().stir()
      this.discover()
    }
    return {
      ...endpoint,
      tryConnection: async (signal) => {
        attempt()
        return (await endpoint.tryConnection?.(signal)) ?? null
      },
      probe: async (signal) => {
        this.probeAtMs = this.#world().scheduler.nowMs
        return (await endpoint.probe?.(signal)) ?? null
      },
      prepare: async (...given) => {
        attempt()
        return endpoint.prepare(...given)
      },
      revoke: async (...given) => {
        this.#world().stir()
        this.discover()
        return (await endpoint.revoke?.(...given)) ?? null
      },
    }
  }

  #failedRevocation(atMs: number): Exchange | null {
    const { faults, route } = this.#failure ?? {}
    const times = { startedAtMs: atMs, finishedAtMs: atMs }
    if (route?.refused !== undefined) {
      const failure = { phase: "connect", code: "ECONNREFUSED" } as const
      return { ...times, connected: false, bodySent: false, response: null, failure }
    }
    if (faults?.outage == null) return null
    const answer = outageAnswer(faults.outage)
    const response = { ...answer, body: Buffer.from(answer.body) }
    return { ...times, connected: true, bodySent: true, response, failure: null }
  }
}
