/**
 * Makes this process the profile's primary process (the "host") if it gets the profile's lock, and
 * otherwise an IPC client. When the primary exits, the election starts again. This file
 * decides the order of the attempts and the delays between them. The lock alone decides which
 * process is the primary.
 */

import {
  isQuorateError,
  QuorateError,
  retryableError,
  tryOrNull,
} from "../../../core/base/errors.ts"
import { awaitLazyImport } from "../../../core/base/late.ts"
import { randomBetween, type Random } from "../../../core/base/random.ts"
import { networkSettings } from "../../../io/machine/caller-settings.ts"
import type { IpcLink } from "../../../io/machine/ipc/client-socket.ts"
import type { IpcServer } from "../../../io/machine/ipc/primary-socket.ts"
import { findProcessesWithFileOpen } from "../../../io/machine/lock-holder.ts"
import { machineLock } from "../../../io/machine/lock.ts"
import type { ProfileDirectory } from "../../../io/machine/profile.ts"
import { isSocketNew, socketFileIdentity } from "../../../io/machine/ipc/socket-file.ts"
import { watchStopSignal } from "../../../io/machine/stop-signal.ts"
import { readBlobs } from "../../../io/storage/sqlite.ts"
import { IpcClient } from "../../../member/remote/ipc-client.ts"
import type { Clock } from "../../../core/ports/clock.ts"
import type { ClusterStatus, Coordinator } from "../../../core/ports/coordinator.ts"
import { type Log, logFailure } from "../../../core/ports/log.ts"
import type { HeldLock, MachineLock } from "../../../core/ports/machine-lock.ts"
import type { ChangeProfile, ProfileChange } from "../../../core/ports/profile-change.ts"
import type { KnownProvider } from "../../../core/oauth/provider.ts"
import { hasRecord } from "../../profile/setup/settings.ts"
import type { MemberPort } from "../../../io/network/member-port.ts"
import { PrimaryProxy } from "./failover.ts"

/** The member that runs in this process. */
export interface PrimaryMember {
  readonly coordinator: Coordinator
  readonly memberPort?: MemberPort | undefined
  readonly ipc?: Pick<IpcServer, "clients" | "isAnswering">
  readonly changeProfile: ChangeProfile
  /** Closes the socket, then the member, then the lock. See `IpcServer.close`. */
  close(startsOver?: boolean): Promise<void>
}

/** What the member's process may ask of the election. */
export interface Hosting {
  /** Closes the member, and builds it again. */
  readonly reopen: () => void
  /** The same, but `write` gives the profile another cluster in between. */
  readonly replaceMember: (write: () => Promise<void>) => Promise<void>
}

export interface PrimaryElectionOptions {
  readonly directory: ProfileDirectory
  readonly clock: Clock
  readonly random: Random
  /** Makes this process the primary process. Takes over the lock, and releases it if it throws. */
  readonly host: (lock: HeldLock, hosting: Hosting) => Promise<PrimaryMember>
  /**
   * Called if this IPC client should be the next primary process, so that it can load what a
   * primary needs.
   */
  readonly prepare: (status: ClusterStatus) => void
  /** How long the first search for a primary process may take, in ms. */
  readonly patienceMs: number
  /**
   * True if this process exits soon. An error that keeps it from becoming the primary process is
   * then thrown at once.
   */
  readonly isShortLived: boolean
  readonly log: Log | null
}

const STRANGER_HINT = "if it is a program with an outdated quorate, update it or stop it"
/**
 * How long `openSession` waits for a primary process before it resolves without one, in ms. A
 * primary that is starting may have to load its network.
 */
const OPEN_MS = 5_000
/** The same for a new profile, which has no token to return meanwhile. */
const OPEN_NEW_MS = 10_000
/**
 * A primary process that hasn't greeted an IPC client after this time is asleep or stuck, in ms.
 */
const GREETING_MS = 3_000
/**
 * IPC clients that stay this long, in ms, aren't short commands, so the primary process may choose
 * them as its successors.
 */
const STAYING_MS = 2_000
/**
 * For this long after a primary process is lost, in ms, only its successors try to replace it. Then
 * its other IPC clients try too.
 */
