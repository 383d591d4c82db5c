/**
 * What a process needs to take part in a fleet, once for all its logins: a connection to the store,
 * a subscription, and the slots from which it sends. Decides what a login is called in the store.
 */

import { createHash, randomBytes } from "node:crypto"
import { setTimeout as pause } from "node:timers/promises"

import { wrongOptions } from "#internal/session/contracts/check-options"
import { invariant } from "#base/assert"
import { type QuorateError, quote } from "#base/errors"
import { withTimeoutOrNull } from "#base/wait"
import { fleetKeys, withPlaintextKeyring } from "./member/fleet-key.ts"
import { nodeCrypto } from "#internal/io/crypto/node-crypto"
import { DeviceProviders } from "#internal/member/state/device-providers"
import { sendExchange } from "#internal/io/oauth/exchange"
import { MetadataCache } from "#internal/io/oauth/metadata-cache"
import { tokenEndpoint } from "#internal/io/oauth/token-endpoint"
import { etcdFleetStore } from "./stores/etcd.ts"
import type { PostgresPool } from "./stores/postgres-pool.ts"
import { postgresFleetStore } from "./stores/postgres.ts"
import type { RedisClient } from "./stores/redis-link.ts"
import { redisFleetStore } from "./stores/redis.ts"
import { systemClock } from "#system/clock"
import { type Origins, parseOrigins } from "#http/origins"
import { withFields } from "#system/log"
import { currentNetwork } from "#internal/io/machine/network-name"
import { FLEET_KEY, isFleetKey, readFleetKey } from "./secret.ts"
import { hostName } from "#system/names"
import { FleetLogin, START_MS } from "./member/login.ts"
import type { FleetParts } from "./member/types.ts"
import { LockContentionTracker } from "./member/lock-contention.ts"
import { ServerClock } from "#internal/member/time/server-clock"
import type { FleetStore } from "./stores/fleet-store.ts"
import type { Log } from "#internal/core/ports/log"
import type { FleetSettings } from "./wire/options.ts"
import { onlyCopyGuard } from "./only-copies.ts"
import { openSpoolSlots, type SpoolSlots } from "./spool.ts"
import { spoolPath } from "./spool-path.ts"

const HOST_LENGTH_MAX = 64
/** If no caller has named the account, the log shows this many characters of the record's name. */
const NAME_SHOWN = 12
/**
 * Pauses between two checks whether a response has been handed in, in ms. They grow, because the
 * store may be away for hours.
 */
const HAND_IN_CHECK_MS = { min: 50, max: 10_000 } as const
const LAST_HAND_IN_MS = 10_000

export class Fleet {
  readonly settings: FleetSettings
  readonly log: Log | null
  readonly origins: Origins
  readonly #parts: FleetParts
  readonly #slots: SpoolSlots
  /** By their names in the store. */
  readonly #logins = new Map<string, FleetLogin>()
  /** Names of logins that are open only to hand in answers. No caller has asked for them. */
  readonly #openToHandIn = new Set<string>()
  readonly #stopWatching: () => void

