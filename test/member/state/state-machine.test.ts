/**
 * A committed entry changes the replicated state completely or not at all, and in the same way on
 * every member.
 */

import { createHash } from "node:crypto"
import * as fc from "fast-check"
import { beforeEach, expect, test } from "vitest"
import { auditLine, newestPosition } from "../../../src/core/refresh/state/audit-log.ts"
import { resultStatement } from "../../../src/core/refresh/state/signed-text.ts"
import type { LogEntry, MemberInfo, TokenPair } from "../../../src/core/refresh/types.ts"
import { identityFrom } from "../../../src/io/crypto/identity.ts"
import { nodeCrypto } from "../../../src/io/crypto/node-crypto.ts"
import { auditLineBytesToSign } from "../../../src/member/state/signed-entries.ts"
import { StateMachine } from "../../../src/member/state/state-machine.ts"
import { encryptionContext } from "../../../src/member/state/encrypted-tokens.ts"
import { ServerClock } from "../../../src/member/time/server-clock.ts"
import { memberClock, virtualScheduler } from "../../../cluster/simulate/world/clock.ts"
import { memoryStorage } from "../../../cluster/simulate/world/storage.ts"
import { wrapContext } from "../../../src/member/state/token-keys.ts"
import { decodeEntry, decodeState, encodeEntry } from "../../../src/io/wire/entries.ts"
import { pack } from "../../../src/io/wire/pack.ts"
import { hasNoUntypedError, damagedCopies } from "../../io/wire/fuzz.ts"

const CLUSTER = "c".repeat(32)
const identity = identityFrom(createHash("sha512").update("replica").digest())
const SELF = `${identity.memberKey}.0`
const OTHER = `${identityFrom(createHash("sha512").update("other").digest()).memberKey}.0`
const KEY = new Uint8Array(32).fill(7)

const member = (id: string): MemberInfo => ({
  id,
  name: "laptop",
  capability: "full",
  encryptionKey: identity.encryptionKey,
})
const server = new ServerClock(memberClock(virtualScheduler()), memoryStorage())
const parts = { self: SELF, crypto: nodeCrypto, identity, server }
const keyring = nodeCrypto.keyring()
keyring.add(1, "access", KEY)
keyring.add(1, "refresh", KEY)

const bytesOf = (value: unknown): Uint8Array => new TextEncoder().encode(JSON.stringify(value))
const wrap = (purpose: "access" | "refresh", key: Uint8Array = KEY): Uint8Array =>
  nodeCrypto.sealTo(identity.encryptionKey, key, wrapContext(CLUSTER, 1, purpose, SELF))

function keys(access: Uint8Array | null = wrap("access")): LogEntry {
  const wraps = [{ member: SELF, access, refresh: wrap("refresh") }]
  return { type: "keys", keys: { number: 1, wraps } }
}

function pair(generation: number, tokens: unknown, changes: Partial<TokenPair> = {}): TokenPair {
  const parent = generation === 1 ? null : `lineage-${generation - 1}`
  const place = { epoch: 1, generation, parent, ...changes }
  const seal = (plain: Uint8Array, purpose: "access" | "refresh"): TokenPair["accessBox"] =>
    keyring.seal(plain, encryptionContext(CLUSTER, place, purpose))
  return {
    lineage: `lineage-${generation}`,
    accessBox: seal(bytesOf(tokens), "access"),
    refreshBox: seal(new TextEncoder().encode(`RT${generation}`), "refresh"),
    issuedAtMs: 1_000,
    lifetimeMs: 60_000,
    refreshLifetimeMs: null,
    scope: null,
    subject: null,
    resent: false,
    by: SELF,
    ...place,
  }
}

const TOKENS = { accessToken: "AT", tokenType: "Bearer" }

function result(of: TokenPair): LogEntry {
  const statement = new TextEncoder().encode(resultStatement(CLUSTER, of, 4))
  return { type: "result", pair: of, lock: 4, signature: identity.sign(statement) }
}

const settings = {
  issuer: "https://as.example",
  tokenEndpoint: null,
  clientId: "c",
  clientAuthentication: "none",
  scope: null,
  replayPolicy: { type: "strict" },
} as const
const LOCK: LogEntry = {
  type: "lock",
  epoch: 1,
  generation: 1,
  holder: SELF,
  replaces: null,
  atMs: 7,
  waitedMs: null,
  consent: false,
}
const REPORT: LogEntry = {
  type: "report",
  lock: 4,
  holder: SELF,
  report: { type: "in-doubt", cause: "TIMEOUT", spent: false, atMs: 9, sentAtMs: 8, sends: 1 },
}
const PROVIDER: LogEntry = { type: "provider", settings, secretBox: null }
const LOGIN: LogEntry = { type: "login", pair: pair(1, TOKENS) }
const RESULT = result(pair(2, TOKENS))
const LOG = [keys(), PROVIDER, LOGIN, LOCK, REPORT, RESULT] as const