const SUCCESSORS_FIRST_MS = 250
/**
 * Delays between attempts, in ms. Each is random, between a third of `max` and `max`, so that
 * rivals don't collide. `max` grows.
 */
const PAUSE_MS = { max: 12, growth: 1.5, ceiling: 250 }
/**
 * If the lock's owner offers no socket for longer, the delay is this share of the time waited so
 * far, up to `ceilingMs`.
 */
const LONG_SEARCH = { share: 0.05, ceilingMs: 5_000 }
/**
 * Delays while a successor takes over, in ms. Meanwhile the other IPC clients only check for the
 * new socket, which doesn't slow the successor down.
 */
const PAUSE_FOR_OTHERS_MS = [2, 6] as const
/** Delays after an error that may need the user, in ms. Each is longer than the last. */
const TROUBLE_MS = { min: 500, max: 2_000, growth: 1.5, ceiling: 15_000 }
/** A change takes two calls from an IPC client. The others are for a crash, and for a rival. */
const CHANGE_TRIES = 4

interface CurrentRole extends PrimaryMember {
  readonly role: "primary" | "ipc-client"
  /** True once the primary process is gone. */
  lost: boolean
  /** Called once this is the current role. */
  readonly accepted: () => void
}

export class PrimaryElection {
  readonly #options: PrimaryElectionOptions
  /** The same object for the whole session. Closing it gives up the role. */
  readonly coordinator: PrimaryProxy
  #currentRole: CurrentRole | null = null
  #seeking: Promise<void> = Promise.resolve()
  #closed = false
  readonly #leaving = new AbortController()
  /** Until then this process leaves the primary role to the successors. */
  #othersUntilMs = -Infinity
  /**
   * True if the last primary process chose other IPC clients as its successors, and not this one.
   */
  #othersFirst = false
  /**
   * True if the last attempt reached a process that couldn't prove that it belongs to this user.
   */
  #metStranger = false
  /** Set if the last attempt wasn't permitted to connect. */
  #denial: QuorateError | undefined
  /** Identifies the last primary process's socket, to recognise the socket of the next primary. */
  #socketMark: string | null = null
  /** The profile's lock, between the end of a member and the start of the one that replaces it. */
  #keptLock: MachineLock | null = null
  /** Identifies the cluster whose state the coordinator has. */
  #clusterMark: string | null = null
  #endPause: () => void = () => {}
  #unwatch: () => void = () => {}
  #cancelStay: () => void = () => {}
  #provider: KnownProvider | null = null
  #mayGoOn: () => Promise<boolean> = () => Promise.resolve(true)

