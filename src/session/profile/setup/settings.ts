/**
 * Reads and writes a profile's settings (provider, name, listen addresses), which are stored
 * encrypted, and compares them with an application's options. IPC clients load this file too, so it
 * imports little.
 */

import { isDeepStrictEqual } from "node:util"

import { QuorateError, usageError, storeError } from "../../../core/base/errors.ts"
import { keyLocationText } from "../../../core/base/key-location.ts"
import type { Endpoints } from "../../../core/oauth/servers/known-server.ts"
import type { ProviderSettings, ClientIdentity } from "../../../core/oauth/types.ts"
import {
  CLIENTS_MAX,
  findProvider,
  inKnownSpelling,
  isSameClient,
  type KnownProvider,
} from "../../../core/oauth/provider.ts"
import { atRest } from "../../../io/crypto/at-rest.ts"
import { createKey, keyLocation, readKey } from "../../../io/machine/keys/profile-key.ts"
import type { ProfileDirectory } from "../../../io/machine/profile.ts"
import type { AtRestCipher } from "../../../core/ports/crypto.ts"
import type { KeyOptions } from "../../../core/ports/key-holder.ts"
import type { Storage } from "../../../core/ports/storage.ts"
import { sqliteView } from "../../../io/storage/sqlite.ts"
import { differingSetting, SETTING_DEFAULTS } from "../../../io/wire/options/settings.ts"
import { supersededBy } from "./app-versions.ts"

/**
 * The settings from `quorate init` or the first `openSession`. They are stored encrypted because
 * they may contain a client secret.
 */
export interface ProfileRecord {
  readonly version: 1
  /** 32 hexadecimal digits. Only used if the cluster was founded here. */
  readonly clusterId: string
  readonly name: string
  readonly listen: readonly string[]
  /**
   * True if the user or an application named these addresses. Absent if not, and in early records.
   */
  readonly isListenChosen?: boolean | undefined
  /** Null if the profile joined a cluster and knows the provider only from its log. */
  readonly provider: ProfileProvider | null
  /**
   * The providers with which applications have opened the profile, one for each client, and the
   * newest last.
   */
  readonly applications?: readonly KnownProvider[] | undefined
  /** Earlier `applications` whose client secret, headers or encoding an update has changed. */
  readonly superseded?: readonly KnownProvider[] | undefined
  /** For each client, the settings of the first application that had a client secret. */
  readonly confidential?: readonly ProviderSettings[] | undefined
}

/** The provider that a profile was set up with, but with the newest client secret. */
export interface ProfileProvider extends KnownProvider {
  /** The settings that the cluster was last given on this device. */
  readonly changed?: ProviderSettings | undefined
  /**
   * The scope that another version of the application gave the cluster at its first login. Absent
   * once `setProvider` has changed it on this device.
   */
  readonly firstLoginScope?: string | null | undefined
  /** Client secrets that were replaced, and that an application without the update still has. */
  readonly formerSecrets?: readonly string[] | undefined
}

const FORMER_SECRETS_MAX = 4
const CONTEXT = "profile"

/**
 * Returns the cipher for the profile's store.
 *
 * @throws QuorateError kind `store`; `NOT_INITIALIZED` if there is no key yet.
 */
export async function openKey(
  directory: ProfileDirectory,
  options: KeyOptions = {},
): Promise<AtRestCipher> {
  refuseOtherLocation(directory, options)
  const key = await readKey(directory, options)
  if (key === null) throw keyMissing(directory)
  return atRest(key)
}

/** Like {@link openKey}, but makes a key for a new profile. The caller holds the profile's lock. */
export async function openOrCreateKey(
  directory: ProfileDirectory,
  options: KeyOptions,
): Promise<AtRestCipher> {
  refuseOtherLocation(directory, options)
  const key = await readKey(directory, options)
  if (key !== null) return atRest(key)
  // The profile had a key, and a new one couldn't decrypt its store.
  if (hasRecord(directory)) throw keyMissing(directory)
  return atRest(await createKey(directory, options))
}

