/**
 * Connects a profile's member to the storage of its storage witness, and sets that storage up. Only
 * a profile that uses one loads this file.
 */

import { sanitizeLine, QuorateError, usageError } from "../../core/base/errors.ts"
import type { AtRestCipher } from "../../core/ports/crypto.ts"
import { StorageError, type WitnessStorage } from "../../core/ports/witness-storage.ts"
import { publicKeyFromMemberId } from "../../core/refresh/state/member-id.ts"
import { describeStorageProblem } from "../../core/refresh/status/storage-texts.ts"
import { isWitnessUrl, WITNESS_URL_RULE } from "../../io/wire/options/witness-url.ts"
import { verifyCompareAndSwap } from "../../io/witness-storage/check-swap.ts"
import { gitStorage } from "../../io/witness-storage/git.ts"
import { s3Storage } from "../../io/witness-storage/s3.ts"
import type { Member } from "../../member/member.ts"
import { WitnessRunnerView } from "../../member/storage-witness/device-view.ts"
import { writeNote } from "../../member/storage-witness/note.ts"
import { withStorageWitness } from "../../member/storage-witness/storage-witness.ts"
import type { MemberOptions } from "../../member/types.ts"

type Device = Pick<MemberOptions, "crypto" | "founders" | "self" | "storage">

const BLOB = "witness-url"
/** The longest time for one read or write, in ms. */
const CALL_MS = 20_000

/**
 * Returns the options of a member that runs the storage witness.
 *
 * @param given the URL in the application's options. If null, the profile has one.
 */
export function useWitnessStorage<T extends MemberOptions>(
  options: T,
  atRest: AtRestCipher,
  given: string | null,
): T {
  const saved = savedUrl(options, atRest)
  const url = given === null ? saved : withEnvironment(given)
  if (url === null) return options
  const closing = new AbortController()
  const { object, probe } = objectsAt(url, options, closing.signal)
  let isChecked = url === saved
  if (!isChecked) writeNote(options.storage, { isNewUrl: true, mayAdd: true })
  // Every write follows a read, so the storage is never used before it has passed the check.
  const read: WitnessStorage["read"] = async () => {
    if (!isChecked) {
      await verifyCompareAndSwap(probe)
      saveUrl(url, options, atRest)
      isChecked = true
    }
    return object.read()
  }
  return withStorageWitness(options, { ...object, read }, () => closing.abort())
}

/**
 * Checks the storage and saves its URL. The member uses it once it has been built again.
 *
 * @throws QuorateError as the command `witness-storage` describes.
 */
export async function setUpWitnessStorage(
  member: Member,
  atRest: AtRestCipher,
  given: string,
): Promise<void> {
  const { context } = member
  const url = withEnvironment(given)
  const device = new WitnessRunnerView(member)
  device.throwUnlessReady()
  const { object, probe } = objectsAt(url, context)
  try {
    await verifyCompareAndSwap(probe)
    const isElsewhere = device.hasVotingWitness && url !== savedUrl(context, atRest)
    if (isElsewhere && (await object.read()) === null) throw elsewhere()
  } catch (error) {
    throw error instanceof StorageError ? publicError(error) : error
  }
  const isNewUrl = url !== savedUrl(context, atRest)
  writeNote(context.storage, { mayAdd: true, ...(isNewUrl && { isNewUrl }) })
  saveUrl(url, context, atRest)
}

/**
 * Adds the endpoint and the region from the environment. They are saved with the URL, so that all
 * processes of the profile use the same bucket.
 */
function withEnvironment(given: string): string {
  const url = given.startsWith("s3://") && URL.canParse(given) ? new URL(given) : null
  const { AWS_DEFAULT_REGION, AWS_ENDPOINT_URL, AWS_ENDPOINT_URL_S3, AWS_REGION } = process.env
  const defaults = {
    endpoint: AWS_ENDPOINT_URL_S3 || AWS_ENDPOINT_URL,
    region: AWS_REGION || AWS_DEFAULT_REGION,
  }
  for (const [name, value] of Object.entries(defaults))
    if (value && url?.searchParams.has(name) === false) url.searchParams.set(name, value)
  const complete = url?.href ?? given
  if (isWitnessUrl(complete)) return complete
  const hint = url === null ? undefined : "an endpoint needs https, unless it is on this machine"
  throw usageError("INVALID_OPTIONS", `the URL of a storage witness ${WITNESS_URL_RULE}`, hint)
}

/** The names are hashes, so several logins can share a storage, which learns no ID from them. */
function objectsAt(
  url: string,
  { crypto, founders: { clusterId }, self }: Device,
  closing?: AbortSignal,
): Readonly<Record<"object" | "probe", WitnessStorage>> {
  const open = url.startsWith("s3://") ? s3Storage : gitStorage
  const nameOf = (what: string): string =>
    Buffer.from(crypto.digest(`storage witness ${what}`), "base64url").toString("hex")
  const deadline = (): AbortSignal => {
    const call = new AbortController()
    setTimeout(() => call.abort(), CALL_MS).unref()
    return AbortSignal.any(closing === undefined ? [call.signal] : [call.signal, closing])
  }
  return {
    object: open(url, nameOf(clusterId), deadline),
    probe: open(url, `check-${nameOf(`${clusterId} ${publicKeyFromMemberId(self)}`)}`, deadline),
  }
}

function savedUrl({ storage }: Device, atRest: AtRestCipher): string | null {
  const sealed = storage.readBlob(BLOB)
  return sealed === null ? null : Buffer.from(atRest.open(sealed, BLOB)).toString()
}

function saveUrl(url: string, { storage }: Device, atRest: AtRestCipher): void {
  storage.writeBlob(BLOB, atRest.seal(Buffer.from(url), BLOB))
}

function elsewhere(): QuorateError {
  const message = "this login already has a storage witness, but not at this URL"
  return usageError(
    "ALREADY_INITIALIZED",
    message,
    "use the same URL as on the other device, or remove the member `storage` first",
  )
}

function publicError({ message, problem }: StorageError): QuorateError {
  const [cause, hint] = describeStorageProblem(problem)
  const detail = message === problem ? "" : ` (${sanitizeLine(message)})`
  const text = `the storage can't be a witness: ${cause}${detail}`
  return problem === "unreachable"
    ? new QuorateError("STORE_UNREACHABLE", "retryable", text, { hint })
    : usageError("INVALID_OPTIONS", text, hint)
}
