// Somebody who can write a member's files, but does not have the keys of the other members, cannot
// rewrite what those have signed.
import { createHash } from "node:crypto"
import { join } from "node:path"
import { PassThrough } from "node:stream"
import { beforeAll, expect, test } from "vitest"
import { auditJson, auditText } from "../../packages/cli/src/commands/repair/audit.ts"
import { Output } from "../../packages/cli/src/terminal/output.ts"
import { runProgram } from "../../packages/cli/src/command-line.ts"
import { applySigned } from "../../src/core/refresh/state/apply-signed.ts"
import { initialClusterState } from "../../src/core/refresh/state/apply.ts"
import { newestPosition } from "../../src/core/refresh/state/audit-log.ts"
import type {
  AuditLogLine,
  AuditPosition,
  ClusterState,
  LogEntry,
  MemberInfo,
} from "../../src/core/refresh/types.ts"
import { identityFrom } from "../../src/io/crypto/identity.ts"
import { nodeCrypto } from "../../src/io/crypto/node-crypto.ts"
import { readEntry, signEntry } from "../../src/member/state/signed-entries.ts"
import { verifyAuditLog } from "../../src/admin/audit.ts"
import { sqliteStorage } from "../../src/io/storage/sqlite.ts"
import { decodeState, encodeState } from "../../src/io/wire/entries.ts"
import { PAIR } from "../io/wire/samples.ts"
import { loggedIn, server } from "../session/profiles.ts"

const CLUSTER = "c".repeat(32)
const identityOf = (name: string) => identityFrom(createHash("sha512").update(name).digest())
const idOf = (name: string): string => `${identityOf(name).memberKey}.1`
const memberOf = (name: string): MemberInfo => ({
  id: idOf(name),
  name,
  capability: "full",
  encryptionKey: identityOf(name).encryptionKey,
})
const START = initialClusterState(CLUSTER, [memberOf("laptop"), memberOf("desktop")])

/**
 * The state after the member `name` has added an entry. `after` is the newest line that this member
 * knew, by default the newest of all.
 */
function withEntry(
  state: ClusterState,
  name: string,
  entry: LogEntry,
  after: AuditPosition = newestPosition(state.auditLog),
): ClusterState {
  const mark = { by: idOf(name), atMs: 1_000 * (after.number + 1), after }
  const parts = { crypto: nodeCrypto, identity: identityOf(name) }
  const signed = readEntry(signEntry(entry, mark, CLUSTER, parts), CLUSTER, nodeCrypto)
  if (signed === null) throw new Error("unreadable")
  const { state: next, verdict } = applySigned(state, signed, { index: 1 }, nodeCrypto.digest)
  if (verdict.type === "ignored") throw new Error(verdict.refusal)
  return next
}

const pairOf = (name: string, generation: number): LogEntry => {
  const parent = generation === 1 ? null : `lineage-${generation - 1}`
  const pair = { ...PAIR, generation, parent, lineage: `lineage-${generation}`, by: idOf(name) }
  if (generation === 1) return { type: "login", pair }
  return { type: "result", pair, lock: 1, signature: new Uint8Array(64) }
}
const lockOf = (name: string, generation: number): LogEntry => ({
  type: "lock",
  epoch: 1,
  generation,
  holder: idOf(name),
  replaces: null,
  atMs: 1,
  waitedMs: null,
  consent: false,
})

/**
 * Both members have refreshed once, and the laptop has removed the phone without knowing of the
 * desktop's refresh.
 */
let told: ClusterState

beforeAll(() => {
  const phone = { type: "admit", member: memberOf("phone"), wraps: [], replaces: null, atMs: 1 }
  told = withEntry(START, "laptop", pairOf("laptop", 1))
  told = withEntry(told, "desktop", phone as LogEntry)
  told = withEntry(told, "laptop", lockOf("laptop", 1))
  told = withEntry(told, "laptop", pairOf("laptop", 2))
  told = withEntry(told, "desktop", lockOf("desktop", 2))
  const known = newestPosition(told.auditLog)
  told = withEntry(told, "desktop", pairOf("desktop", 3))
  const remove = { type: "remove", member: idOf("phone"), holderIsGone: false } as const
  told = withEntry(told, "laptop", remove, known)
})

