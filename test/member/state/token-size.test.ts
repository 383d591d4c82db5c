// Which parts of a token response go into the log. An entry that is too long would stop the member
// that makes it.

import { createHash } from "node:crypto"
import * as fc from "fast-check"
import { expect, test } from "vitest"
import { PAIR_BYTES_MAX } from "../../../src/core/oauth/answers/tokens.ts"
import type { ProviderSettings, TokenResponse } from "../../../src/core/oauth/types.ts"
import { LINES_MAX, OLDER_LINES_MAX } from "../../../src/core/refresh/state/audit-log.ts"
import {
  applyKeys,
  HYBRID_WRAP_TAG,
  HYBRID_MEMBERS_MAX,
} from "../../../src/core/refresh/state/token-keys.ts"
import { applyAdmit } from "../../../src/core/refresh/state/members.ts"
import type {
  ClusterState,
  EncryptedToken,
  MemberInfo,
  TokenPair,
} from "../../../src/core/refresh/types.ts"
import { identityFrom } from "../../../src/io/crypto/identity.ts"
import { nodeCrypto } from "../../../src/io/crypto/node-crypto.ts"
import { serializeAccessBox, trimTokensToFit } from "../../../src/member/state/access-box.ts"
import { encryptTokenPair } from "../../../src/member/state/encrypted-tokens.ts"
import { signResult } from "../../../src/member/state/signed-entries.ts"
import { StateMachine } from "../../../src/member/state/state-machine.ts"
import { ServerClock } from "../../../src/member/time/server-clock.ts"
import { memberClock, virtualScheduler } from "../../../cluster/simulate/world/clock.ts"
import { memoryStorage } from "../../../cluster/simulate/world/storage.ts"
import { encodeState } from "../../../src/io/wire/entries.ts"

const CLUSTER = "c".repeat(32)
const identity = identityFrom(createHash("sha512").update("room").digest())
const SELF = `${identity.memberKey}.1`
const { encryptionKey } = identity
const ME: MemberInfo = { id: SELF, name: "laptop", capability: "full", encryptionKey }
const keyring = nodeCrypto.keyring()
for (const purpose of ["access", "refresh"] as const) {
  keyring.add(1, purpose, new Uint8Array(32).fill(7))
}
const SETTINGS: ProviderSettings = {
  issuer: "https://as.example",
  tokenEndpoint: null,
  clientId: "client",
  clientAuthentication: "client_secret_basic",
  scope: null,
  replayPolicy: { type: "strict" },
}
const server = new ServerClock(memberClock(virtualScheduler()), memoryStorage())
const stateMachine = new StateMachine(
  { self: SELF, crypto: nodeCrypto, identity, server },
  CLUSTER,
  [ME],
)

function response(changes: Partial<TokenResponse>): TokenResponse {
  return {
    accessToken: "access",
    tokenType: "Bearer",
    refreshToken: null,
    expiresInSeconds: 300,
    scope: null,
    refreshExpiresInSeconds: null,
    subject: null,
    ...changes,
  }
}

const fitted = (changes: Partial<TokenResponse>): TokenResponse =>
  trimTokensToFit(stateMachine.state, "RT", { tokens: response(changes) }).tokens

/** Writes the pair as a member does. @throws FrameError if the log would reject it. */
function write(state: ClusterState, refreshToken: string, tokens: TokenResponse): void {
  const pair = encryptTokenPair(CLUSTER, keyring, nodeCrypto, {
    epoch: 1,
    generation: 2,
    parent: "p".repeat(43),
    refreshToken,
    refreshParameters: null,
    tokens,
    issuedAtMs: Date.now(),
    resent: true,
    by: SELF,
  })
  stateMachine.sign(signResult(pair, 1, CLUSTER, identity))
  encodeState({ ...state, pair })
}

test("a server's response of any size fits into a log entry, and keeps its refresh token if that fits alone", async () => {
  const text = (most: number): fc.Arbitrary<string> =>
    fc
      .tuple(fc.constantFrom("a", '"', "é", "漢"), fc.integer({ min: 0, max: most }))
      .map(([char, bytes]) => char.repeat(bytes / Buffer.byteLength(char)))
  const long = text(2 * PAIR_BYTES_MAX)
  await fc.assert(
    fc.property(long, text(PAIR_BYTES_MAX - 100), long, long, (access, refresh, scope, subject) => {
      const said = response({ accessToken: access, scope, subject })
      const { tokens } = trimTokensToFit(stateMachine.state, refresh, { tokens: said })
      expect(() => write(stateMachine.state, refresh, tokens)).not.toThrow()
    }),
    { numRuns: 60 },
  )
})