/**
 * Applications that now keep keys themselves ({@link KeyHolder}) can still open the profiles that
 * they made before.
 *
 * @throws QuorateError `ALREADY_INITIALIZED` if the options name a location, but the profile's key
 *   is kept elsewhere.
 */
function refuseOtherLocation(directory: ProfileDirectory, { key: wanted }: KeyOptions): void {
  const location = keyLocation(directory)
  if (typeof wanted !== "string" || location === null || location === wanted) return
  const message = `the key of ${directory.path} is kept ${keyLocationText(location)}, not ${keyLocationText(wanted)}`
  throw usageError(
    "ALREADY_INITIALIZED",
    message,
    "use the same key location as the first time, or choose another `profile`",
  )
}

function keyMissing(directory: ProfileDirectory): QuorateError {
  if (!hasRecord(directory)) return notInitialized(directory.path)
  const message = `${directory.path} has lost its key: ${directory.keyFile} and ${directory.keychainFile} are both missing`
  return storeError(
    "KEY_UNUSABLE",
    message,
    "restore the key. Without it the login is lost, and you need a new `profile` and a new login",
  )
}

/** True if any process has set up the profile. */
export function hasRecord({ stateDb }: ProfileDirectory): boolean {
  return sqliteView(stateDb).readBlob("profile") !== null
}

/** @throws QuorateError `NOT_INITIALIZED`. */
export function notInitialized(path: string): QuorateError {
  return new QuorateError("NOT_INITIALIZED", "login", `there is no login here yet (${path})`, {
    hint: "call `openSession({ profile, provider })` first",
    problem: "no_profile",
  })
}

/** Returns null if the profile was never set up. @throws QuorateError `KEY_UNUSABLE`. */
export function readRecord(
  storage: Pick<Storage, "readBlob">,
  sealed: AtRestCipher,
): ProfileRecord | null {
  const bytes = storage.readBlob("profile")
  if (bytes === null) return null
  return JSON.parse(Buffer.from(sealed.open(bytes, CONTEXT)).toString("utf8")) as ProfileRecord
}

/** Returns the content of the blob `profile`. */
export function sealRecord(record: ProfileRecord, sealed: AtRestCipher): Uint8Array {
  return sealed.seal(Buffer.from(JSON.stringify(record), "utf8"), CONTEXT)
}

/**
 * Saves new settings after the cluster was given them. A profile that joined the
 * cluster had none.
 *
 * @param clientSecret null if the secret stays.
 */
export function saveProviderChange(
  storage: Storage,
  sealed: AtRestCipher,
  changed: ProviderSettings,
  clientSecret: string | null,
  namesPolicy = false,
): void {
  const record = readRecord(storage, sealed)
  if (record === null) return
  const known = record.provider
  // If the first login is for another client, older releases must not use the earlier endpoints.
  const updated =
    known === null || !isSameClient(known.settings, changed)
      ? { settings: changed, clientSecret, isPolicyOpen: true }
      : withChanged(withSecret(known, clientSecret), changed, record)
  const provider = namesPolicy ? { ...updated, isPolicyOpen: false } : updated
  if (isDeepStrictEqual(provider, known)) return
  storage.writeBlob("profile", sealRecord({ ...record, provider }, sealed))
}

/**
 * Returns the settings with the replay policy that the user has named on this device, if any. One
 * that was only named at the setup gives way to what an application names or leaves open now.
 */
export function chosenSettings({
  applications = [],
  provider,
}: ProfileRecord): ProviderSettings | null {
  if (provider === null) return null
  const { changed, isPolicyOpen, settings } = provider
  const isOpen = isPolicyOpen ?? findProvider(applications, settings) !== undefined
  return isOpen ? null : (changed ?? settings)
}

