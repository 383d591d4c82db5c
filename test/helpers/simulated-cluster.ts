/**
 * A simulated cluster that is logged in, for tests that tell a single story. The test decides what
 * happens, and nothing is random.
 */

import { seededRandom } from "../../src/core/base/random.ts"
import type { TokenTarget } from "../../src/core/oauth/targets.ts"
import type {
  RefreshParameters,
  ProviderSettings,
  ReplayPolicy,
} from "../../src/core/oauth/types.ts"
import type { HardState } from "../../src/core/raft/types.ts"
import type { Fallback } from "../../src/core/refresh/planner/may-send.ts"
import type { LastResort } from "../../src/core/refresh/planner/resend-rules.ts"
import { apply, initialClusterState } from "../../src/core/refresh/state/apply.ts"
import type { Capability, ClusterState } from "../../src/core/refresh/types.ts"
import type { ClusterStatus } from "../../src/core/ports/coordinator.ts"
import { loginAnswer, providerSettings } from "../../cluster/simulate/story/login.ts"
import { type MemberRelease, TODAY } from "../../cluster/simulate/world/member-release.ts"
import type { MachineClock } from "../../cluster/simulate/world/member.ts"
import type { SimulatedCoordinator } from "../../cluster/simulate/world/coordinator.ts"
import {
  IGNORE_ALL,
  type SimulatedMember,
  type WorldWatch,
} from "../../cluster/simulate/world/watch.ts"
import { CLUSTER, simulatedWorld, type World } from "../../cluster/simulate/world/world.ts"
import { decodeState } from "../../src/io/wire/entries.ts"
import { decodeProposal } from "../../src/io/wire/proposal-name.ts"
import { decodeEntryWithoutSignature } from "../../src/io/wire/signed.ts"

export interface ClusterOptions {
  /** How many members may vote. @defaultValue 3 */
  readonly members?: number
  /** @defaultValue 0 */
  readonly learners?: number
  /** @defaultValue strict */
  readonly policy?: ReplayPolicy
  /** @defaultValue 600 */
  readonly lifetimeSeconds?: number
  /** @defaultValue "ask": then a refresh token that is sent twice was sent twice by mistake */
  readonly lastResort?: LastResort
  /** @defaultValue "proof" */
  readonly fallback?: Fallback
  /** @defaultValue 0: then every refresh was asked for by the test */
  readonly idleLimitMs?: number
  /** @defaultValue true */
  readonly courierSurvives?: boolean
  /** Uses real keys, and encodes every message as on the network. @defaultValue true */
  readonly real?: boolean
  readonly watch?: WorldWatch
  /** The clock of each member. @defaultValue all are right */
  readonly clocks?: readonly MachineClock[]
  /**
   * The programs of the members. Each start of a member chooses one of them. @defaultValue only
   * today's program
   */
  readonly programs?: readonly MemberRelease[]
  /**
   * The name of each member's machine, in the order in which the members join. @defaultValue the
   * members do not report a machine
   */
  readonly machines?: readonly string[]
  /**
   * When each of these machines started, in minutes. Null if the member runs in a container there.
   * @defaultValue 0
   */
  readonly starts?: readonly (number | null)[]
}

/** Enough time for an election and everything that follows it. */
const SOON_MS = 20_000

export class Cluster {
  readonly world: World
  readonly #options: Required<ClusterOptions>

