/**
 * Opens a profile on the disk, or sets it up: its key, its identity and its settings. Decides what
 * the first open creates, and what later ones may change.
 */

import { isDeepStrictEqual } from "node:util"

import { QuorateError } from "../../../core/base/errors.ts"
import { createIdentity, openIdentity } from "../../../io/crypto/identity.ts"
import { nodeCrypto } from "../../../io/crypto/node-crypto.ts"
import { machineLock } from "../../../io/machine/lock.ts"
import type { ProfileDirectory } from "../../../io/machine/profile.ts"
import { hostName } from "../../../io/machine/system-names.ts"
import type { AtRestCipher, Identity } from "../../../core/ports/crypto.ts"
import type { MachineLock } from "../../../core/ports/machine-lock.ts"
import type { Storage } from "../../../core/ports/storage.ts"
import { inKnownSpelling, isSameClient, withProvider } from "../../../core/oauth/provider.ts"
import { sqliteStorage, sqliteView } from "../../../io/storage/sqlite.ts"
import type { SessionSettings } from "../../../io/wire/options/session.ts"
import { providerMismatch } from "./provider.ts"
import {
  notInitialized,
  openOrCreateKey,
  type ProfileRecord,
  readRecord,
  sealRecord,
  withApplications,
} from "./settings.ts"

/** What an early profile has if the user named no address. No other machine can reach it. */
const LOOPBACK_DEFAULT: readonly string[] = ["/ip4/127.0.0.1/tcp/0"]

export interface Profile {
  readonly directory: ProfileDirectory
  readonly atRest: AtRestCipher
  readonly identity: Identity
  readonly record: ProfileRecord
}

/**
 * Any free port on all addresses. The port stays the same while it is free. Nothing listens there
 * until the cluster gets a second device.
 */
export const LISTEN_ON_ALL_ADDRESSES: readonly string[] = ["/ip4/0.0.0.0/tcp/0"]

export interface WantedSettings {
  readonly name: string
  /** Null if the options name none. The profile then keeps its own addresses. */
  readonly listen: readonly string[] | null
  readonly provider: ProfileRecord["provider"]
  /** True if that is the provider of an application, and `conflictingClient` has accepted it. */
  readonly isApplication?: boolean
}

/**
 * Opens the profile from its `state.db`. If the profile is new and `wanted` names a provider, sets
 * it up.
 *
 * @throws QuorateError `NOT_INITIALIZED`, `PROVIDER_MISMATCH` naming the field, `KEY_UNUSABLE`.
 */
export function openProfile(
  directory: ProfileDirectory,
  storage: Storage,
  sealed: AtRestCipher,
  wanted: WantedSettings,
): Profile {
  const kept = readRecord(storage, sealed)
  if (kept === null && wanted.provider === null) throw notInitialized(directory.path)
  const hasListened = storage.readBlob("port") !== null
  const base =
    kept === null
      ? newRecord(wanted)
      : recordWithNewSettings(kept, wanted, directory.path, hasListened)
  const { applications = [], provider } = base
  const record =
    wanted.isApplication === true && wanted.provider !== null
      ? withApplications(
          base,
          withProvider(applications, inKnownSpelling(wanted.provider, [provider, ...applications])),
        )
      : base
  const identity = loadOrCreateIdentity(storage, sealed)
  if (!isDeepStrictEqual(record, kept)) {
    storage.writeBlob("profile", sealRecord(record, sealed))
  }
  return { directory, atRest: sealed, identity, record }
}

/** Reads a profile without opening it. Returns null if it isn't set up. */
export function savedProfile(directory: ProfileDirectory, atRest: AtRestCipher): Profile | null {
  const view = sqliteView(directory.stateDb)
  const record = readRecord(view, atRest)
  const identity = view.readBlob("identity")
  if (record === null || identity === null) return null
  return { directory, atRest, record, identity: openIdentity(identity, atRest) }
}

/**
 * Returns the profile's identity, and creates it on the first call.
 *
 * @throws QuorateError `KEY_UNUSABLE`.
 */
export function loadOrCreateIdentity(
  storage: Storage,
  sealed: AtRestCipher,
  name: "identity" | "next-identity" = "identity",
): Identity {
  const blob = storage.readBlob(name)
  if (blob !== null) return openIdentity(blob, sealed)
  const made = createIdentity(sealed)
  storage.writeBlob(name, made.sealed)
  return made.identity
}

export function newRecord(wanted: WantedSettings): ProfileRecord {
  return {
    version: 1,
    clusterId: Buffer.from(nodeCrypto.randomBytes(16)).toString("hex"),
    name: wanted.name,
    ...listenFields(wanted, LISTEN_ON_ALL_ADDRESSES),
    provider: wanted.provider,
  }
}

/** @param otherwise the addresses to use if the user names none. */
export function listenFields(
  { listen }: Pick<WantedSettings, "listen">,
  otherwise: readonly string[],
): Pick<ProfileRecord, "listen" | "isListenChosen"> {
  return listen === null ? { listen: otherwise } : { listen, isListenChosen: true }
}

function recordWithNewSettings(
  known: ProfileRecord,
  wanted: WantedSettings,
  path: string,
  hasListened: boolean,
): ProfileRecord {
  const provider = withNewEndpoints(known.provider, wanted, path)
  const hasOldDefault =
    known.isListenChosen !== true && isDeepStrictEqual(known.listen, LOOPBACK_DEFAULT)
  // A profile that has listened before keeps its addresses, because another device on this machine
  // may know them.
  const before = hasOldDefault && !hasListened ? LISTEN_ON_ALL_ADDRESSES : known.listen
  return { ...known, provider, ...listenFields(wanted, before) }
}

function withNewEndpoints(
  known: ProfileRecord["provider"],
  { isApplication = false, provider: wanted }: WantedSettings,
  path: string,
): ProfileRecord["provider"] {
  if (known === null || wanted === null) return known
  const { endpoints, settings } = wanted
  if (isSameClient(known.settings, settings)) return endpoints ? { ...known, endpoints } : known
  if (isApplication) return known
  throw providerMismatch(path, known.settings, settings)
}

/**
 * Takes the lock that makes this process the profile's primary process.
 *
 * @throws QuorateError `HOST_BUSY`.
 */
export function hostLock(directory: ProfileDirectory): MachineLock {
  const lock = machineLock(directory.hostLock)
  if (lock.tryAcquire()) return lock
  lock.close()
  const message = `another process is the primary process of ${directory.path}`
  throw new QuorateError("HOST_BUSY", "retryable", message, {
    hint: "stop it, or choose another profile",
    problem: "profile_open",
  })
}

/**
 * Sets a profile up without taking part in its cluster, or opens it with its existing settings. The
 * caller holds the profile's lock.
 */
export async function setUp(
  directory: ProfileDirectory,
  settings: SessionSettings,
): Promise<Profile> {
  const sealed = await openOrCreateKey(directory, settings)
  const storage = sqliteStorage(directory.stateDb)
  try {
    return openProfile(directory, storage, sealed, wantedSettings(settings))
  } finally {
    storage.close()
  }
}

/** Translates the session's options into the profile's settings. */
export function wantedSettings(settings: SessionSettings): WantedSettings {
  return {
    name: settings.name ?? hostName().slice(0, 64),
    listen: settings.cluster.listen,
    provider: settings.provider,
  }
}