const verdictOf = (state: ClusterState): string => {
  const { broken, last } = verifyAuditLog(state, CLUSTER, nodeCrypto)
  return `${last.number}: ${broken ?? "whole"}`
}

test("the audit of an unchanged record finds no fault, and says who did what", () => {
  const { broken, last, lines, names } = verifyAuditLog(told, CLUSTER, nodeCrypto)

  expect({ broken, last: last.number }).toEqual({ broken: null, last: 7 })
  expect(lines.map(({ by, generation, what }) => [names.get(by), what, generation])).toEqual([
    ["laptop", "login", 1],
    ["desktop", "admit", null],
    ["laptop", "turn", 1],
    ["laptop", "result", 2],
    ["desktop", "turn", 2],
    ["desktop", "result", 3],
    ["laptop", "remove", null],
  ])
  expect(names.get(lines[6]?.member ?? "")).toBe("phone")
})

/** The record as a forger would write it, with all hashes computed again. */
function rewritten(change: (lines: AuditLogLine[]) => AuditLogLine[]): ClusterState {
  let { hash } = told.auditLog.start
  const lines = change([...told.auditLog.lines]).map((line) => {
    hash = nodeCrypto.digest(`${hash} ${line.text}`)
    return { ...line, hash }
  })
  return { ...told, auditLog: { ...told.auditLog, lines } }
}

const SIGNATURE = "a line is not signed by the member that it names"
const PAST = "the next line was written after other lines"

test.each<[string, string, (lines: AuditLogLine[]) => AuditLogLine[]]>([
  [
    "a line that tells something else",
    `1: ${SIGNATURE}`,
    (lines) =>
      lines.map((line, at) =>
        at === 1 ? { ...line, text: line.text.replace("phone", "tablet") } : line,
      ),
  ],
  ["a line that is gone", `1: ${PAST}`, (lines) => lines.toSpliced(1, 1)],
  ["the first line gone", `0: ${PAST}`, (lines) => lines.slice(1)],
  [
    "two lines in another order",
    `2: ${PAST}`,
    ([a, b, c, d, ...rest]) => [a, b, d, c, ...rest] as AuditLogLine[],
  ],
  [
    "an old line once more",
    "5: the next line is a copy of an earlier one",
    (lines) => [...lines.slice(0, 5), ...lines.slice(2)],
  ],
  [
    "the newest lines gone",
    "4: the current tokens are not those that were signed last",
    (lines) => lines.slice(0, 4),
  ],
])("the audit detects a forged record with %s, even if its hashes match", (_, verdict, change) => {
  expect(verdictOf(rewritten((lines) => lines))).toBe("7: whole")

  expect(verdictOf(rewritten(change))).toBe(verdict)
})

test("the audit detects an entry that a member inserted later", () => {
  const forged = withEntry({ ...told, auditLog: START.auditLog }, "laptop", {
    type: "logout",
    epoch: 1,
  })

  const state = rewritten((lines) => lines.toSpliced(1, 0, ...forged.auditLog.lines))

  expect(verdictOf(state)).toMatch(/^\d+: the next line was written after/)
})

test("an entry that is submitted a second time has no effect on the record", () => {
  const provider = {
    type: "provider",
    secretBox: null,
    settings: {
      issuer: "https://as.example",
      tokenEndpoint: null,
      clientId: "c",
      clientAuthentication: "none",
      scope: null,
      replayPolicy: { type: "strict" },
    },
  } as const
  const state = withEntry(START, "laptop", provider, START.auditLog.start)

  expect(() => withEntry(state, "laptop", provider, START.auditLog.start)).toThrow("said-before")
  expect(() => withEntry(START, "phone", provider)).toThrow("not-a-member")
})

