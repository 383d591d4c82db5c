/**
 * Asks the storage witness without a member. If the device and the storage are a majority, no other
 * device commits an entry without writing the object. So an unchanged revision shows that the
 * stored token is the cluster's.
 */

import type { RestingState } from "../../../core/ports/coordinator.ts"
import type { AtRestCipher } from "../../../core/ports/crypto.ts"
import type { Log } from "../../../core/ports/log.ts"
import { StorageError } from "../../../core/ports/witness-storage.ts"
import { ASK_MS, type AskNotes } from "../../../core/refresh/ask-notes.ts"
import type { ProfileDirectory } from "../../../io/machine/profile.ts"
import { readBlobs } from "../../../io/storage/sqlite.ts"
import type { ClusterOptions } from "../../../io/wire/options/session.ts"
import {
  KEYS_BLOB,
  knownKeys,
  objectName,
  objectsOf,
  savedText,
  SSH_BLOB,
  URL_BLOB,
} from "../../profile/setup/storage-access.ts"

/** The read ends before its caller stops waiting, so that a command still notes why, in ms. */
const READ_MS = ASK_MS - 250
/** ssh reports a silent host in time, which thus isn't taken for an agent that awaits approval. */
const CONNECT_S = 3

export interface RevisionCheck {
  readonly directory: ProfileDirectory
  readonly key: AtRestCipher
  readonly cluster: ClusterOptions | undefined
  readonly witness: NonNullable<RestingState["witness"]>
  readonly askNotes: AskNotes
  readonly log: Log | null
  readonly closed: AbortSignal
}

/** Returns false if the object is unchanged, or if the storage gives no answer. Never rejects. */
export async function hasStorageChanged(check: RevisionCheck): Promise<boolean> {
  const { askNotes, closed, cluster, directory, key, log, witness } = check
  const ended = new AbortController()
  const timer = setTimeout(() => ended.abort(), READ_MS)
  try {
    const saved = { storage: readBlobs(directory.stateDb, [URL_BLOB, KEYS_BLOB, SSH_BLOB]) }
    const url = savedText(URL_BLOB, saved, key)
    if (url === null) return true
    const access = {
      keys: knownKeys(url, saved, key, cluster?.witnessKeys),
      sshCommand: cluster?.witnessSshCommand ?? savedText(SSH_BLOB, saved, key) ?? undefined,
      connectSeconds: CONNECT_S,
    }
    const open = objectsOf(url, access, log, AbortSignal.any([ended.signal, closed]))
    const found = await open(objectName(witness.clusterId)).read()
    askNotes.storageResponded()
    return found?.revision !== witness.revision
  } catch (error) {
    // The member's start says what is wrong with the profile.
    if (!(error instanceof StorageError)) return true
    log?.info("cannot use the storage witness", { problem: error.problem, error })
    if (!closed.aborted) askNotes.storageFailed(error)
    return false
  } finally {
    clearTimeout(timer)
    ended.abort()
  }
}
