/** What the setup of a storage witness takes from the process that asks for it. */

import { usageError } from "../../core/base/errors.ts"
import type { CommandArgument } from "../../core/ports/commands.ts"
import type { BucketKeys } from "../../core/ports/witness-storage.ts"
import { isSshCommand, SSH_COMMAND_RULE } from "../wire/options/witness-url.ts"

/** Returns the argument of the command `witness-storage`. The member has another environment. */
export function witnessRequest(
  pasted: string,
  given?: BucketKeys,
  sshCommand?: string,
): CommandArgument<"witness-storage"> {
  // An IPC client hasn't checked its options.
  if (sshCommand !== undefined && !isSshCommand(sshCommand))
    throw usageError("INVALID_OPTIONS", `cluster.witnessSshCommand: ${SSH_COMMAND_RULE}`)
  if (given !== undefined && !fitsIntoHeaders(given))
    throw usageError(
      "INVALID_OPTIONS",
      "cluster.witnessKeys: must be printable ASCII without spaces",
    )
  const url = pasted.trim()
  const keys = isBucket(url) ? (given ?? environmentKeys()) : null
  return { url: withEnvironment(url), ...(keys && { keys }), ...(sshCommand && { sshCommand }) }
}

export function isBucket(url: string): boolean {
  return url.startsWith("s3://")
}

/**
 * A provider's console may show an endpoint that ends in the bucket's name, which a request would
 * then have twice. Returns the URL without that name, or null if the endpoint has none.
 */
export function withoutBucketInEndpoint(given: string): string | null {
  const url = isBucket(given) ? URL.parse(given) : null
  const endpoint = URL.parse(url?.searchParams.get("endpoint") ?? "")
  const folders = endpoint?.pathname.split("/").filter(Boolean) ?? []
  if (url === null || endpoint === null || folders.pop() !== url.hostname) return null
  url.searchParams.set("endpoint", [endpoint.origin, ...folders].join("/"))
  url.search = url.search.replaceAll(/%3A|%2F/g, decodeURIComponent)
  return url.href
}

export function environmentKeys(): BucketKeys | null {
  const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey } = process.env
  const { AWS_SESSION_TOKEN: sessionToken } = process.env
  if (!accessKeyId || !secretAccessKey) return null
  const keys = { accessKeyId, secretAccessKey, ...(sessionToken ? { sessionToken } : {}) }
  return fitsIntoHeaders(keys) ? keys : null
}

/** An error about an invalid header would quote its value. */
function fitsIntoHeaders({ accessKeyId, sessionToken = "" }: BucketKeys): boolean {
  return /^[!-~]+$/.test(accessKeyId + sessionToken)
}

/**
 * Adds the endpoint and the region from the environment. They are saved with the URL, so that all
 * processes of the profile use the same bucket.
 */
export function withEnvironment(given: string): string {
  const url = isBucket(given) ? URL.parse(given) : null
  const { AWS_DEFAULT_REGION, AWS_ENDPOINT_URL, AWS_ENDPOINT_URL_S3, AWS_REGION } = process.env
  const defaults = {
    endpoint: AWS_ENDPOINT_URL_S3 || AWS_ENDPOINT_URL,
    region: AWS_REGION || AWS_DEFAULT_REGION,
  }
  for (const [name, value] of Object.entries(defaults))
    if (value && url?.searchParams.has(name) === false) url.searchParams.set(name, value)
  return url?.href ?? given
}