test("the audit detects a pair that its holder did not sign", () => {
  const { pair } = told
  if (pair === null) throw new Error("no pair")

  expect(
    verdictOf({ ...told, pair: { ...pair, refreshBox: { ...pair.refreshBox, key: 2 } } }),
  ).toBe("7: the current tokens are not those that were signed last")
})

test("the audit detects that the beginning of the record is missing", () => {
  const { auditLog } = told
  const start = { number: 1, hash: auditLog.lines[0]?.hash ?? "" }

  expect(
    verdictOf({ ...told, auditLog: { ...auditLog, start, lines: auditLog.lines.slice(1) } }),
  ).toBe("1: lines are missing before the next one")
})

test("the audit does not claim that the record is complete before its hash chain begins", () => {
  let state = told
  for (let generation = 4; generation < 80; generation += 1) {
    state = withEntry(state, "laptop", lockOf("laptop", generation - 1))
    state = withEntry(state, "laptop", pairOf("laptop", generation))
  }
  const { older } = state.auditLog
  const gap = { ...state, auditLog: { ...state.auditLog, older: older.toSpliced(1, 2) } }
  const audit = verifyAuditLog(gap, CLUSTER, nodeCrypto)
  const { number: last } = audit.last

  expect(auditText(audit, (_, text) => text)).toContain(
    `none is missing from line ${last - 63} to line ${last}.\nBefore line ${last - 63} lines may be missing`,
  )
  expect(auditJson(audit)).toMatchObject({ verified: true, whole_from: last - 63 })
  expect(auditText(verifyAuditLog(told, CLUSTER, nodeCrypto), (_, text) => text)).toContain(
    "none is missing up to line 7.\nLine 7 is",
  )
})

/** What the command prints, and whether it succeeds. */
async function printed(...argv: readonly string[]): Promise<readonly [string, boolean]> {
  const stream = Object.assign(new PassThrough({ encoding: "utf8" }), { isTTY: false })
  const streams = { stdout: stream, stderr: stream } as unknown as {
    stdout: NodeJS.WriteStream
    stderr: NodeJS.WriteStream
  }
  const output = new Output(argv.includes("--json"), streams)
  await runProgram(argv, output, new AbortController().signal)
  const isFine = await output.flushed()
  return [String(stream.read()), isFine]
}

test("`audit` doesn't say where a logout was made, because the log doesn't know", async () => {
  const { profile, session } = await loggedIn(await server(), { name: "laptop" })
  await session.logout({ revoke: false })

  const [text] = await printed("audit", "--profile", profile)

  expect(text).toMatch(/laptop +recorded the logout from login 1$/m)
})

test("`audit` works while the primary process is running, shows no secret, and fails for an altered file", async () => {
  const as = await server()
  const { profile, refreshToken, session } = await loggedIn(as, { name: "laptop" })
  const { accessToken } = await session.getToken({ mode: "force" })

  const [text, isFine] = await printed("audit", "--profile", profile)
  const [json] = await printed("audit", "--profile", profile, "--json")
  await session.close()
  const storage = sqliteStorage(join(profile, "state.db"))
  const persisted = storage.load()
  if (persisted === null) throw new Error("no log")
  const state = decodeState(persisted.snapshot.data)
  const lines = state.auditLog.lines.toSpliced(2, 1)
  const data = encodeState({ ...state, auditLog: { ...state.auditLog, lines } })
  storage.replace({ ...persisted, snapshot: { ...persisted.snapshot, data } }, null)
  storage.close()
  const [altered, isStillFine] = await printed("audit", "--profile", profile, "--json")

  expect([isFine, isStillFine]).toEqual([true, false])
  // An attempt whose request could not be sent has lines of its own, so this line may have any
  // number.
  expect(text).toMatch(/^\d+ +\d{4}-\d\d-\d\d \d\d:\d\d:\d\d +laptop +refreshed generation 1/m)
  expect(JSON.parse(json)).toMatchObject({ verified: true, broken: null })
  expect(JSON.parse(altered)).toMatchObject({ verified: false, broken: { after: 2 } })
  for (const secret of [refreshToken, accessToken]) expect(text + json).not.toContain(secret)
})
