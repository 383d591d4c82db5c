// The last check before a node writes its state. A change that would violate Raft stops the node,
// and isn't written.
import { describe, expect, test } from "vitest"
import { InvariantError } from "../../../src/core/base/assert.ts"
import { seededRandom } from "../../../src/core/base/random.ts"
import { genesis } from "../../../src/core/raft/durability.ts"
import {
  appendEntries,
  compactLog,
  restoreRaftState,
  restoreSnapshot,
  saveHardState,
  type State,
  truncateLog,
} from "../../../src/core/raft/state.ts"
import {
  ELECTION_MS,
  entry,
  HEARTBEAT_MS,
  log,
  members,
  NO_DATA,
  snapshotAt,
} from "../../helpers/raft/lab.ts"

/**
 * A node in term 2 that has voted for b. Of its three entries two are committed, and one is
 * applied.
 */
function open(): State {
  const disk = { ...genesis(members("abc"), NO_DATA), entries: log([1, 1, 2]) }
  const options = {
    self: "a",
    electionMs: ELECTION_MS,
    heartbeatMs: HEARTBEAT_MS,
    appendBytesMax: 1000,
    pendingMax: 10,
  }
  const state = restoreRaftState(
    { ...disk, hard: { term: 2, votedFor: "b" } },
    options,
    seededRandom(1),
    0,
  )
  return Object.assign(state, { commit: 2, applied: 1 })
}

describe("a Raft node stops before it breaks a rule", () => {
  test.for<readonly [string, (state: State) => void, RegExp]>([
    [
      "its term falls (§5.1)",
      (s) => saveHardState(s, { term: 1, votedFor: null }),
      /term decreases/,
    ],
    ["it votes twice (§5.2)", (s) => saveHardState(s, { term: 2, votedFor: "c" }), /second vote/],
    [
      "it takes its vote back (§5.2)",
      (s) => saveHardState(s, { term: 2, votedFor: null }),
      /second/,
    ],
    [
      "it cuts what is committed (§5.4)",
      (s) => truncateLog(s, 2),
      /committed entry would be truncated/,
    ],
    [
      "it cuts what the same write appends",
      (s) => {
        appendEntries(s, [entry(4, 2)])
        truncateLog(s, 4)
      },
      /truncation follows an append/,
    ],
    [
      "a snapshot takes back what is committed (§7)",
      (s) => restoreSnapshot(s, snapshotAt(2, 1)),
      /older than the commit index/,
    ],
    ["it compacts what nobody applied (§7)", (s) => compactLog(s, 2, NO_DATA), /what was applied/],
  ])("a Raft node stops before %s", ([, change, problem]) => {
    const state = open()

    expect(() => change(state)).toThrow(problem)
    expect(() => change(open())).toThrow(InvariantError)
    expect(state.output).toMatchObject({ snapshot: undefined, truncateFrom: undefined })
    expect(state.hard).toEqual({ term: 2, votedFor: "b" })
  })
})

test("a new term brings a vote, and the first vote of a term is saved", () => {
  const state = open()

  saveHardState(state, { term: 3, votedFor: null })
  saveHardState(state, { term: 3, votedFor: "c" })

  expect(state.output.hard).toEqual({ term: 3, votedFor: "c" })
})