test("a response that is too long loses its ID token first, then its scope, then its access token", () => {
  const longest =
    PAIR_BYTES_MAX - serializeAccessBox(response({ accessToken: "" })).length - "RT".length
  const scope = "read"
  const fit = (length: number): TokenResponse => fitted({ accessToken: "a".repeat(length), scope })

  expect(fit(longest - scope.length)).toMatchObject({ scope, expiresInSeconds: 300 })
  expect(fit(longest)).toMatchObject({ scope: null, expiresInSeconds: 300 })
  expect(fit(longest + 1)).toMatchObject({ accessToken: "", scope, expiresInSeconds: 0 })
  const said = response({ accessToken: "a".repeat(longest - scope.length), scope })
  const kept = fitted({ ...said, idToken: "e30.e30." })
  expect(kept).toEqual({ ...said, idToken: undefined })
})

test("a pair leaves room for the rest of the snapshot in a cluster of 128 members", () => {
  const id = (at: number): string => `${String(at).padStart(48, "z")}.1`
  const members = Array.from({ length: 128 }, (_, at) => ({ ...ME, id: id(at) }))
  const wrap = new Uint8Array(80)
  const wraps = members.map(({ id: member }) => ({ member, access: wrap, refresh: wrap }))
  const keys = [1, 2, 3, 4, 5, 6].map((number) => ({ number, wraps }))
  const state = { ...stateMachine.state, members, keys }

  const long = response({ accessToken: "a".repeat(50_000) })
  const { tokens } = trimTokensToFit(state, "RT", { tokens: long })
  write(state, "RT", tokens)

  expect(tokens.accessToken.length).toBe(0)
  const usual = response({ accessToken: "a".repeat(19_000) })
  expect(trimTokensToFit(state, "RT", { tokens: usual }).tokens).toEqual(usual)
})

test("a pair fits into the snapshot of a hardened cluster, also when that grows from its last hybrid keys to 128 members", () => {
  const id = (at: number): string => `${String(at).padStart(48, "z")}.1`
  const hybridKey = new Uint8Array(1_216)
  const hybrid = new Uint8Array(1_201).fill(HYBRID_WRAP_TAG)
  const members = Array.from({ length: HYBRID_MEMBERS_MAX }, (_, at) => ({
    ...ME,
    id: id(at),
    hybridKey,
  }))
  const wraps = members.map(({ id: member }) => ({ member, access: null, refresh: hybrid }))
  const used = (key: number): EncryptedToken => ({ algorithm: "a", key, bytes: new Uint8Array() })
  const hash = "h".repeat(22)
  const line = { text: "x".repeat(250), signature: new Uint8Array(64), hash, roster: hash }
  const auditLog = {
    start: { number: 1, hash },
    lines: Array.from({ length: LINES_MAX }, () => line),
    older: Array.from({ length: OLDER_LINES_MAX }, () => line),
  }
  let state: ClusterState = { ...stateMachine.state, level: 2, members, auditLog }
  // The client's secret and the login are encrypted with keys that are older than the newest two.
  const provider = { settings: SETTINGS, secretBox: used(1) }
  const pair = { accessBox: used(2), refreshBox: used(2) } as TokenPair
  for (let number = 1; number <= 9; number += 1) {
    const next = applyKeys({ ...state, provider, pair }, { number, wraps })
    if (typeof next === "string") throw new Error(next)
    state = next
  }
  const numbers = state.keys.map(({ number }) => number)
  const old = new Uint8Array(113)
  for (let at = HYBRID_MEMBERS_MAX; at < 128; at += 1) {
    const admitted = applyAdmit(state, {
      type: "admit",
      member: { ...ME, id: id(at) },
      wraps: [1, 2, 9].map((key) => ({ key, access: null, refresh: old })),
      replaces: null,
      atMs: 1,
    })
    if (typeof admitted === "string") throw new Error(admitted)
    state = admitted
  }

  const usual = response({ accessToken: "a".repeat(19_000) })
  const { tokens } = trimTokensToFit(state, "RT", { tokens: usual })
  write(state, "RT", tokens)

  expect(numbers).toEqual([1, 2, 8, 9])
  expect(tokens).toEqual(usual)
})
