/**
 * Tells which of two versions of an application has the newer credentials. The order in which they
 * first opened the profile decides.
 */

import {
  CLIENTS_MAX,
  findProvider,
  hasSameCredentials,
  isSameClient,
  type KnownProvider,
} from "../../../core/oauth/provider.ts"

/** The fields of `ProfileRecord` that tell about versions. */
interface Versions {
  readonly provider:
    | (KnownProvider & { readonly formerSecrets?: readonly string[] | undefined })
    | null
  readonly applications?: readonly KnownProvider[] | undefined
  readonly superseded?: readonly KnownProvider[] | undefined
}

/** Returns `ProfileRecord.superseded` for these applications. A rollback supersedes nothing. */
export function supersededBy(
  record: Versions,
  next: readonly KnownProvider[],
): readonly KnownProvider[] {
  const replaced = (record.applications ?? []).filter((old) => {
    const now = findProvider(next, old.settings) ?? old
    return !hasSameCredentials(old, now) && !isSuperseded(record, now)
  })
  return [...(record.superseded ?? []), ...replaced].slice(-CLIENTS_MAX)
}

export function isSuperseded({ superseded = [] }: Versions, own: KnownProvider): boolean {
  return superseded.some((one) => hasSameCredentials(one, own))
}

/** Returns the versions with other credentials, or none unless `own` is the newest. */
export function earlierVersions(record: Versions, own: KnownProvider): readonly KnownProvider[] {
  const { applications, provider, superseded = [] } = record
  if (isSuperseded(record, own)) return []
  return [...superseded, ...(applications ?? (provider ? [provider] : []))].filter(
    (one) => isSameClient(one.settings, own.settings) && !hasSameCredentials(one, own),
  )
}

/** `new`: an update has brought it, and this device hasn't given it to the cluster yet. */
export type SecretAge = "new" | "former" | "unknown"

export function secretAge(record: Versions, own: KnownProvider): SecretAge {
  const { clientSecret: given, formerSecrets = [] } = record.provider ?? {}
  if (isSuperseded(record, own) || formerSecrets.includes(own.clientSecret ?? "")) return "former"
  const isChanged = earlierVersions(record, own).some(
    (one) => one.clientSecret !== own.clientSecret,
  )
  return isChanged && given !== own.clientSecret ? "new" : "unknown"
}