  constructor(options: PrimaryElectionOptions) {
    this.#options = options
    this.coordinator = new PrimaryProxy(options.clock, () => this.#leave())
    this.checkCluster()
  }

  /** Null between two primary processes. */
  get role(): "primary" | "ipc-client" | null {
    return this.#currentRole?.role ?? null
  }

  /** Undefined unless this process is the primary process. */
  get ipc(): PrimaryMember["ipc"] {
    return this.#currentRole?.ipc
  }

  /** Undefined unless this process is the primary process. */
  get memberPort(): MemberPort | undefined {
    return this.#currentRole?.memberPort
  }

  /**
   * Tells this primary process, and each later one, the provider of this application.
   *
   * @param mayGoOn is asked before each attempt to find a later one. False ends the search.
   */
  introduce(provider: KnownProvider, mayGoOn: () => Promise<boolean>): void {
    this.#provider = provider
    this.#mayGoOn = mayGoOn
    this.#introduceTo(this.#currentRole)
  }

  /** Not awaited, because the primary may be suspended. One of an older release declines. */
  #introduceTo(role: CurrentRole | null): void {
    if (role?.role === "ipc-client" && this.#provider !== null)
      role.coordinator
        .run("introduce", { provider: this.#provider })
        .catch(logFailure(this.#options.log, "cannot pass the provider to the primary process"))
  }

  /**
   * Finds the first role. If a process holds the lock but doesn't respond, the session opens anyway
   * and keeps searching. The lock is never taken away from a primary process, because it may be
   * suspended, or on a machine that has just woken up. Neither a full disk nor a sandbox that
   * blocks the primary's socket keeps a session from opening.
   *
   * @throws QuorateError that the primary process or the profile's files cause; `TIMEOUT`
   *   (retryable) if no primary responds and no token is known that could be used meanwhile.
   */
  async take(): Promise<void> {
    const { directory, isShortLived } = this.#options
    try {
      await this.#findFirstRole()
    } catch (error) {
      const cause = causeOf(error)
      const mayOpen = error === this.#denial || (cause === "store_full" && !isShortLived)
      if (!mayOpen || !hasRecord(directory)) throw error
      this.#seekAgainAfter(cause)
    }
  }

  #seekAgainAfter(cause: string): void {
    this.coordinator.explain(cause)
    this.#seeking = this.#searchForRole()
  }

  async #findFirstRole(): Promise<void> {
    const { clock, directory, patienceMs, random } = this.#options
    const sinceMs = clock.nowMs()
    const nextPause = growingPauses(random, PAUSE_MS)
    while (!this.#accept(await this.#attempt())) {
      const waitedMs = clock.nowMs() - sinceMs
      if (waitedMs >= Math.min(OPEN_MS, patienceMs) && hasRecord(directory)) {
        return this.#seekAgainAfter("host_silent")
      }
      if (waitedMs >= Math.min(OPEN_NEW_MS, patienceMs))
        throw primarySilent(directory, this.#metStranger)
      await this.#pause(nextPause())
    }
  }

  /**
   * Makes one attempt. This process becomes an IPC client if a primary process responds, and the
   * primary if the lock is free. Returns null if neither is possible yet.
   */
  async #attempt(): Promise<CurrentRole | null> {
    if (this.#keptLock !== null) return this.#host(this.#keptLock)
    const { hostSecret, socket } = this.#options.directory
    if (this.#mustLetSuccessorsTry && !isSocketNew(socket, this.#socketMark)) return null
    const { connectToPrimary } = await awaitLazyImport(
      import("../../../io/machine/ipc/client-socket.ts"),
    )
    const mark = socketFileIdentity(socket)
    const greetingMs = Math.min(GREETING_MS, this.#options.patienceMs)
    const contact = await connectToPrimary(socket, greetingMs, this.#leaving.signal, hostSecret)
    this.#metStranger = contact.type === "stranger"
    this.#denial = contact.type === "absent" ? contact.denial : undefined
    switch (contact.type) {
      case "refused":
        throw contact.error
      case "silent": {
        // With Deno, the children of a dead primary process inherit its socket, and keep it open.
        const role = this.#closed ? null : await this.#primary()
        if (role === null) this.coordinator.explain("host_silent")
        return role
      }
      case "link":
        this.#socketMark = mark
        return this.#ipcClient(contact.link)
      // Only the lock decides which process is the primary. If another user's process has taken the
      // name of the primary process's pipe, the primary chooses another name.
      case "stranger":
      case "absent": {
        const role = this.#mustLetSuccessorsTry ? null : await this.#primary()
        if (role === null && this.#denial !== undefined) throw this.#denial
        return role
      }
      default:
        return contact satisfies never
    }
  }

  #ipcClient(link: IpcLink): CurrentRole {
    link.note({ type: "settings", settings: networkSettings() })
    const coordinator = new IpcClient({
      link,
      clock: this.#options.clock,
      successor: (isSuccessor) => {
        this.#othersFirst = !isSuccessor
        if (isSuccessor) this.#options.prepare(this.coordinator.status())
      },
      startsOver: () => this.coordinator.forgetCluster(),
      lost: () => {
        role.lost = true
        this.#options.log?.info("the primary process is gone")
        if (this.#currentRole === role) this.#seekAgain()
      },
    })
    const close = (): Promise<void> => coordinator.close()
    const accepted = (): void => {
      const { clock } = this.#options
      this.#othersFirst = false
      this.#cancelStay = clock.timer(clock.nowMs() + STAYING_MS, () => link.note({ type: "stays" }))
    }
    const changeProfile: ChangeProfile = (change) => coordinator.changeProfile(change)
    const own = { accepted, changeProfile, close, coordinator }
    const role: CurrentRole = { role: "ipc-client", lost: link.ended, ...own }
    return role
  }

  async #primary(): Promise<CurrentRole | null> {
    const lock = machineLock(this.#options.directory.hostLock)
    let isOurs = false
    try {
      isOurs = lock.tryAcquire()
    } finally {
      if (!isOurs) lock.close()
    }
    return isOurs ? this.#host(lock) : null
  }

  async #host(lock: MachineLock): Promise<CurrentRole> {
    this.#keptLock = null
    const close = (): void => {
      if (this.#keptLock === null) lock.close()
    }
    // The member may ask to be built again while it starts, and more than once.
    const asked = Promise.withResolvers<void>()
    const hosted = await this.#options.host(
      { close },
      { reopen: asked.resolve, replaceMember: (write) => this.#replaceMember(role, lock, write) },
    )
    const accepted = (): void => {
      const stop = (): Promise<void> => this.#stopServing(role)
      this.#unwatch = watchStopSignal({ stop, resume: () => this.#seekAgain() })
      void asked.promise.then(() => this.#rebuild(role, lock))
    }
    const role: CurrentRole = { role: "primary", lost: false, accepted, ...hosted }
    return role
  }

  /**
   * Has the primary process make the change. It replaces its member for that, and so can't respond
   * to an IPC client. The next one finds the change made, or makes it after a crash.
   */
  async changeProfile(change: ProfileChange, tries: number = CHANGE_TRIES): Promise<void> {
    await this.coordinator.connected()
    const role = this.#currentRole
    try {
      if (role === null) throw memberReplaced()
      await role.changeProfile(change)
    } catch (error) {
      if (tries === 1 || (role !== null && this.#currentRole === role)) throw error
      await this.changeProfile(change, tries - 1)
    }
  }

  /** Closes the member, lets `write` replace the profile's content, and starts a new member. */
  async #replaceMember(
    role: CurrentRole,
    lock: MachineLock,
    write: () => Promise<void>,
  ): Promise<void> {
    if (this.#closed || this.#currentRole !== role) {
      // An IPC client asks again only if its connection has ended.
      await this.#seeking
      throw memberReplaced()
    }
    this.#unwatch()
    this.#keptLock = lock
    const written = this.#stopServing(role, true).then(write)
    // A session that closes meanwhile keeps the lock until then.
    await (this.#seeking = written.catch(logFailure(this.#options.log, "cannot start over")))
    this.#seekAgain()
    await written
  }

  /**
   * Forgets the cluster if the profile has got another. No primary process can tell that to a
   * session that was suspended, or hadn't connected yet.
   */
  checkCluster(): void {
    const before = this.#clusterMark
    this.#clusterMark = clusterMark(this.#options.directory) ?? before
    if (before && before !== this.#clusterMark) this.coordinator.forgetCluster()
  }

  /**
   * Replaces the member, even if closing the old one fails. This process keeps the lock meanwhile,
   * because the member may need its environment, such as the keys of a bucket.
   */
  async #rebuild(role: CurrentRole, lock: MachineLock): Promise<void> {
    if (this.#closed || this.#currentRole !== role) return
    this.#unwatch()
    this.#keptLock = lock
    await this.#stopServing(role).catch(logFailure(this.#options.log, "cannot close the member"))
    this.#seekAgain()
  }

  #accept(role: CurrentRole | null): boolean {
    if (role === null || role.lost) return false
    this.#currentRole = role
    this.#options.log?.info(
      role.role === "primary" ? "became the primary process" : "connected to the primary process",
    )
    this.#introduceTo(role)
    this.checkCluster()
    this.coordinator.connect(role.coordinator)
    role.accepted()
    return true
  }

  /**
   * Gives up the primary role. This happens for example before the terminal suspends this process,
   * because a suspended primary process would keep its lock.
   */
  #stopServing(role: CurrentRole, startsOver = false): Promise<void> {
    if (this.#currentRole !== role) return Promise.resolve()
    this.#options.log?.info("is no longer the primary process")
    this.#currentRole = null
    // A listener that closes the session during `disconnect` must wait for this member.
    this.#seeking = Promise.resolve().then(() => role.close(startsOver))
    if (startsOver) this.coordinator.forgetCluster()
    else this.coordinator.disconnect()
    return this.#seeking
  }

  get #mustLetSuccessorsTry(): boolean {
    return this.#options.clock.nowMs() < this.#othersUntilMs
  }

  #seekAgain(): void {
    this.#currentRole = null
    this.#cancelStay()
    this.coordinator.disconnect()
    if (!this.#closed) this.#seeking = this.#searchForRole()
  }

  /**
   * Searches until this process has a role or the session is closed. Errors don't end the search,
   * because callers wait for its result.
   */
  async #searchForRole(): Promise<void> {
    const { clock, random } = this.#options
    const nextPause = growingPauses(random, PAUSE_MS)
    const pauseAfterTrouble = growingPauses(random, TROUBLE_MS)
    this.#othersUntilMs = this.#othersFirst ? clock.nowMs() + SUCCESSORS_FIRST_MS : -Infinity
    const sinceMs = clock.nowMs()
    while ((await this.#mayGoOn()) && !this.#closed) {
      let pauseMs = this.#mustLetSuccessorsTry
        ? randomBetween(random, ...PAUSE_FOR_OTHERS_MS)
        : Math.max(nextPause(), pauseAfterSearching(clock.nowMs() - sinceMs))
      try {
        const role = await this.#attempt()
        if (this.#closed) return await role?.close()
        if (this.#accept(role)) return
      } catch (error) {
        this.#options.log?.info("found no primary process, and cannot take that role", { error })
        this.coordinator.explain(causeOf(error))
        pauseMs = pauseAfterTrouble()
      }
      await this.#pause(pauseMs)
    }
  }

  #pause(ms: number): Promise<void> {
    if (this.#closed) return Promise.resolve()
    const { clock } = this.#options
    return new Promise((resolve) => {
      const cancel = clock.timer(clock.nowMs() + ms, resolve)
      this.#endPause = () => (cancel(), resolve())
    })
  }

  async #leave(): Promise<void> {
    this.#closed = true
    this.#options.log?.info("the session is closing")
    this.#leaving.abort()
    this.#unwatch()
    this.#cancelStay()
    this.#endPause()
    await this.#seeking.finally(() => this.#keptLock?.close())
    await this.#currentRole?.close()
  }
}

/**
 * Differs for each cluster, and for each ticket that leads into the same one. Empty until a member
 * has started, and null if the store can't be read.
 */
function clusterMark({ stateDb }: ProfileDirectory): string | null {
  const blobs = tryOrNull(() => readBlobs(stateDb, ["genesis", "ticket"]))
  if (blobs === null) return null
  const genesis = blobs.readBlob("genesis")
  return genesis === null ? "" : [genesis, blobs.readBlob("ticket")].join(" ")
}

function memberReplaced(): QuorateError {
  return retryableError("TIMEOUT", "the profile's member was being replaced", "try again")
}

function causeOf(error: unknown): string {
  return isQuorateError(error) ? (error.statusCause ?? error.code.toLowerCase()) : "internal"
}

function pauseAfterSearching(waitedMs: number): number {
  return Math.min(waitedMs * LONG_SEARCH.share, LONG_SEARCH.ceilingMs)
}

interface PauseLimits {
  /** @defaultValue a third of the longest delay that is possible now */
  readonly min?: number
  readonly max: number
  readonly growth: number
  readonly ceiling: number
}

/** Returns a function that gives the next delay, in ms. */
function growingPauses(random: Random, { ceiling, growth, max, min }: PauseLimits): () => number {
  let mostMs = max
  return () => {
    const pause = randomBetween(random, min ?? mostMs / 3, mostMs)
    mostMs = Math.min(mostMs * growth, ceiling)
    return pause
  }
}

function primarySilent({ hostLock, path }: ProfileDirectory, isStranger: boolean): QuorateError {
  const pids = findProcessesWithFileOpen(hostLock)
  const who = pids.length === 1 ? `process ${pids.join()}` : "another process"
  if (isStranger) {
    const message = `${who} uses ${path}, and doesn't prove that it is yours`
    return new QuorateError("HOST_BUSY", "retryable", message, { hint: STRANGER_HINT })
  }
  const message = `${who} uses ${path}, and doesn't respond`
  return new QuorateError("TIMEOUT", "retryable", message, {
    hint: "it may be suspended. Resume it or stop it, then try again",
  })
}
