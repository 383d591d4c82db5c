import * as fc from "fast-check"
import { expect, test } from "vitest"
import { REMOVED_MAX } from "../../../src/core/refresh/state/members.ts"
import { KEY_SETS_MAX } from "../../../src/core/refresh/state/token-keys.ts"
import {
  decodeEntry,
  decodeSnapshotData,
  decodeState,
  encodeEntry,
  encodeState,
} from "../../../src/io/wire/entries.ts"
import { encodeExchange } from "../../../src/io/wire/exchange-bytes.ts"
import { decodeExchange } from "../../../src/io/wire/exchange.ts"
import { pack } from "../../../src/io/wire/pack.ts"
import { toReleasedEntry, toReleasedState } from "../../../src/io/wire/released-names.ts"
import {
  decodeSigned,
  encodeSigned,
  decodeEntryWithoutSignature,
} from "../../../src/io/wire/signed.ts"
import { hasNoUntypedError, damagedCopies, frameErrorOf } from "./fuzz.ts"
import { ENTRIES, ENTRIES_2, EXCHANGE, PAIR, SIGNED, STATE } from "./samples.ts"

test("every kind of log entry is decoded as it was encoded", () => {
  for (const entry of ENTRIES) expect(decodeEntry(encodeEntry(entry))).toEqual(entry)
})

test("a log entry that came with level 2 is rejected where it was signed at level 1, as 0.1.0 does", () => {
  for (const entry of ENTRIES_2) {
    const packed = encodeEntry(entry, 2)
    const signed = { ...SIGNED, entry: packed }

    expect(decodeEntry(packed, 2)).toEqual(entry)
    expect(
      decodeEntryWithoutSignature(encodeSigned({ ...signed, mark: { ...SIGNED.mark, level: 2 } })),
    ).toEqual(entry)
    expect(frameErrorOf(() => decodeEntry(packed)).reason).toBe("invalid")
    expect(frameErrorOf(() => decodeEntryWithoutSignature(encodeSigned(signed))).reason).toBe(
      "invalid",
    )
    expect(frameErrorOf(() => encodeEntry(entry)).reason).toBe("invalid")
  }
})

test("the signature of a log entry is decoded as it was encoded, with the signed bytes", () => {
  expect(decodeSigned(encodeSigned(SIGNED))).toEqual(SIGNED)
})

test("the state in a snapshot is decoded as it was encoded", () => {
  expect(decodeState(encodeState(STATE, PAIR))).toEqual(STATE)
  expect(decodeSnapshotData(encodeState(STATE, PAIR))).toEqual({ state: STATE, former: PAIR })
})

test("a state of the largest size that the log allows can be decoded", () => {
  const keys = Array.from({ length: KEY_SETS_MAX }, (_, at) => ({ number: at + 1, wraps: [] }))
  const removed = Array.from({ length: REMOVED_MAX }, (_, at) => `gone${at}.0`)
  const full = { ...STATE, keys, removed }

  expect(decodeState(encodeState(full))).toEqual(full)
  const more = { ...full, removed: [...removed, "one-more.0"] }
  expect(frameErrorOf(() => encodeState(more)).where).toBe("removed")
})

test("a recorded request is decoded as it was encoded, also with a large body", () => {
  const large = {
    ...EXCHANGE,
    response: { status: 200, headers: [], body: new Uint8Array(1_048_576), complete: false },
    failure: { phase: "response", code: "ECONNRESET" },
  } as const

  expect(decodeExchange(encodeExchange(EXCHANGE))).toEqual(EXCHANGE)
  expect(decodeExchange(encodeExchange(large))).toEqual(large)
})

test("a log entry of an unknown type is rejected", () => {
  expect(frameErrorOf(() => decodeEntry(pack({ type: "newer" }))).reason).toBe("invalid")
})

test("a cause that is no identifier is rejected in a log entry and a snapshot, and the error does not quote it", () => {
  const token = "pT9-canary_wX3"
  for (const entry of ENTRIES.filter(({ type }) => type === "report")) {
    const forged = JSON.parse(JSON.stringify(toReleasedEntry(entry))) as {
      report: { cause: string }
    }
    forged.report.cause = token

    const { reason, where, message } = frameErrorOf(() => decodeEntry(pack(forged)))

    expect({ reason, where }).toEqual({ reason: "invalid", where: "report.cause" })
    expect(message).not.toContain(token)
  }
  for (const field of ["dead", "retry", "misconfigured", "refused"] as const) {
    const forged = { ...toReleasedState(STATE), [field]: { ...STATE[field], cause: token } }
    expect(frameErrorOf(() => decodeState(pack(forged))).where).toBe(`${field}.cause`)
  }
})

test("an invalid log entry is rejected when it is encoded", () => {
  const entry = { type: "logout", epoch: -1 } as const

  expect(frameErrorOf(() => encodeEntry(entry)).where).toBe("epoch")
})

test("a log entry that is too long is rejected when it is encoded", () => {
  const box = { ...PAIR.accessBox, bytes: new Uint8Array(40_000) }
  const pair = { ...PAIR, accessBox: box, refreshBox: box }

  expect(frameErrorOf(() => encodeEntry({ type: "login", pair })).reason).toBe("too-long")
})

test("any damaged entry, snapshot or recorded request fails with a typed error", async () => {
  const packed = [encodeSigned(SIGNED), encodeState(STATE), encodeExchange(EXCHANGE)]
  const samples = [...ENTRIES.map(encodeEntry), ...packed]
  await fc.assert(
    fc.property(damagedCopies(samples), (bytes) => {
      for (const decode of [decodeEntry, decodeSigned, decodeState, decodeExchange]) {
        expect(hasNoUntypedError(() => decode(bytes))).toBe(true)
      }
    }),
    { numRuns: 1_500 },
  )
})