const raw = (index: number, data: Uint8Array): Parameters<StateMachine["apply"]>[0] => ({
  type: "app",
  index,
  term: 1,
  id: "p",
  data,
})

/**
 * Returns these bytes as a signed entry of this member that follows the newest line. The bytes may
 * be anything.
 */
function signed(entry: Uint8Array, { state }: StateMachine): Uint8Array {
  const mark = { by: SELF, atMs: 1, after: newestPosition(state.auditLog) }
  let signature = new Uint8Array(64)
  try {
    const text = auditLine(decodeEntry(entry), mark, nodeCrypto.digest(entry))
    signature = new Uint8Array(identity.sign(auditLineBytesToSign(CLUSTER, text)))
  } catch {
    // An entry that can't be read can't be signed.
  }
  return pack({ mark, signature, entry }, 1_000_000)
}

/** Makes a member that has applied these entries, from index 1. */
function stateMachine(...entries: readonly LogEntry[]): StateMachine {
  const made = new StateMachine(parts, CLUSTER, [member(SELF), member(OTHER)])
  entries.forEach((entry, at) => {
    const applied = made.apply(raw(at + 1, signed(encodeEntry(entry), made)))
    if (applied?.verdict.type !== "applied") throw new Error(`entry ${at + 1} had no effect`)
  })
  return made
}

let before: StateMachine

beforeEach(() => {
  before = stateMachine(keys(), PROVIDER, LOGIN, LOCK)
})

test("applying a whole log yields the newest pair, which permitted members can open", () => {
  const { tokens, state } = stateMachine(...LOG)
  const token = tokens.current

  expect(token).toMatchObject({ accessToken: "AT", generation: 2, epoch: 1 })
  expect(state).toMatchObject({ lock: null, provider: { settings } })
})

const login = pair(1, TOKENS, { epoch: 2 })
const packed = (entry: object): Uint8Array => pack(entry, 1_000_000)

test.each<[string, Uint8Array]>([
  ["bytes that are no msgpack", Uint8Array.of(0xc1)],
  ["no bytes", new Uint8Array()],
  ["bytes behind the entry", Uint8Array.of(...encodeEntry(RESULT), 0xc0)],
  ["an entry that is cut", encodeEntry(RESULT).slice(0, -1)],
  ["an unknown type", packed({ type: "newer", epoch: 1 })],
  ["a type that is no text", packed({ type: 7 })],
  ["an unknown field", packed({ ...RESULT, extra: null })],
  ["an unknown field further in", packed({ type: "login", pair: { ...login, extra: 1 } })],
  ["a missing field", packed({ type: "lock", epoch: 1, generation: 1, holder: SELF })],
  ["a number that is none", packed({ type: "logout", epoch: Number.NaN })],
  [
    "an entry that is too long",
    packed({ type: "login", pair: { ...login, scope: "x".repeat(70_000) } }),
  ],
  [
    "an unknown policy",
    packed({ ...PROVIDER, settings: { ...settings, replayPolicy: { type: "lax" } } }),
  ],
  [
    "a grace without a window",
    packed({
      ...PROVIDER,
      settings: { ...settings, replayPolicy: { type: "grace", windowSeconds: 0, answers: "new" } },
    }),
  ],
  [
    "a provider without an address",
    packed({ ...PROVIDER, settings: { ...settings, issuer: null } }),
  ],
  ["a secret that is never sent", packed({ ...PROVIDER, secretBox: login.accessBox })],
])("an unreadable log entry changes nothing: %s", (_, data) => {
  const [state, token] = [before.state, before.tokens.current]

  expect(before.apply(raw(5, signed(data, before)))).toBe(null)

  expect(before.state).toBe(state)
  expect(before.tokens.current).toBe(token)
})