function withChanged(
  { firstLoginScope, ...known }: ProfileProvider,
  changed: ProviderSettings,
  { applications = [] }: ProfileRecord,
): ProfileProvider {
  const isFirst = known.changed === undefined
  const scope = isFirst ? findProvider(applications, changed)?.settings.scope : firstLoginScope
  const isOfOtherVersion = scope === changed.scope && scope !== known.settings.scope
  return { ...known, changed, ...(isOfOtherVersion && { firstLoginScope: scope }) }
}

function withSecret(known: ProfileProvider, clientSecret: string | null): ProfileProvider {
  if (clientSecret === null || clientSecret === known.clientSecret) return known
  // An old version may offer its secret after a fault of the server. The newer one stays usable.
  if (known.formerSecrets?.includes(clientSecret) === true) return { ...known, clientSecret }
  const earlier = [...(known.formerSecrets ?? []), known.clientSecret].filter((one) => one !== null)
  return { ...known, clientSecret, formerSecrets: earlier.slice(-FORMER_SECRETS_MAX) }
}

/** Saves `ProfileRecord.applications`. */
export function saveApplications(
  storage: Storage,
  sealed: AtRestCipher,
  applications: readonly KnownProvider[],
): void {
  const record = readRecord(storage, sealed)
  if (record !== null)
    storage.writeBlob("profile", sealRecord(withApplications(record, applications), sealed))
}

export function withApplications(
  record: ProfileRecord,
  applications: readonly KnownProvider[],
): ProfileRecord {
  const added = applications
    .filter((one) => one.clientSecret !== null && !confidentialSettings(record, one.settings))
    .map(({ settings }) => settings)
  const confidential = [...(record.confidential ?? []), ...added].slice(-CLIENTS_MAX)
  const superseded = supersededBy(record, applications)
  return {
    ...record,
    applications,
    ...(superseded.length > 0 && { superseded }),
    ...(added.length > 0 && { confidential }),
  }
}

function confidentialSettings(
  { confidential }: ProfileRecord,
  client: ClientIdentity,
): ProviderSettings | undefined {
  return confidential?.find((one) => isSameClient(one, client))
}

/** If the application has no client secret, returns the settings of a version that had one. */
export function beforeSecretWasDropped(
  record: ProfileRecord,
  { clientSecret, settings }: KnownProvider,
): ProviderSettings | undefined {
  return clientSecret === null ? confidentialSettings(record, settings) : undefined
}

/** Returns the endpoints that the profile was set up with, if they belong to this client. */
export function endpointsOf(
  { provider }: ProfileRecord,
  client: ClientIdentity,
): Endpoints | undefined {
  return provider !== null && isSameClient(provider.settings, client)
    ? provider.endpoints
    : undefined
}

/** True if the two differ in the client secret and in nothing else. */
export function differsOnlyInSecret(
  known: ProfileRecord["provider"],
  wanted: ProfileRecord["provider"],
): boolean {
  if (known === null || wanted === null) return false
  const { clientSecret } = wanted
  if (clientSecret === null || known.clientSecret === null) return false
  return (
    known.clientSecret !== clientSecret &&
    firstDifferingProviderField({ ...known, clientSecret }, wanted) === null
  )
}

/**
 * Returns the first field in which two providers differ. Null if they agree, or if one of them is
 * missing.
 */
export function firstDifferingProviderField(
  known: ProfileRecord["provider"],
  wanted: ProfileRecord["provider"],
): string | null {
  if (wanted === null || known === null) return null
  const { replayPolicy } = { ...SETTING_DEFAULTS, ...known.settings }
  const { settings } = inKnownSpelling(wanted, [known])
  const setting = differingSetting(
    known.settings,
    wanted.isPolicyOpen === true ? { ...settings, replayPolicy } : settings,
  )
  // The secret of another client differs anyway. For the same client it comes before
  // `clientAuthentication`, which also differs if only one side has a secret.
  if (setting !== null && !isSameClient(known.settings, settings)) return setting
  return wanted.clientSecret === known.clientSecret ? setting : "clientSecret"
}
