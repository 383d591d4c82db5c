/**
 * What any process of a profile may ask of its primary process, to give the profile another
 * cluster. Unlike a command, it acts on the profile's files, and replaces the member.
 */

import type { BlobName } from "./storage.ts"

export interface NamedBlob {
  readonly name: BlobName
  readonly bytes: Uint8Array
}

/** Repeating a change that has been made does nothing. */
export interface ProfileChange {
  /**
   * `prepare` saves the identity for a join, and changes nothing else. `join` saves an admission.
   * `found` gives a device that has left a cluster of its own.
   */
  readonly step: "prepare" | "join" | "found"
  /** True if the user has agreed to lose the login of an only device. */
  readonly discardsLogin: boolean
  /** Names that login, so that one which is made during the join is kept. See `login-name.ts`. */
  readonly login?: string | undefined
  /** True if the storage has shut the device out. It then counts as an only device. */
  readonly isCutOff?: boolean | undefined
  /** The store's whole content afterwards. Empty for `prepare`. */
  readonly blobs: readonly NamedBlob[]
}

export type ChangeProfile = (change: ProfileChange) => Promise<void>
