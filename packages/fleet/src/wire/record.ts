/**
 * Converts the record of a fleet's login to bytes and back. The record is in the fleet's store, and
 * contains the state of the login, and which process uses its refresh token.
 * `member/compare-records.ts` decides which of two records is newer.
 */

import * as z from "zod"
import type { ClusterState, LockNumber } from "#internal/core/refresh/types"
import { decodeState, encodeState } from "#internal/io/wire/entries"
import { pack, unpack } from "#internal/io/wire/pack"
import { withLock, withTurn } from "#internal/io/wire/released-names"
import { bytes, check, count, id, millis, SNAPSHOT_BYTES_MAX } from "#internal/io/wire/schemas"

/**
 * The process that sends the refresh token in the newest refresh lock, or was the last to send it.
 * The claim stays when the refresh lock has ended.
 */
export interface SenderClaim {
  readonly lock: LockNumber
  /** 1 for the first attempt. Higher if the token was sent again. */
  readonly attempt: number
  /** A random name, which a process chooses each time it starts. */
  readonly run: string
  /**
   * The name of the directory in which the process keeps what it has sent and received. Null if it
   * has no such directory.
   */
  readonly spool: string | null
  /** The name of the machine, for messages to users. */
  readonly host: string
  /** When the process sent the token, by the authorization server's clock. */
  readonly atMs: number
}

export interface FleetRecord {
  /** Counts the writes. The number of a refresh lock is the index of the write that opened it. */
  readonly index: number
  /**
   * The ID of the store's current run when the newest login was made or the last refresh lock was
   * taken. Null if the store doesn't have such an ID.
   */
  readonly runId: string | null
  readonly claim: SenderClaim | null
  readonly state: ClusterState
}

const schema = z.strictObject({
  index: count,
  life: id.nullable(),
  claim: z
    .strictObject({
      turn: count,
      attempt: count,
      run: id,
      spool: id.nullable(),
      host: z.string().max(64),
      atMs: millis,
    })
    .nullable(),
  state: bytes(SNAPSHOT_BYTES_MAX),
})

/**
 * @throws FrameError if the record is too long, or if {@link decodeFleetRecord} would reject it.
 */
export function encodeFleetRecord({ runId, ...record }: FleetRecord): Uint8Array {
  const claim = record.claim && withTurn(record.claim)
  return pack(check(schema, { ...record, life: runId, claim, state: encodeState(record.state) }))
}

/** @throws only FrameError. */
export function decodeFleetRecord(packed: Uint8Array): FleetRecord {
  const { life, ...record } = check(schema, unpack(packed))
  return {
    ...record,
    runId: life,
    claim: record.claim && withLock(record.claim),
    state: decodeState(record.state),
  }
}
