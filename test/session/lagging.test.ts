// A process that lags behind its login first receives tokens that are not the result of a refresh.
// They must not end a call that they do not satisfy.

import * as fc from "fast-check"
import { expect, onTestFinished, test, vi } from "vitest"

import { Announcer } from "../../src/core/base/announcer.ts"
import type {
  ClusterStatus,
  Coordinator,
  CoordinatorEvent,
  CurrentToken,
} from "../../src/core/ports/coordinator.ts"
import { REFRESH_LIMIT_WINDOW_MS } from "../../src/core/refresh/state/refresh-limit.ts"
import * as tokenRequest from "../../src/core/refresh/token-request.ts"
import type { Demand } from "../../src/core/refresh/types.ts"
import { type GetTokenOptions, joinCluster, type Session } from "../../src/index.ts"
import { systemClock } from "../../src/io/machine/clock.ts"
import { INITIAL_CLUSTER_STATUS } from "../../src/io/wire/status-fields.ts"
import { obtainIdToken } from "../../src/session/features/tokens/id-token.ts"
import { TokenSession } from "../../src/session/features/tokens/tokens.ts"
import { directory, loggedIn, open, server } from "./profiles.ts"

const MINUTE_MS = 60_000

/** A member that receives the `missed` tokens one by one, and can then refresh. */
class LaggingMember extends Announcer<CoordinatorEvent> {
  refreshes = 0
  #token: CurrentToken | null = null
  readonly #missed: number[]
  readonly #freshLifeMs: number

