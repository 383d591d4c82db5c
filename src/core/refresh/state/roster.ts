/**
 * The roster says who belongs to the cluster, which keys encrypt the tokens, and which server they
 * are for. From level 2 of the log on, each line of the audit log has a digest of the roster. The
 * author of the next line signs the hash of that line, and so vouches for the roster, too.
 *
 * This protects against a witness that leads and sends a snapshot, which no member signs. With the
 * roster, the reader knows that the witness has added neither a device nor a key. The check is in
 * `src/member/state/roster-check.ts`.
 */

import { formatReplayPolicy } from "../../oauth/policy.ts"
import type { AuditLogLine, ClusterState, EncryptedToken } from "../types.ts"
import { lineHash, newestPosition, withLine } from "./audit-log.ts"
import { levelOf } from "./levels.ts"
import { hex } from "./signed-text.ts"

type Digest = (text: string) => string

/** Adds the line of the entry that changed the state from `before` to `next`. */
export function withSignedLine(
  before: ClusterState,
  next: ClusterState,
  line: Pick<AuditLogLine, "signature" | "text">,
  digest: Digest,
): ClusterState {
  const { auditLog } = next
  const whole = levelOf(next) < 2 ? line : { ...line, roster: rosterAfter(before, next, digest) }
  const hash = lineHash(newestPosition(auditLog).hash, whole, digest)
  return { ...next, auditLog: withLine(auditLog, { ...whole, hash }) }
}

/**
 * Most entries, such as refreshes, don't change the roster. Then the digest of the previous line is
 * still right.
 */
function rosterAfter(before: ClusterState, next: ClusterState, digest: Digest): string {
  const newest = before.auditLog.lines.at(-1)?.roster
  return newest === undefined || hasNewRoster(before, next) ? rosterDigest(next, digest) : newest
}

/** Returns true if the entry changed the roster. A member then has to confirm the new one. */
export function hasNewRoster(before: ClusterState, next: ClusterState): boolean {
  return (
    levelOf(before) < 2 !== levelOf(next) < 2 ||
    before.members !== next.members ||
    before.keys !== next.keys ||
    before.provider !== next.provider
  )
}

/**
 * Returns the digest of the roster. The text is JSON, so that the content of one field can't look
 * like two fields. A change of this text needs a new level of the log.
 */
export function rosterDigest({ keys, members, provider }: ClusterState, digest: Digest): string {
  const bytes = (value: Uint8Array | null): string | null => (value === null ? null : hex(value))
  const encrypted = (value: EncryptedToken | null): unknown =>
    value && [value.algorithm, value.key, hex(value.bytes)]
  const settings = provider?.settings
  return digest(
    JSON.stringify([
      members.map(({ capability, encryptionKey, hybridKey, id }) => [
        id,
        capability,
        hex(encryptionKey),
        bytes(hybridKey ?? null),
      ]),
      keys.map(({ number, wraps }) => [
        number,
        wraps.map(({ access, member, refresh }) => [member, bytes(access), bytes(refresh)]),
      ]),
      settings && [
        settings.issuer,
        settings.tokenEndpoint,
        settings.clientId,
        settings.clientAuthentication,
        settings.scope,
        formatReplayPolicy(settings.replayPolicy),
      ],
      encrypted(provider?.secretBox ?? null),
    ]),
  )
}