  constructor(options: ClusterOptions = {}) {
    this.#options = {
      members: 3,
      learners: 0,
      policy: { type: "strict" },
      lifetimeSeconds: 600,
      lastResort: "ask",
      fallback: "proof",
      idleLimitMs: 0,
      courierSurvives: true,
      real: true,
      watch: IGNORE_ALL,
      clocks: [],
      programs: [TODAY],
      machines: [],
      starts: [],
      ...options,
    }
    const { members: voters, ...rest } = this.#options
    this.world = simulatedWorld({ random: seededRandom(1), voters, ...rest })
    for (const member of this.members) this.#house(member)
  }

  get members(): readonly SimulatedMember[] {
    return this.world.members
  }

  get nowMs(): number {
    return this.world.scheduler.nowMs
  }

  /** The members that are running. */
  get running(): readonly SimulatedCoordinator[] {
    return this.members.flatMap(({ coordinator }) => (coordinator === null ? [] : [coordinator]))
  }

  member(at: number): SimulatedMember {
    const member = this.members[at]
    if (member === undefined) throw new RangeError(`no member ${at}`)
    return member
  }

  /** @throws Error if the member is not running. */
  at(at: number): SimulatedCoordinator {
    const { coordinator } = this.member(at)
    if (coordinator === null) throw new Error(`member ${at} does not run`)
    return coordinator
  }

  status(at: number): ClusterStatus {
    return this.at(at).status()
  }

  /** The state of Raft on the member's disk. */
  raft(at: number): HardState {
    const { persisted } = this.member(at).disk.content
    if (persisted === null) throw new Error(`member ${at} never ran`)
    return persisted.hard
  }

  /** The state of the cluster on the member's disk, including everything in its log. */
  state(at: number): ClusterState {
    const { persisted } = this.member(at).disk.content
    if (persisted === null) throw new Error(`member ${at} never ran`)
    const { snapshot, entries } = persisted
    let state =
      snapshot.data.length > 0 ? decodeState(snapshot.data) : initialClusterState(CLUSTER, [])
    for (const entry of entries) {
      if (entry.type !== "app") continue
      const context = { index: entry.index, proposal: decodeProposal(entry.id), signed: true }
      state = apply(state, decodeEntryWithoutSignature(entry.data), context).state
    }
    return state
  }

  /** The stage and cause of each running member, such as `connecting no_quorum`, in order. */
  stages(): readonly string[] {
    return this.running.map((one) => {
      const { stage, cause } = one.status()
      return cause === null ? stage : `${stage} ${cause}`
    })
  }

  /** The token of each running member as `epoch.generation`, or `-` if it has none. */
  heads(): readonly string[] {
    return this.running.map((one) => {
      const token = one.token()
      return token === null ? "-" : `${token.epoch}.${token.generation}`
    })
  }

  all(head: string): boolean {
    const heads = this.heads()
    return heads.length > 0 && heads.every((one) => one === head)
  }

  /** A caller at this member wants a newer token than the member has. */
  demand(at: number, force = false): void {
    const token = this.at(at).token()
    if (token === null) throw new Error(`member ${at} has no token`)
    this.at(at).used()
    this.at(at).demand({ epoch: token.epoch, generation: token.generation, force })
  }

  /** Runs the simulation until `holds` returns true. @returns how long that took, in ms. */
  async until(what: string, holds: () => boolean, withinMs: number = SOON_MS): Promise<number> {
    const beganMs = this.nowMs
    // A member that decides alone sends its request or its first message only now. Without this
    // pause the simulation would jump to its next event, which may be an hour away.
    await new Promise((resolve) => setImmediate(resolve))
    await this.world.step()
    while (!holds()) {
      const nextMs = this.world.scheduler.nextAtMs()
      if (nextMs === null || nextMs > beganMs + withinMs) {
        const seen = [...this.stages(), ...this.heads()].join(", ")
        throw new Error(`not within ${withinMs} ms: ${what}; ${seen}`)
      }
      await this.world.step()
    }
    return this.nowMs - beganMs
  }

  async runFor(ms: number): Promise<void> {
    const endMs = this.nowMs + ms
    // See `until`.
    await new Promise((resolve) => setImmediate(resolve))
    // This runs step by step, because a single member may have promises to settle although no event
    // is scheduled.
    while ((this.world.scheduler.nextAtMs() ?? Infinity) <= endMs) await this.world.step()
    await this.world.runUntil(endMs)
  }

  /** Runs until the token of member 0 has expired. */
  async expire(): Promise<void> {
    const endsMs = (this.status(0).expiresAt ?? 0) - EPOCH_MS + CLOCK_ERROR_MS
    await this.runFor(Math.max(endsMs - this.nowMs, 0))
  }

  /** This member admits a new one, which then starts. @returns the index of the new member. */
  async admit(by: number, capability: Capability = "full"): Promise<number> {
    const newcomer = this.world.arrive()
    this.#house(newcomer)
    const hybridKey = this.status(by).hardened ? await newcomer.hybridKey() : undefined
    const admitted = this.at(by).admit({ ...newcomer.newcomer, hybridKey, capability })
    await this.finish(admitted)
    newcomer.enter(await admitted)
    newcomer.start()
    return newcomer.at
  }

  #house({ at, id }: SimulatedMember): void {
    const { machines, starts } = this.#options
    const machine = machines[at]
    if (machine !== undefined) this.world.network.house(id, machine, starts[at])
  }

  /** A new login at this member, which is independent of earlier ones at the server. */
  async login(
    at: number,
    refreshParameters?: RefreshParameters,
    targets?: readonly TokenTarget[],
  ): Promise<{ readonly refreshToken: string; readonly family: number }> {
    const minted = this.world.server.mint(this.nowMs)
    const tokens = loginAnswer(minted, this.#options.lifetimeSeconds)
    const coordinator = this.at(at)
    const login = async (): Promise<void> => {
      await coordinator.configure(this.settings(), null)
      await coordinator.login({
        tokens,
        issuedAtMs: EPOCH_MS + this.nowMs,
        terms: refreshParameters,
        targets,
      })
    }
    await this.finish(login())
    return minted
  }

  settings(): ProviderSettings {
    return providerSettings(this.#options.policy)
  }

  /** Runs the simulation until the promise settles. */
  async finish<T>(work: Promise<T>): Promise<T> {
    const [settle, settled] = outcomeOf(work)
    await this.until("it is done", () => settled() !== null)
    await settle
    return work
  }

  /** A cluster whose members all have the first token. */
  static async loggedIn(options: ClusterOptions = {}): Promise<Cluster> {
    const cluster = new Cluster(options)
    for (const member of cluster.members) member.start()
    await cluster.until("there is a leader", () => cluster.running.every(isLed))
    await cluster.login(0)
    await cluster.until("all have the login", () => cluster.all("1.1"))
    return cluster
  }
}

/** The wall clock at the simulation's time 0, and how wrong the clock of a member may be. */
const EPOCH_MS = 1_800_000_000_000
const CLOCK_ERROR_MS = 1_000

function isLed(member: SimulatedCoordinator): boolean {
  return member.status().leader !== null
}

function outcomeOf(work: Promise<unknown>): readonly [Promise<unknown>, () => string | null] {
  let outcome: string | null = null
  const settled = work.then(
    () => (outcome = "done"),
    () => (outcome = "failed"),
  )
  void settled
  return [work, () => outcome]
}
