/** The storage of a storage witness: one object, such as a git ref or a key in a bucket. */

/** The largest object that is read or written, in bytes. */
export const OBJECT_BYTES_MAX: number = 4 * 1_024 * 1_024

export interface ObjectVersion {
  /** Identifies the write. Only compare it for equality. */
  readonly revision: string
  readonly bytes: Uint8Array
}

/** Each call ends within a bounded time. If it fails, it rejects with a {@link StorageError}. */
export interface WitnessStorage {
  /** Resolves with null only if the storage has responded that there is no such object. */
  read(): Promise<ObjectVersion | null>
  /**
   * Compare-and-swap: writes only if the revision is still `from`, which is null for no object. If
   * the call rejects, the write may have happened, or may happen later.
   *
   * @returns the new revision, or null if the object has another revision than `from`.
   */
  swap(from: string | null, bytes: Uint8Array): Promise<string | null>
}

/** Why a device cannot use the storage witness. */
export type StorageProblem =
  | "not_configured"
  | "pending"
  | "update_needed"
  | "unreachable"
  | "no_git"
  | "unknown_host"
  | "no_credentials"
  | "denied"
  | "not_found"
  | "no_swap"
  | "missing"
  | "rolled_back"
  | "unreadable"
  | "outdated"
  | "device_behind"

export class StorageError extends Error {
  override readonly name: string = "StorageError"
  readonly problem: StorageProblem

  /** @param detail what the storage reported. It must not contain a credential. */
  constructor(problem: StorageProblem, detail: string = problem) {
    super(detail)
    this.problem = problem
  }
}

const TEXTS: Readonly<Record<StorageProblem, readonly [cause: string, fix: string]>> = {
  not_configured: [
    "this device doesn't have its URL",
    "give this device the same URL as the other",
  ],
  pending: [
    "it is still being loaded or set up",
    "wait a moment. If this persists, start the other device, because an admission needs a quorum",
  ],
  update_needed: ["a device runs a version before 0.7.0", "update quorate on every device"],
  unreachable: ["the storage doesn't respond", "check the network and the URL"],
  no_git: ["git isn't installed", "install git, and put it in the PATH of this program"],
  unknown_host: [
    "SSH doesn't know the host's key, or the key has changed",
    "connect once with `ssh` as this user, and verify the key",
  ],
  no_credentials: [
    "there are no credentials for the bucket",
    "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY for the program that has the profile open",
  ],
  denied: [
    "the storage denies access",
    "provide credentials with write access that work without a prompt. An SSH key with a passphrase needs an agent (SSH_AUTH_SOCK), which a service may lack",
  ],
  not_found: ["the repository or bucket doesn't exist", "create it, or correct the URL"],
  no_swap: [
    "the storage doesn't reject a stale write, so two devices could use the same refresh token",
    "use a git repository, or a bucket that supports conditional writes",
  ],
  missing: [
    "its object isn't at this URL",
    "use the same URL on each device. If the object was deleted, connect the devices once",
  ],
  rolled_back: ["the storage was restored to an earlier state", "connect the devices once"],
  unreadable: [
    "its object is damaged, or wasn't written for this device by a member that it knows",
    "connect the devices once, and check that this device is still a member",
  ],
  outdated: ["a newer version of quorate wrote its object", "update quorate on this device"],
  device_behind: [
    "this profile was restored from a backup, or has missed a recovery",
    "connect the devices once",
  ],
}

/** @param problem may come from a newer release, through the status. */
export function describeStorageProblem(problem: string): readonly [cause: string, fix: string] {
  return Object.hasOwn(TEXTS, problem)
    ? TEXTS[problem as StorageProblem]
    : [problem, TEXTS.outdated[1]]
}