test.each<[string, LogEntry, string]>([
  ["a parent that is not the head", result(pair(2, TOKENS, { parent: "other" })), "wrong-parent"],
  ["a generation too far", result(pair(3, TOKENS)), "wrong-generation"],
  ["another epoch", result(pair(2, TOKENS, { epoch: 2 })), "wrong-epoch"],
  ["a signature of somebody else", result(pair(2, TOKENS, { by: OTHER })), "bad-signature"],
  ["a name that is no key", result(pair(2, TOKENS, { by: "nobody" })), "not-a-member"],
])("a refresh result with %s is ignored and changes nothing", (_, entry, refusal) => {
  const [state, token] = [before.state, before.tokens.current]

  const { verdict } = before.apply(raw(5, signed(encodeEntry(entry), before))) ?? {}

  expect(verdict).toEqual({ type: "ignored", refusal })

  expect(before.state).toBe(state)
  expect(before.tokens.current).toBe(token)
})

/** Replaces one value of the entry by another one, which may still fit the other values. */
function altered(entry: LogEntry): fc.Arbitrary<Uint8Array> {
  const other = fc.oneof(
    fc.nat(3),
    fc.constantFrom<unknown>(null, "", "lineage-1", OTHER, {}, [], -1, 2 ** 60),
    fc.uint8Array({ maxLength: 3 }),
  )
  return fc.tuple(fc.constantFrom(...pathsOf(entry)), other).map(([path, value]) => {
    const copy = structuredClone(entry) as unknown as Record<string, unknown>
    let at = copy
    for (const name of path.slice(0, -1)) at = at[name] as Record<string, unknown>
    at[path.at(-1) ?? ""] = value
    return packed(copy)
  })
}

function pathsOf(value: unknown): readonly (readonly string[])[] {
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return []
  return Object.entries(value).flatMap(([name, inner]) => [
    [name],
    ...pathsOf(inner).map((path) => [name, ...path]),
  ])
}

test("a corrupted log entry is applied whole or not at all, with the same outcome on every member", async () => {
  const others = [
    { type: "logout", epoch: 1 },
    { type: "remove", member: OTHER, holderIsGone: true },
  ] as const
  const samples: readonly LogEntry[] = [...LOG, ...others]
  const snapshots = LOG.map((_, at) => stateMachine(...LOG.slice(0, at)).snapshot())
  const restored = (snapshot: Uint8Array): StateMachine => {
    const made = stateMachine()
    made.restore(snapshot)
    return made
  }
  await fc.assert(
    fc.property(
      fc.oneof(damagedCopies(samples.map((entry) => encodeEntry(entry))), ...samples.map(altered)),
      fc.constantFrom(...snapshots),
      (data, snapshot) => {
        const [one, two] = [restored(snapshot), restored(snapshot)]
        const [state, token] = [one.state, one.tokens.current]
        const entry = raw(4, signed(data, one))

        const applied = one.apply(entry)

        expect(two.apply(entry)).toEqual(applied)
        expect(two.state).toEqual(one.state)
        const same = one.state === state && one.tokens.current === token
        expect(applied?.verdict.type === "applied" || same).toBe(true)
        // Every accepted entry leaves a state that can be stored and sent.
        expect(decodeState(one.snapshot())).toEqual(one.state)
      },
    ),
    { numRuns: 150 },
  )
})

test("a corrupted snapshot is applied whole or not at all", async () => {
  const snapshot = stateMachine(...LOG).snapshot()
  await fc.assert(
    fc.property(damagedCopies([snapshot]), (data) => {
      const [state, token] = [before.state, before.tokens.current]

      hasNoUntypedError(() => before.restore(data))

      const same = before.state === state && before.tokens.current === token
      expect(before.state).toEqual(same ? state : decodeState(data))
    }),
    { numRuns: 300 },
  )
})

test("a member that gets an unusable encrypted key has no token, and keeps working", () => {
  for (const access of [
    wrap("refresh"),
    wrap("access", Uint8Array.of(1, 2)),
    Uint8Array.of(9),
    null,
  ]) {
    const made = stateMachine(keys(access), LOGIN)

    expect(made.secrets.keyring.has(1, "access")).toBe(false)
    expect(made.secrets.keyring.has(1, "refresh")).toBe(true)
    expect(made.tokens.current).toBe(null)
    expect(made.state.pair?.generation).toBe(1)
  }
})

test("an encrypted pair whose content is not a token yields no token", () => {
  for (const content of [null, "AT", {}, { accessToken: 7, tokenType: "Bearer" }, []]) {
    const made = stateMachine(keys(), { type: "login", pair: pair(1, content) })

    expect(made.tokens.current).toBe(null)
    expect(made.state.pair?.generation).toBe(1)
  }
})