  /**
   * @param keys 32 bytes each.
   * @throws QuorateError `STORE_UNUSABLE` if there is no place for the spool.
   */
  constructor(
    settings: FleetSettings,
    fleetStore: FleetStore,
    keys: readonly Uint8Array[],
    log: Log | null,
  ) {
    this.settings = settings
    this.log = log
    this.origins = parseOrigins(settings.origins)
    const { identity, records } = fleetKeys(keys)
    const slots = (this.#slots = openSpoolSlots({
      path: spoolPath(settings),
      hasSiblings: settings.spool === undefined,
      identity,
      log,
      handIn: (name) => this.#handIn(name),
    }))
    const metadata = new MetadataCache()
    const endpoints = settings.provider?.endpoints
    this.#parts = {
      store: fleetStore,
      records,
      identity,
      crypto: withPlaintextKeyring(nodeCrypto),
      clock: systemClock,
      random: Math.random,
      // The clocks of servers are usually right, so the authorization server's time is only
      // remembered until the process ends.
      server: new ServerClock(systemClock, { readBlob: () => null, writeBlob: () => {} }),
      claimant: {
        run: randomBytes(9).toString("base64url"),
        host: hostName().slice(0, HOST_LENGTH_MAX),
      },
      slots,
      mayLoseSpool: settings.spool === undefined,
      endpoint: (client, clientSecret) =>
        tokenEndpoint({ settings: client, clientSecret, metadata, endpoints }),
      send: sendExchange,
      runIds: new Map(),
      network: () => currentNetwork(identity.memberKey),
      lockOrder: new LockContentionTracker(Math.random),
      lastResort: settings.lastResort,
      providers: declaredProviders(settings),
      refreshesMax: Number(process.env["QUORATE_REFRESHES_PER_MINUTE"]) || undefined,
      log,
    }
    this.#stopWatching = fleetStore.watch(
      (name, record) => this.#logins.get(name)?.recordChanged(record),
      () => {
        this.#parts.lockOrder.subscribed()
        for (const login of this.#logins.values()) login.recordChanged()
      },
    )
  }

  /**
   * Opens the login of an account, until {@link Fleet.forget}. If it is already open to hand in
   * answers, returns the open login, because a second one would read the same journal.
   */
  login(account: string): FleetLogin {
    const name = nameInStore(account)
    const left = this.#openToHandIn.delete(name) ? this.#logins.get(name) : undefined
    return left ?? this.#open(name, account)
  }

  /**
   * Returns a log that names the account in each line. A process may have thousands of accounts.
   */
  logFor(account: string): Log | null {
    return this.log && withFields(this.log, { account })
  }

  /**
   * Returns the error for a store whose settings could lose the login. Null also if the store
   * doesn't respond, because a session opens without it.
   */
  volatility(): Promise<QuorateError | null> {
    const asked = this.#parts.store.volatility?.().catch(() => null)
    return withTimeoutOrNull(systemClock, START_MS, asked ?? Promise.resolve(null))
  }

  /** True if the account's login is lost if this process ends now. */
  hasOnlyCopy(account: string): boolean {
    return this.#logins.get(nameInStore(account))?.unsavedPair.isOnlyCopy === true
  }

  /** Called when the account's session was closed. */
  forget(account: string): void {
    this.#logins.delete(nameInStore(account))
  }

  /**
   * Hands in the responses that killed processes of this machine have left in the spool. Other
   * processes may be waiting for these responses, even if no caller here asks for the accounts.
   */
  commitOrphanedResponses(): void {
    this.#slots
      .takeOverLeft()
      .catch((error: unknown) =>
        this.log?.info("cannot commit the responses left in the spool", { error }),
      )
  }

  /**
   * Does that before a process gives up on its store, because no later one here might get further.
   * A response that takes longer stays in the spool.
   */
  async commitBeforeRefusal(): Promise<void> {
    await withTimeoutOrNull(
      systemClock,
      LAST_HAND_IN_MS,
      this.#slots.takeOverLeft().catch(() => {}),
    )
  }

  async #handIn(name: string): Promise<void> {
    const opened = this.#logins.get(name)
    const login = opened ?? this.#open(name)
    if (opened === undefined) this.#openToHandIn.add(name)
    try {
      await (opened === undefined ? login.start() : login.handIn())
      // Keep waiting while the store is away, because no other process can hand in the response.
      let waitMs: number = HAND_IN_CHECK_MS.min
      while (this.#logins.get(name) === login && (login.isBusy || !login.status().quorum)) {
        await pause(waitMs, undefined, { ref: false })
        waitMs = Math.min(2 * waitMs, HAND_IN_CHECK_MS.max)
      }
      // The response had no tokens. The login stays open, because only this process can send again.
      if (this.settings.lastResort === null && login.hasEachRequest) return login.used()
    } catch (error) {
      this.log?.info("a response left in the spool could not be committed", { error })
    }
    if (this.#openToHandIn.has(name)) await this.#closeAfterHandIn(name)
  }

  async #closeAfterHandIn(name: string): Promise<void> {
    const login = this.#logins.get(name)
    this.#openToHandIn.delete(name)
    this.#logins.delete(name)
    await login?.close()
  }

  /**
   * @param account null if the login is open only to hand in a response, and no caller has named
   *   it.
   */
  #open(name: string, account: string | null = null): FleetLogin {
    invariant(!this.#logins.has(name), "the account is already open")
    const shown = account ?? `#${name.slice(0, NAME_SHOWN)}`
    const log = this.logFor(shown)
    const onlyCopy = onlyCopyGuard(`the account ${quote(shown)}`, log)
    const login = new FleetLogin({ ...this.#parts, name, log, onlyCopy })
    this.#logins.set(name, login)
    return login
  }

  async close(): Promise<void> {
    await Promise.all([...this.#openToHandIn].map((name) => this.#closeAfterHandIn(name)))
    this.#stopWatching()
    this.#slots.close()
    await this.#parts.store.close()
  }
}

/** @throws QuorateError `INVALID_OPTIONS`, `KEY_UNUSABLE`, `STORE_UNUSABLE`. */
export async function openFleet(settings: FleetSettings, log: Log | null): Promise<Fleet> {
  const unfit = settings.keys.find((key) => !isFleetKey(key))
  // The message doesn't repeat the option, because it may be the key itself.
  if (unfit !== undefined) throw wrongOptions(`key: ${FLEET_KEY}`)
  const keys = settings.keys.filter(isFleetKey)
  const read = await Promise.all(keys.map(readFleetKey))
  return new Fleet(settings, fleetStoreOf(settings.store), read, log)
}

/**
 * Returns an account's name in the store. Readers of the store can't see the account's name, but
 * they can test a guess. These names must never change, or records would not be found.
 */
function nameInStore(account: string): string {
  return createHash("sha256").update(`quorate account\0${account}`).digest("base64url")
}

/** @throws QuorateError `INVALID_OPTIONS` */
export function fleetStoreOf(store: FleetSettings["store"]): FleetStore {
  const { address, type } = store
  for (const name of ["replicas", "acceptDataLoss"] as const)
    if (store[name] !== undefined && type !== "redis")
      throw wrongOptions(`cluster.${name}: only for redis`)
  if (store.listen !== undefined && type !== "postgres")
    throw wrongOptions("cluster.listen: only for postgres")
  switch (type) {
    case "redis":
      return redisFleetStore(address as string | RedisClient, store)
    case "postgres":
      return postgresFleetStore(address as string | PostgresPool, store)
    case "etcd":
      return etcdFleetStore(address as string, store)
    default:
      return type satisfies never
  }
}

/** The processes of a fleet follow the store's settings, so they save none of their own. */
function declaredProviders({ provider }: FleetSettings): DeviceProviders {
  const chosen = provider === null || provider.isPolicyOpen === true ? null : provider.settings
  return new DeviceProviders({ chosen: () => chosen, saved: [], save: () => {} })
}
