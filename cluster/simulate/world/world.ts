/**
 * A whole cluster in one process and in virtual time. The coordinator, Raft core, refresh worker
 * and wire code are those of production. The network, disks, clocks and the authorization server
 * are simulated. `member.ts` has the faults, and the caller decides when they happen.
 */

import { createHash } from "node:crypto"

import { invariant } from "../../../src/core/base/assert.ts"
import type { Random } from "../../../src/core/base/random.ts"
import type { ReplayPolicy } from "../../../src/core/oauth/types.ts"
import { DEFAULT_RAFT_TIMING } from "../../../src/core/raft/pacing.ts"
import type { RaftOptions } from "../../../src/core/raft/types.ts"
import {
  refreshPolicyOf,
  type RefreshPolicyOptions,
} from "../../../src/core/refresh/planner/refresh-policy.ts"
import type { LastResort } from "../../../src/core/refresh/planner/resend-rules.ts"
import { publicKeyFromMemberId } from "../../../src/core/refresh/state/member-id.ts"
import type { MemberId } from "../../../src/core/refresh/types.ts"
import type { Crypto, Identity } from "../../../src/core/ports/crypto.ts"
import { KEY_BYTES } from "../../../src/io/crypto/aead.ts"
import {
  founderRaftState,
  type FoundingMember,
  type MembersFile,
} from "../../../src/io/wire/members.ts"
import type { StandbyHooks } from "../../../src/session/profile/standby/member-hooks.ts"
import { type Scheduler, virtualScheduler } from "./clock.ts"
import { type MemberRelease, TODAY } from "./member-release.ts"
import { simulatedNetwork, type SimulatedNetwork } from "./network.ts"
import { namedIdentity, seededCrypto, simulatedIdentity } from "./crypto.ts"
import { type MachineClock, Profile, type ProfileWorld } from "./member.ts"
import { NO_ROUTE_FAULTS, LATE_MS, type RouteFaults } from "./request.ts"
import { type SimulatedServer, simulatedServer } from "./server.ts"
import { IGNORE_ALL, type SimulatedMember, type WorldWatch } from "./watch.ts"
import { SimulatedStorage } from "./witness-storage.ts"

export interface WorldOptions extends RefreshPolicyOptions {
  readonly random: Random
  readonly voters: number
  /** @defaultValue 0 */
  readonly learners?: number | undefined
  /**
   * True adds a founding witness that never runs. The cluster doesn't harden itself until it is
   * removed, as under older releases. It is not in `members`.
   * @defaultValue false
   */
  readonly hasAbsentFounder?: boolean | undefined
  readonly policy: ReplayPolicy
  readonly lifetimeSeconds: number
  /** The maximum time for a request to reach the server, in ms. @defaultValue 140_000 */
  readonly lateMs?: number | undefined
  /**
   * True if the refresh worker is a separate process, and so survives a crash of its application.
   * `quorate/testing` exports this name.
   */
  readonly courierSurvives: boolean
  readonly lastResort: LastResort
  /** How long an unused login is kept alive, in ms. @defaultValue 0 */
  readonly idleLimitMs?: number | undefined
  /** Returns true if the member's device has a standby login. @defaultValue no member has one */
  readonly hasStandby?: ((member: SimulatedMember) => boolean) | undefined
  /** Connects the member to its device's standby login. It overrides `hasStandby`. */
  readonly standbyHooks?: ((member: SimulatedMember) => StandbyHooks | undefined) | undefined
  /** Raft's timing options. @defaultValue those of a desktop */
  readonly pacing?: Omit<RaftOptions, "self"> | undefined
  /**
   * If true, uses real cryptography and encodes every message. If false, uses a fast substitute and
   * encodes every eighth message.
   * @defaultValue true
   */
  readonly real?: boolean | undefined
  /** The clock of each member. @defaultValue accurate clocks */
  readonly clocks?: readonly MachineClock[] | undefined
  readonly watch?: WorldWatch | undefined
  /** True if the members have the URL of a storage witness. @defaultValue false */
  readonly hasStorageWitness?: boolean | undefined
  /**
   * The versions of quorate to run, newest first. A member picks one at random at each start.
   * @defaultValue only the current version
   */
  readonly programs?: readonly MemberRelease[] | undefined
}

