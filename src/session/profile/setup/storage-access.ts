/** How a profile reaches the storage of its storage witness: what it saves, and what it opens. */

import { isDeepStrictEqual } from "node:util"

import { QuorateError } from "../../../core/base/errors.ts"
import type { CommandArgument } from "../../../core/ports/commands.ts"
import type { AtRestCipher } from "../../../core/ports/crypto.ts"
import type { Log } from "../../../core/ports/log.ts"
import type { BlobName, BlobReader } from "../../../core/ports/storage.ts"
import type {
  BucketKeys,
  StorageError,
  WitnessStorage,
} from "../../../core/ports/witness-storage.ts"
import { describeStorageProblem, STORAGE_EN } from "../../../core/status/storage-texts.ts"
import { nodeCrypto } from "../../../io/crypto/node-crypto.ts"
import { isWitnessUrl, WITNESS_URL_RULE } from "../../../io/wire/options/witness-url.ts"
import {
  environmentKeys,
  isBucket,
  withEnvironment,
} from "../../../io/witness-storage/bucket-environment.ts"
import { gitStorage } from "../../../io/witness-storage/git.ts"
import { withCallLog } from "../../../io/witness-storage/logged.ts"
import { withRateLimitRetries } from "../../../io/witness-storage/rate-limit.ts"
import { s3Storage } from "../../../io/witness-storage/s3.ts"

export const URL_BLOB = "witness-url"
export const KEYS_BLOB = "witness-keys"
export const SSH_BLOB = "witness-ssh"
/** The longest time for one read or write, in ms. */
export const CALL_MS = 20_000

/** A storage, as a user or an application names it. */
export type NamedStorage = Omit<CommandArgument<"witness-storage">, "vote">

export interface SavedKeys {
  readonly url: string
  readonly keys?: BucketKeys | undefined
}

/** How this device authenticates to a storage. */
export interface Access {
  readonly keys: () => readonly BucketKeys[]
  readonly sshCommand: string | undefined
  /** See `GitStorageOptions`. */
  readonly connectSeconds?: number
}

interface Saved {
  readonly storage: BlobReader
}

/** The names are hashes, so several logins can share a storage, which learns no ID from them. */
export function objectName(what: string): string {
  return Buffer.from(nodeCrypto.digest(`storage witness ${what}`), "base64url").toString("hex")
}

/** @param inviter its public key. */
export function mailboxName(inviter: string): string {
  return `invite-${objectName(inviter)}`
}

/** Returns a function that opens one object. Its `variables` are added to git's environment. */
export function objectsOf(
  url: string,
  { keys, ...git }: Access,
  log: Log | null | undefined,
  closing: AbortSignal,
): (name: string, variables?: NodeJS.ProcessEnv) => WitnessStorage {
  const deadline = (): AbortSignal => {
    const call = new AbortController()
    setTimeout(() => call.abort(), CALL_MS).unref()
    return AbortSignal.any([call.signal, closing])
  }
  return (name, variables) => {
    const object = isBucket(url)
      ? s3Storage(url, name, deadline, keys)
      : gitStorage(url, name, deadline, { ...git, closing, variables })
    return { ...object, ...withRateLimitRetries(withCallLog(object, log), closing) }
  }
}

/** What a device that has joined through this storage saves together with its admission. */
export function storageBlobs(
  { keys, sshCommand, url }: NamedStorage,
  atRest: AtRestCipher,
): readonly (readonly [BlobName, Uint8Array])[] {
  const texts = [
    [URL_BLOB, url],
    [KEYS_BLOB, keys && JSON.stringify({ url, keys })],
    [SSH_BLOB, sshCommand],
  ] as const
  return texts.flatMap(([name, text]) =>
    text === undefined ? [] : [[name, atRest.seal(Buffer.from(text), name)]],
  )
}

export function completeUrl(given: string): string {
  const url = withEnvironment(given)
  if (isWitnessUrl(url)) return url
  const hint = isBucket(url) ? "an endpoint needs https, unless it is on this machine" : undefined
  const message = `the URL of a storage witness ${WITNESS_URL_RULE}`
  throw new QuorateError("INVALID_OPTIONS", "usage", message, { hint, problem: "storage_url" })
}

/**
 * The saved keys come first, because those in the environment are often for another account. They
 * count only for the URL that they were saved with.
 *
 * @param given the keys for a new URL, which may have replaced the saved ones at this URL too.
 */
export function knownKeys(
  url: string,
  device: Saved,
  atRest: AtRestCipher,
  given?: BucketKeys,
): () => readonly BucketKeys[] {
  const own = savedKeys(url, device, atRest)
  return () => {
    const others = [environmentKeys(), given].filter((one) => !isDeepStrictEqual(one, own))
    return [own, ...others].filter((one) => one != null)
  }
}

export function savedKeys(
  url: string,
  { storage }: Saved,
  atRest: AtRestCipher,
): BucketKeys | undefined {
  const sealed = storage.readBlob(KEYS_BLOB) ?? new Uint8Array()
  const text = sealed.length === 0 ? "null" : Buffer.from(atRest.open(sealed, KEYS_BLOB)).toString()
  const saved = JSON.parse(text) as SavedKeys | null
  return saved?.url === url ? saved.keys : undefined
}

export function savedText(name: BlobName, { storage }: Saved, atRest: AtRestCipher): string | null {
  const sealed = storage.readBlob(name)
  return sealed === null ? null : Buffer.from(atRest.open(sealed, name)).toString()
}

export function storageFailure({ detail, problem }: StorageError): QuorateError {
  const [cause, hint] = describeStorageProblem(problem, STORAGE_EN, detail)
  const words = detail === undefined ? "" : ` (${detail})`
  const text = `the storage can't be a witness: ${cause}${words}`
  return problem === "unreachable" || problem === "unavailable"
    ? new QuorateError("STORE_UNREACHABLE", "retryable", text, { hint, problem })
    : new QuorateError("INVALID_OPTIONS", "usage", text, { hint, problem })
}