  /** `lifetimesMs` has the remaining lifetime of each earlier token. It knows the first `known`. */
  constructor(lifetimesMs: readonly number[], known: number, freshLifeMs: number) {
    super()
    this.#freshLifeMs = freshLifeMs
    this.#missed = lifetimesMs.slice(known)
    for (const leftMs of lifetimesMs.slice(0, known)) this.#receive(leftMs, 10 * MINUTE_MS)
    setImmediate(() => this.#catchUp())
  }

  token(): CurrentToken | null {
    return this.#token
  }

  status(): ClusterStatus {
    return { ...INITIAL_CLUSTER_STATUS, quorum: this.#missed.length === 0 }
  }

  used(): void {}

  async readNews(): Promise<void> {}

  async askVoters(): Promise<void> {}

  /** Like the planner, ignores a demand that names an outdated token. */
  demand({ generation }: Demand): void {
    if (this.#missed.length > 0) return
    setImmediate(() => {
      if (generation !== this.#token?.generation) return
      this.refreshes += 1
      this.#receive(this.#freshLifeMs, 0)
    })
  }

  #catchUp(): void {
    const leftMs = this.#missed.shift()
    if (leftMs === undefined) return
    this.#receive(leftMs, 10 * MINUTE_MS)
    setImmediate(() => this.#catchUp())
  }

  #receive(leftMs: number, ageMs: number): void {
    const generation = (this.#token?.generation ?? 0) + 1
    const nowMs = systemClock.uptimeMs()
    this.#token = {
      accessToken: `at-${generation}`,
      tokenType: "Bearer",
      expiresAtMs: Date.now() + leftMs,
      endsAtUptimeMs: nowMs + leftMs,
      idToken: {
        text: `id-${generation}`,
        expiresAtMs: Date.now() + leftMs,
        endsAtUptimeMs: nowMs + leftMs,
      },
      epoch: 1,
      generation,
      scope: null,
      refreshedHere: false,
      held: { forLifeMs: nowMs - ageMs + REFRESH_LIMIT_WINDOW_MS, onDemandMs: 0 },
    }
    this.emit({ type: "token", token: this.#token })
  }
}

test("however far a member lags, the token satisfies the request after at most one refresh", async () => {
  const lifetime = fc.constantFrom(-MINUTE_MS, 2 * MINUTE_MS, 50 * MINUTE_MS)
  await fc.assert(
    fc.property(
      fc.array(lifetime, { minLength: 1, maxLength: 4 }),
      fc.nat(4),
      fc.constantFrom(5 * MINUTE_MS, 60 * MINUTE_MS),
      fc.record({ rejects: fc.boolean(), forces: fc.boolean(), needsLife: fc.boolean() }),
      async (lifetimesMs, known, freshLifeMs, { forces, needsLife, rejects }) => {
        const member = new LaggingMember(lifetimesMs, known, freshLifeMs)
        const coordinator = member as unknown as Coordinator
        const current = lifetimesMs.length
        const minTtlMs = needsLife ? 10 * MINUTE_MS : 0

        const token = await new TokenSession({ clock: systemClock, coordinator }).getToken({
          minTtlMs,
          rejected: rejects ? `at-${current}` : undefined,
          mode: forces ? "force" : undefined,
        })

        expect(member.refreshes).toBeLessThanOrEqual(1)
        expect(token.generation).toBeGreaterThan(rejects || forces ? current : 0)
        const isShort = token.expiresAt - Date.now() < minTtlMs
        expect(token.unmet).toBe(isShort ? "minTtlMs" : undefined)
        expect(member.refreshes).toBeGreaterThanOrEqual(isShort ? 1 : 0)
      },
    ),
    { numRuns: 150 },
  )
})

test("however far a member lags, the ID token satisfies the request after at most one refresh", async () => {
  const lifetime = fc.constantFrom(-MINUTE_MS, 2 * MINUTE_MS, 50 * MINUTE_MS)
  await fc.assert(
    fc.property(
      fc.array(lifetime, { minLength: 1, maxLength: 4 }),
      fc.nat(4),
      fc.constantFrom(0, 10 * MINUTE_MS),
      async (lifetimesMs, known, minTtlMs) => {
        const member = new LaggingMember(lifetimesMs, known, 60 * MINUTE_MS)
        const parts = { clock: systemClock, coordinator: member as unknown as Coordinator }
        const session = new TokenSession(parts)

        const { expiresAt } = await obtainIdToken(
          { ...parts, getToken: (options) => session.getToken(options) },
          { minTtlMs },
        )

        expect(expiresAt - Date.now()).toBeGreaterThan(minTtlMs)
        expect(member.refreshes).toBeLessThanOrEqual(1)
      },
    ),
    { numRuns: 150 },
  )
})

const cluster = { listen: ["127.0.0.1:0"] }

/** Returns the profile of a second device that has joined, but has never been opened. */
async function joined(session: Session): Promise<string> {
  const profile = directory()
  await joinCluster({ profile, ticket: (await session.invite()).ticket, key: "file" })
  return profile
}

test.each<[string, (current: string) => GetTokenOptions]>([
  ["rejected", (rejected) => ({ rejected })],
  ["force", () => ({ mode: "force" })],
  ["minTtlMs", () => ({ minTtlMs: 86_400_000 })],
])("a device that has just joined refreshes once for `%s`", async (_, optionsFor) => {
  const as = await server()
  const { session } = await loggedIn(as, { cluster })
  const { accessToken } = await session.getToken()
  const second = await open({ profile: await joined(session), cluster })

  const token = await second.getToken(optionsFor(accessToken))

  expect([token.generation, as.counters().posts]).toEqual([2, 1])
})

test("a device that missed a refresh does not return its older token for the rejected one", async () => {
  const as = await server()
  const { session } = await loggedIn(as, { cluster })
  const profile = await joined(session)
  const before = await open({ profile, cluster })
  await before.getToken()
  await before.close()
  const { accessToken: rejected } = await session.getToken({ mode: "force" })
  // A busy machine may need longer to connect than a call usually waits for the missed tokens.
  const limit = vi.spyOn(tokenRequest as { CATCH_UP_MS: number }, "CATCH_UP_MS", "get")
  limit.mockReturnValue(MINUTE_MS)
  onTestFinished(() => limit.mockRestore())

  const again = await open({ profile, cluster })
  const token = await again.getToken({ rejected, timeoutMs: 2 * MINUTE_MS })

  expect([token.generation, as.counters().posts]).toEqual([3, 2])
})
