/** The storage of a storage witness: one object, such as a git ref or a key in a bucket. */

import type { StorageProblem, StorageProtocol, StorageWarning } from "../status/storage-texts.ts"

export type { StorageProblem, StorageProtocol, StorageWarning }

/** The largest object that is read or written, in bytes. */
export const OBJECT_BYTES_MAX: number = 4 * 1_024 * 1_024

export interface ObjectVersion {
  /** Identifies the write. Only compare it for equality. */
  readonly revision: string
  readonly bytes: Uint8Array
}

/** The credentials for an S3 bucket. */
export interface BucketKeys {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  readonly sessionToken?: string | undefined
}

/** Each call ends within a bounded time. If it fails, it rejects with a {@link StorageError}. */
export interface WitnessStorage {
  /** Why the storage may cost the login although it works. It may be known only after a read. */
  readonly warning?: StorageWarning | undefined
  /** True if each call opens an SSH connection, of which a host may allow only a few. */
  readonly opensSshConnections?: () => boolean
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

export class StorageError extends Error {
  override readonly name: string = "StorageError"
  readonly problem: StorageProblem
  readonly detail: string | undefined
  /** The pause that the storage has asked for with `Retry-After`, in ms. */
  readonly retryAfterMs: number
  readonly mayAwaitApproval: boolean = false

  /** @param detail what the storage reported. It must not contain a credential. */
  constructor(problem: StorageProblem, detail?: string, retryAfterMs: number = 0) {
    super(detail ?? problem)
    this.detail = detail
    this.problem = problem
    this.retryAfterMs = retryAfterMs
  }

  get isDenial(): boolean {
    return isDenial(this.problem)
  }
}

/** Hosts answer "not found" to credentials that have no access, so that is a denial too. */
export function isDenial(state: StorageProblem | "ok" | null): boolean {
  return state === "denied" || state === "not_found" || state === "depends_on_login"
}

/** SSH has printed nothing in time. An agent may be waiting for the user's approval. */
export class SshSilence extends StorageError {
  override readonly mayAwaitApproval: boolean = true

  constructor(detail: string) {
    super("unreachable", detail)
  }
}

/** The host has refused an SSH connection. It may limit them, and count the refused ones too. */
export class SshRefusal extends StorageError {
  constructor(detail: string) {
    super("unreachable", detail)
  }
}