export interface World {
  readonly scheduler: Scheduler
  readonly network: SimulatedNetwork
  readonly server: SimulatedServer
  readonly programs: readonly MemberRelease[]
  /** The members, in order of creation. */
  readonly members: readonly SimulatedMember[]
  /** The key of the founder that never runs. Null if there is none. */
  readonly absentFounder: string | null
  /** Everything that has a copy of the log: the members, and each storage witness so far. */
  readonly replicas: readonly SimulatedMember[]
  /** The storage of the storage witness. Null if there is none. */
  readonly storage: SimulatedStorage | null
  /** Creates a profile that doesn't belong to a cluster yet. */
  arrive(): SimulatedMember
  /** Creates a profile that forms its own cluster, like a standby login. It is not in `members`. */
  foundAlone(): SimulatedMember
  setRoute(faults: Partial<RouteFaults>): void
  /** New refresh tokens that are in flight to a running refresh worker. */
  readonly coming: ReadonlySet<string>
  /** Lets pending promises finish before the time moves on. */
  stir(): void
  /** Runs a user action, which may wait for the cluster. */
  ask(act: () => Promise<void>): void
  /**
   * Runs the next event and its immediate consequences. Returns false if there are no more events.
   */
  step(): Promise<boolean>
  /** Runs until the simulated time is `ms`, or until `stop` returns true after an event. */
  runUntil(ms: number, stop?: () => boolean): Promise<void>
}

/** The ID of every simulated cluster. */
export const CLUSTER: string = "5eed".repeat(8)
/** Storage witnesses are numbered from here, so traces name them m100, m101 and so on. */
const FIRST_WITNESS_AT = 100
/** The number of the founder that never runs. */
const ABSENT_AT = 99
const CODEC_EVERY = 8
/** How many promises may follow one another after an event, with a margin. */
const SETTLING_TICKS = 24
const TICK = Promise.resolve()
/** If promises still don't settle after this many rounds, there is an endless loop. */
const SETTLING_ROUNDS_MAX = 1_000

export function simulatedWorld(options: WorldOptions): World {
  return new Simulation(options)
}

class Simulation implements World, ProfileWorld {
  readonly scheduler = virtualScheduler()
  readonly random: Random
  readonly watch: WorldWatch
  readonly network: SimulatedNetwork
  readonly server: SimulatedServer
  readonly members: Profile[] = []
  readonly absentFounder: string | null
  readonly replicas: Profile[] = []
  readonly storage: SimulatedStorage | null
  readonly #byId = new Map<MemberId, Profile>()
  readonly #options: WorldOptions
  readonly #crypto: Crypto
  readonly #founders: MembersFile
  readonly coming = new Set<string>()
  readonly lateMs: number
  readonly programs: readonly MemberRelease[]
  #route: RouteFaults = NO_ROUTE_FAULTS
  #stirred = false
  #alone = 0

