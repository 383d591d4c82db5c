/**
 * Protocol rules that are broken on purpose, one at a time. The search must find that each one
 * fails, by the invariant and in the number of steps that are written here.
 */

import {
  type Case,
  IDEMPOTENT_FOREVER,
  IDEMPOTENT_LAST,
  LONG,
  PAIR,
  REJECT,
  type Size,
  TWO_APIS,
} from "./cases.ts"
import { type Rules, SAFE } from "./rules.ts"

export interface BrokenCase extends Case {
  /**
   * The invariant that fails, and the length of its shortest counterexample. If one of them
   * changes, find out why.
   */
  readonly fails: string
  readonly steps: number
}

const broken = (
  name: string,
  [fails, steps]: readonly [string, number],
  happens: Case["happens"],
  changes: Partial<Rules>,
  size: Size = PAIR,
): BrokenCase => ({ name, fails, steps, happens, rules: { ...SAFE, ...changes }, size })

export const BROKEN_CASES: readonly BrokenCase[] = [
  broken("a lock expires by time", ["S1", 9], { takeover: 1 }, { takeover: "expiry" }),
  broken(
    "a restarted holder uses its lock again",
    ["S1", 8],
    { machineCrash: 1 },
    { foundLock: "spent" },
  ),
  broken(
    "the resend is handed over, and the user takes over on a downgraded holder",
    ["S1b", 16],
    { loss: 1, consent: 1, takeover: 1 },
    { handOver: "same-level" },
  ),
  broken(
    "a holder resends without a confirmation, after a takeover",
    ["S1b", 16],
    { loss: 1, overrule: 1 },
    { confirms: false },
  ),
  broken(
    "the user takes over while the holder's request is on its way",
    ["S1b", 14],
    { loss: 1, overrule: 1 },
    { checksAfterRisk: true },
  ),
  broken(
    "the first request arrives after an early resend",
    ["S1b", 9],
    { error: 1 },
    { checksAfterRisk: true },
  ),
  broken("the refresh worker repeats a lost POST", ["S1", 6], { loss: 1 }, { repeats: true }),
  broken(
    "nothing is recorded before the first byte",
    ["S1", 13],
    { machineCrash: 1 },
    { claims: false },
  ),
  broken("the refresh worker's file lock is not checked", ["S1b", 8], {}, { locks: false }),
  broken("anybody spends alone", ["S1", 5], { partition: 1 }, { alone: "any-member" }),
  broken(
    "a holder refreshes later generations without a lock",
    ["S1", 16],
    { partition: 1 },
    { alone: "holder-on" },
    LONG,
  ),
  broken("unspent is reported without a fence", ["S1", 12], { unspent: 1 }, { fences: false }),
  broken(
    "an attempt is reported as unspent without a fence while a refresh worker sleeps",
    ["S1", 13],
    { sleep: 1 },
    { fences: false, refusesOldGo: false },
  ),
  broken(
    "a refresh worker sends on an order of any age",
    ["L", 6],
    { sleep: 1, logout: 1 },
    { refusesOldGo: false },
  ),
  broken(
    "strict, resent while the first may be on its way",
    ["S1b", 9],
    { loss: 1 },
    { resend: "any" },
  ),
  broken(
    "a generation sent twice is followed by a lock at once",
    ["S1b", 17],
    { loss: 1 },
    { policy: "grace-same", resend: "any", settles: false },
    LONG,
  ),
  broken(
    "grace with a new pair, resent while the first may be on its way",
    ["S1c", 17],
    { loss: 1 },
    { policy: "grace-new", resend: "any", afterWindow: false },
    LONG,
  ),
  broken(
    "grace, another member takes over",
    ["S1b", 12],
    { takeover: 1 },
    { policy: "grace-same", takeover: "policy" },
    LONG,
  ),
  broken(
    "confirm, another member takes over",
    ["S1b", 15],
    { takeover: 1 },
    { policy: "confirm", takeover: "policy", use: "committed" },
  ),
  broken(
    "confirm, resent while the first may be on its way",
    ["S1b", 13],
    { loss: 1 },
    { policy: "confirm", resend: "any", use: "committed" },
  ),
  broken(
    "confirm, a pair is used before it is recorded",
    ["C", 6],
    {},
    { policy: "confirm", use: "at-once" },
  ),
  broken(
    "idempotent with a window, and another member takes over with the same key",
    ["S1b", 12],
    { takeover: 1 },
    { policy: "idempotent", takeover: "policy" },
    LONG,
  ),
  broken(
    "the idempotency key belongs to the lock",
    ["S1b", 11],
    { takeover: 1 },
    { ...IDEMPOTENT_FOREVER, key: "lock" },
  ),
  broken(
    "a refusal is final although an earlier holder may have used the token",
    ["S2", 13],
    { takeover: 1 },
    { ...REJECT, latch: "refusal" },
  ),
  broken(
    "a lock opens although the head was refused",
    ["R", 21],
    { takeover: 1, machineCrash: 1 },
    { ...REJECT, refusalCloses: false },
  ),
  broken(
    "tokens are used without a lock, but only locks show who may have used them",
    ["S2", 12],
    { partition: 1 },
    { policy: "reject", alone: "any-member", resend: "any", latch: "spenders" },
  ),
  broken(
    "a suspect vouches for itself without checking its refresh worker",
    ["S2", 15],
    { partition: 1 },
    { policy: "reject", alone: "any-member", resend: "any", vouches: "at-once" },
  ),
  broken("a pair is accepted by its generation", ["E", 9], { login: 1 }, { accepts: "generation" }),
  broken(
    "login and logout do not name the epoch they end",
    ["E", 3],
    { login: 1, logout: 1 },
    { comparesEpoch: false },
  ),
  broken(
    "the application sends the request itself",
    ["D", 5],
    { appCrash: 1 },
    { sender: "application" },
  ),
  broken(
    "only the newest pair is kept",
    ["S3", 10],
    { partition: 1 },
    { policy: "multi-use", resend: "any", alone: "any-member", keeps: "newest" },
    LONG,
  ),
  broken(
    "one machine, and the lock is released too early",
    ["S1", 5],
    { partition: 1 },
    { machine: "leaky" },
  ),
  broken(
    "a removed member may not hand in its pair",
    ["S3", 6],
    { remove: 1 },
    { policy: "reject", surrenders: false },
  ),
  broken(
    "a disk that was put back is not noticed",
    ["S1", 14],
    { image: 1 },
    { rollback: "unnoticed" },
  ),
  broken(
    "after a disk was put back, its open lock is reported as unspent",
    ["S1", 15],
    { image: 1 },
    { rollback: "unspent" },
  ),
  broken(
    "a backup is made between the intent and the claim",
    ["S1", 15],
    { image: 1 },
    { rollback: "intent" },
  ),
  broken(
    "idempotent, a server that forgets the key once its answer was used",
    ["S1b", 19],
    { takeover: 1 },
    IDEMPOTENT_LAST,
    LONG,
  ),
  broken(
    "idempotent, removal, login and takeover: the key belongs to the lock",
    ["S1b", 11],
    { remove: 1, login: 1, takeover: 1 },
    { ...IDEMPOTENT_FOREVER, key: "lock" },
  ),
  broken(
    "idempotent, each lock asks for the API that its holder needs",
    ["S1b", 11],
    { takeover: 1 },
    { ...TWO_APIS, asks: "anything" },
  ),
  broken(
    "idempotent, only a lock that replaces another one asks for the same API",
    ["S1b", 13],
    { remove: 1 },
    { ...TWO_APIS, asks: "in-takeovers" },
  ),
  broken(
    "idempotent, a late proposal for another API is not checked again",
    ["S1b", 13],
    { remove: 1, delay: 1 },
    { ...TWO_APIS, asks: "as-proposed" },
  ),
  broken(
    "multi-use, removal, login and takeover: a pair is accepted by its generation",
    ["E", 9],
    { remove: 1, login: 1, takeover: 1 },
    { ...IDEMPOTENT_FOREVER, policy: "multi-use", accepts: "generation" },
  ),
  broken(
    "strict, removal, login and a takeover by consent",
    ["S1", 6],
    { remove: 1, login: 1, override: 1 },
    { checksAfterRisk: true },
  ),
  broken(
    "after a disk was put back, its old records are used",
    ["S1b", 14],
    { image: 1, loss: 1, partition: 1 },
    { rollback: "acting", confirms: false },
  ),
  broken(
    "strict, the user removes the holder of an open lock",
    ["S1", 11],
    { remove: 1 },
    { checksAfterRisk: true },
  ),
  broken(
    "grace, the user removes the holder of an open lock",
    ["S1b", 14],
    { remove: 1 },
    { checksAfterRisk: true, policy: "grace-same" },
  ),
  broken(
    "confirm, the user removes the holder of an open lock",
    ["S1b", 15],
    { remove: 1 },
    { checksAfterRisk: true, policy: "confirm" },
  ),
  broken(
    "idempotent with a window, the user removes the holder",
    ["S1b", 14],
    { remove: 1 },
    { checksAfterRisk: true, policy: "idempotent" },
  ),
  broken(
    "removal, login and takeover: no member remembers who may have used the token",
    ["S2", 13],
    { remove: 1, login: 1, takeover: 1 },
    { ...REJECT, latch: "refusal" },
  ),
]
