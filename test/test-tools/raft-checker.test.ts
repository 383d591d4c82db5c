// The simulator checks Raft's guarantees from outside. Its checker must report each kind of
// violation, and nothing that is correct.

import { describe, expect, test } from "vitest"
import { genesis } from "../../src/core/raft/durability.ts"
import type { AppendRequest, Entry, Write } from "../../src/core/raft/types.ts"
import { initialClusterState as genesisState } from "../../src/core/refresh/state/apply.ts"
import { RaftChecker } from "../../cluster/simulate/story/raft-checker.ts"
import { memoryDisk } from "../../cluster/simulate/world/storage.ts"
import type { SimulatedMember } from "../../cluster/simulate/world/watch.ts"
import { encodeState } from "../../src/io/wire/entries.ts"

const IDS = ["a", "b", "c"]
const entry = (index: number, term: number, id = "x"): Entry => ({
  type: "app",
  index,
  term,
  id,
  data: new Uint8Array(),
})
const led = (term: number, commit: number): AppendRequest => ({
  type: "append",
  term,
  prevIndex: 0,
  prevTerm: 0,
  entries: [],
  commit,
})

/**
 * Three members with a checker. The functions return what the checker says about a write or a
 * message, or null.
 */
function withChecker() {
  const disks = IDS.map(() => memoryDisk())
  const members = IDS.map((id, at) => ({ id, at, disk: disks[at] })) as unknown as SimulatedMember[]
  const storages = disks.map((disk) => disk.openStorage())
  for (const storage of storages)
    storage.bootstrap(genesis({ voters: IDS, learners: [] }, new Uint8Array()))
  const checker = new RaftChecker(members)
  let seq = 0
  return {
    members,
    write: (at: number, write: Omit<Write, "seq">): string | null => {
      seq += 1
      storages[at]?.commit({ seq, ...write })
      return checker.wrote(members[at]!, { seq, ...write })
    },
    leads: (at: number, term: number, commit: number): string | null =>
      checker.message(members[at]!, members[(at + 1) % 3]!, led(term, commit)),
    grants: (at: number, to: number, term: number): string | null =>
      checker.message(members[at]!, members[to]!, {
        type: "vote-response",
        term,
        pre: false,
        granted: true,
      }),
  }
}

const hard = (term: number) => ({ term, votedFor: null })

describe("the simulator's Raft checker", () => {
  test("the simulator's Raft checker accepts a log that a quorum has", () => {
    const { write, leads } = withChecker()

    expect(write(0, { hard: hard(1), append: [entry(1, 1)] })).toBe(null)
    expect(write(1, { hard: hard(1), append: [entry(1, 1)] })).toBe(null)
    expect(leads(0, 1, 1)).toBe(null)
    expect(write(2, { hard: hard(1), append: [entry(1, 1)] })).toBe(null)
  })

  test("the simulator's Raft checker reports two leaders in a term", () => {
    const { write, leads } = withChecker()
    for (const at of [0, 1]) write(at, { hard: hard(1) })

    expect(leads(0, 1, 0)).toBe(null)
    expect(leads(1, 1, 0)).toContain("both lead term 1")
  })

  test("the simulator's Raft checker reports two entries with one index and term", () => {
    const { write } = withChecker()
    write(0, { hard: hard(1), append: [entry(1, 1)] })

    expect(write(1, { hard: hard(1), append: [entry(1, 1, "y")] })).toContain("log matching")
  })

  test("the simulator's Raft checker reports a committed entry that no quorum has", () => {
    const { write, leads } = withChecker()
    write(0, { hard: hard(1), append: [entry(1, 1)] })

    expect(leads(0, 1, 1)).toContain("only 1 of 3 voters")
  })

  test("the simulator's Raft checker accepts a removed leader that is becoming the only voter", () => {
    const { write, leads, members } = withChecker()
    const config = { voters: ["a", "b"], learners: ["c"] }
    const append = [{ type: "config", index: 1, term: 1, config } as const]
    for (const at of [0, 1]) write(at, { hard: hard(1), append })
    write(0, { append: [entry(2, 1)] })
    const others = ["b", "c"].map((id) => ({ id, role: "learner" }))
    Object.assign(members[0]!, { coordinator: { status: () => ({ members: others }) } })

    expect(leads(0, 1, 2)).toBe(null)
  })

  test("the simulator's Raft checker accepts a commit once the first of two removed voters has lost its vote", () => {
    const { write, leads, members } = withChecker()
    const config = { voters: [...IDS, "d"], learners: [] }
    const append = [{ type: "config", index: 1, term: 1, config } as const]
    for (const at of [0, 1, 2]) write(at, { hard: hard(1), append })
    for (const at of [0, 1]) write(at, { append: [entry(2, 1)] })
    write(0, { append: [entry(3, 1)] })
    const left = ["a", "c"].map((id) => ({ id, role: "voter" }))
    Object.assign(members[0]!, { coordinator: { status: () => ({ members: left }) } })

    expect(leads(0, 1, 2)).toBe(null)
    expect(leads(0, 1, 3)).toContain("only 1 of 4 voters")
  })

  test("the simulator's Raft checker takes no voter for removed if the leader has no status", () => {
    const { write, leads } = withChecker()
    const config = { voters: [...IDS, "d"], learners: [] }
    const append = [{ type: "config", index: 1, term: 1, config } as const]
    for (const at of [0, 1]) write(at, { hard: hard(1), append })

    expect(leads(0, 1, 1)).toContain("only 2 of 4 voters")
  })

  test("the simulator's Raft checker reports a leader that lacks a committed entry, and a member that deletes one", () => {
    const { write, leads } = withChecker()
    for (const at of [0, 1]) write(at, { hard: hard(1), append: [entry(1, 1)] })
    leads(0, 1, 1)
    write(2, { hard: hard(2) })

    expect(leads(2, 2, 0)).toContain("leads 2 without 1/1 x")
    expect(write(1, { truncateFrom: 1 })).toContain("which is committed")
  })

  test("the simulator's Raft checker reports a leader that truncates its own log", () => {
    const { write, leads } = withChecker()
    write(0, { hard: hard(1), append: [entry(1, 1)] })
    leads(0, 1, 0)

    expect(write(0, { truncateFrom: 1 })).toContain("cuts its log")
  })

  test("the simulator's Raft checker reports a vote that the member has not recorded", () => {
    const { write, grants } = withChecker()
    write(0, { hard: { term: 1, votedFor: "b" } })

    expect(grants(0, 1, 1)).toBe(null)
    expect(() => grants(0, 2, 1)).toThrow("votes for b and c")
  })

  test("the simulator's Raft checker reports two different states after the same entry", () => {
    const { write } = withChecker()
    const config = { voters: IDS, learners: [] }
    const state = genesisState("5eed".repeat(8), [])
    const said = [state, { ...state, failures: 1 }].map((one, at) => {
      write(at, { hard: hard(1), append: [entry(1, 1)] })
      const value = { index: 1, term: 1, config, data: encodeState(one) }
      return write(at, { snapshot: { value, keepTail: true } })
    })

    expect(said[0]).toBe(null)
    expect(said[1]).toContain("another state after entry 1")
  })
})
