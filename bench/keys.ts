/**
 * Measures what it costs that token keys are protected by ML-KEM-768 as well as by X25519: bytes in
 * the log, and the time to create and to open them.
 *
 * Usage: node bench/keys.ts [ROUNDS]
 */

import { createHash } from "node:crypto"
import { genesis } from "../src/core/refresh/state/apply.ts"
import { HYBRID_MEMBERS_MAX } from "../src/core/refresh/state/token-keys.ts"
import { firstIdOf } from "../src/core/refresh/state/members.ts"
import type { ClusterState } from "../src/core/refresh/types.ts"
import { identityFrom } from "../src/io/crypto/identity.ts"
import { nodeCrypto } from "../src/io/crypto/node-crypto.ts"
import { nextKeys } from "../src/member/state/token-keys.ts"
import type { Identity } from "../src/core/ports/crypto.ts"
import { encodeEntry, encodeState } from "../src/io/wire/entries.ts"
import { medianOf, print } from "./table.ts"

const rounds = Number(process.argv[2] ?? 50)

const identities = Array.from({ length: HYBRID_MEMBERS_MAX }, (_, at) =>
  identityFrom(createHash("sha512").update(`member ${at}`).digest()),
)

function timed(work: () => void): number {
  const times = Array.from({ length: rounds }, () => {
    const startMs = performance.now()
    work()
    return performance.now() - startMs
  })
  return medianOf(times)
}

async function clusterOf(some: readonly Identity[], level: number): Promise<ClusterState> {
  const members = await Promise.all(
    some.map(async (one) => ({
      id: firstIdOf(one.memberKey),
      name: "device",
      capability: "full" as const,
      encryptionKey: one.encryptionKey,
      ...(level < 2 ? {} : { hybridKey: await one.hybridKey() }),
    })),
  )
  const state = genesis("c".repeat(32), members)
  return level < 2 ? state : { ...state, level }
}

function costs(what: string, state: ClusterState): void {
  const keys = nextKeys(state, nodeCrypto)
  const entry = encodeEntry({ type: "keys", keys }, state.level).length
  const snapshot = encodeState({ ...state, keys: [keys] }).length
  const ms = timed(() => nextKeys(state, nodeCrypto)).toFixed(1)
  print(
    `  ${what}: ${entry} bytes in the log, ${snapshot} in a snapshot with the members, ${ms} ms to make`,
  )
}

const [own] = identities
if (own === undefined) throw new Error("there is nobody")
const startMs = performance.now()
const hybridKey = await own.hybridKey()
const loadMs = performance.now() - startMs
print(`Token keys for all members, median of ${rounds}`)
for (const count of [3, HYBRID_MEMBERS_MAX]) {
  const some = identities.slice(0, count)
  costs(`${count} members, X25519`, await clusterOf(some, 1))
  costs(`${count} members, hybrid`, await clusterOf(some, 2))
}
for (const [name, key] of [
  ["X25519", own.encryptionKey],
  ["hybrid", hybridKey],
] as const) {
  const sealed = nodeCrypto.sealTo(key, new Uint8Array(64), "bench")
  const ms = timed(() => own.open(sealed, "bench")).toFixed(2)
  print(`  one wrap, ${name}: ${sealed.length} bytes, ${ms} ms to open`)
}
print(`  library loaded and own key made: ${loadMs.toFixed(0)} ms, once in a process`)