  constructor(options: WorldOptions) {
    const { random, watch = IGNORE_ALL, real = true, learners = 0 } = options
    this.random = random
    this.lateMs = options.lateMs ?? LATE_MS
    this.watch = watch
    this.programs = options.programs ?? [TODAY]
    this.network = simulatedNetwork(
      this.scheduler,
      random,
      {},
      {
        codecEvery: real ? 1 : CODEC_EVERY,
        observeBytes: (bytes) => watch.bytes(bytes),
        observe: (from, to, message) => {
          const [sender, receiver] = [this.#memberOf(from), this.#memberOf(to)]
          if (sender !== undefined && receiver !== undefined)
            watch.message(sender, receiver, message)
        },
      },
    )
    this.server = simulatedServer({
      policy: options.policy,
      lifetimeSeconds: options.lifetimeSeconds,
      onRevoked: (...about) => watch.revoked(...about),
    })
    this.#options = options
    const hasStorage = options.hasStorageWitness === true
    this.storage = hasStorage ? new SimulatedStorage(this, () => this.#witnessProfile()) : null
    const crypto = seededCrypto(random, real)
    const randomBytes = (length: number): Uint8Array => {
      const bytes = crypto.randomBytes(length)
      for (let at = 0; at + KEY_BYTES <= length; at += KEY_BYTES)
        watch.madeKey?.(bytes.subarray(at))
      return bytes
    }
    this.#crypto = { ...crypto, randomBytes }
    this.#founders = foundersOf(options)
    this.absentFounder = this.#founders.members[options.voters + learners]?.key ?? null
    for (let at = 0; at < options.voters + learners; at += 1) {
      this.arrive().disk.openStorage().bootstrap(founderRaftState(this.#founders))
    }
  }

  arrive(): Profile {
    const at = this.members.length
    const profile = this.#profile(at, identityOf(at), this.#founders)
    this.members.push(profile)
    this.replicas.push(profile)
    return profile
  }

  #witnessProfile(): Profile {
    const at = FIRST_WITNESS_AT + this.replicas.length - this.members.length
    const profile = this.#profile(at, identityOf(FIRST_WITNESS_AT), this.#founders)
    this.replicas.push(profile)
    return profile
  }

  foundAlone(): Profile {
    // Negative numbers give identities that no member has.
    const at = -(this.#alone += 1)
    const founders = { clusterId: "a1".repeat(16), members: [founderOf(at, "voter")] }
    const profile = this.#profile(at, identityOf(at), founders)
    profile.disk.openStorage().bootstrap(founderRaftState(founders))
    return profile
  }

  #profile(at: number, identity: Identity, founders: MembersFile): Profile {
    const { clocks, courierSurvives, idleLimitMs = 0, real = true } = this.#options
    const { pacing = DEFAULT_RAFT_TIMING } = this.#options
    const policy = refreshPolicyOf({ ...this.#options, idleLimitMs })
    for (const from of [0, KEY_BYTES]) this.watch.madeKey?.(secretOf(at).subarray(from))
    const profile: Profile = new Profile(this, {
      at,
      identity: real ? identity : simulatedIdentity(identity),
      crypto: this.#crypto,
      founders,
      clock: clocks?.[at] ?? { skewMs: 0, drift: 0, countsSleep: false },
      pacing,
      courierSurvives,
      // The default for users of `foundAlone`. A device passes what `assembleSession` has chosen.
      refreshPolicy: at < 0 ? { ...policy, lastResort: "ask" } : policy,
      hasStandby: () => this.#options.hasStandby?.(profile) ?? false,
      standbyHooks: () => this.#options.standbyHooks?.(profile),
      extend: (options) => ({
        delaysHardening: (members) =>
          members.some(({ id }) => publicKeyFromMemberId(id) === this.absentFounder),
        ...(this.storage?.extend(profile, options) ?? options),
      }),
    })
    return profile
  }

  /** An ID always belongs to the same profile, but a profile may get a new ID. */
  #memberOf(id: MemberId): Profile | undefined {
    const known = this.#byId.get(id) ?? this.members.find((member) => member.id === id)
    if (known !== undefined) this.#byId.set(id, known)
    return known
  }

  route(): RouteFaults {
    return this.#route
  }

  setRoute(faults: Partial<RouteFaults>): void {
    this.#route = { ...this.#route, ...faults }
  }

  stir(): void {
    this.#stirred = true
  }

  ask(act: () => Promise<void>): void {
    this.#stirred = true
    void act()
  }

  async step(): Promise<boolean> {
    const more = this.scheduler.step()
    await this.#settle()
    return more
  }

  async runUntil(ms: number, stop: () => boolean = () => false): Promise<void> {
    // Otherwise the time would jump in the middle of an action that has just been asked for.
    if (this.#stirred) await this.#settle()
    for (let next = this.scheduler.nextAtMs(); next !== null && next <= ms;) {
      await this.step()
      if (stop()) return
      next = this.scheduler.nextAtMs()
    }
    this.scheduler.runUntil(ms)
  }

  /**
   * Waits until the promises of the token endpoint and the refresh worker have settled, so that the
   * order is the same in every run.
   */
  async #settle(): Promise<void> {
    let rounds = 0
    do {
      this.#stirred = false
      rounds += 1
      if (rounds >= SETTLING_ROUNDS_MAX)
        invariant(false, `promises never settle at ${this.scheduler.nowMs} ms`)
      for (let tick = 0; tick < SETTLING_TICKS; tick += 1) await TICK
    } while (this.#stirred)
  }
}

/** Returns the same identity in every run. */
function identityOf(at: number): Identity {
  return namedIdentity(`member ${at}`, secretOf(at))
}

function secretOf(at: number): Uint8Array {
  return createHash("sha512").update(`member ${at}`).digest()
}

function founderOf(at: number, role: FoundingMember["role"]): FoundingMember {
  const { memberKey: key, encryptionKey } = identityOf(at)
  return { key, name: `m${at}`, encryptionKey, addresses: [], role, capability: "full" }
}

export function foundersOf({
  hasAbsentFounder = false,
  learners = 0,
  voters,
}: Pick<WorldOptions, "hasAbsentFounder" | "learners" | "voters">): MembersFile {
  const members = Array.from({ length: voters + learners }, (_, at) =>
    founderOf(at, at < voters ? "voter" : "learner"),
  )
  if (hasAbsentFounder) members.push({ ...founderOf(ABSENT_AT, "learner"), capability: "witness" })
  return { clusterId: CLUSTER, members }
}
