/** A member's copy of the `LoginNotes`, in its profile. */

import { tryOrNull } from "../../../core/base/errors.ts"
import type { LoginRequest } from "../../../core/oauth/login-request.ts"
import type { AtRestCipher } from "../../../core/ports/crypto.ts"
import type { LoginNotesStore } from "../../../core/ports/login-notes.ts"
import type { Storage } from "../../../core/ports/storage.ts"
import type { Epoch } from "../../../core/refresh/types.ts"
import { keepFinding } from "./findings.ts"
import type { FindingStore } from "./types.ts"

const BLOB = "login-request"

interface KeptRequest {
  readonly clusterId: string
  readonly epoch: Epoch
  readonly request: LoginRequest
}

interface RequestCopy {
  readonly storage: Pick<Storage, "readBlob">
  readonly key: AtRestCipher
  readonly clusterId: string
}

export interface LoginNotesOptions extends RequestCopy {
  readonly storage: Pick<Storage, "readBlob" | "writeBlob">
  readonly files: FindingStore
}

export function readSavedLoginRequest(
  { clusterId, key, storage }: RequestCopy,
  epoch: Epoch,
): LoginRequest | undefined {
  const sealed = tryOrNull(() => storage.readBlob(BLOB))
  const plain = sealed && tryOrNull(() => key.open(sealed, BLOB))
  const kept = plain && (JSON.parse(Buffer.from(plain).toString("utf8")) as KeptRequest)
  return kept?.clusterId === clusterId && kept.epoch === epoch ? kept.request : undefined
}

/** A copy that can't be read or written is left out, because no refresh may fail for it. */
export function createLoginNotesStore(options: LoginNotesOptions): LoginNotesStore {
  const { clusterId, files, key, storage } = options
  return {
    known: (epoch) => ({
      request: readSavedLoginRequest(options, epoch),
      finding: tryOrNull(() => files.readFinding()) ?? undefined,
    }),
    learn(epoch, { finding, request }) {
      if (finding !== undefined) keepFinding(files, finding)
      if (request === undefined || readSavedLoginRequest(options, epoch) !== undefined) return
      const plain = Buffer.from(JSON.stringify({ clusterId, epoch, request }), "utf8")
      tryOrNull(() => storage.writeBlob(BLOB, key.seal(plain, BLOB)))
    },
  }
}
