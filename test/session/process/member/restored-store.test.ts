// Real files that are overwritten in place, as `cp` and `rsync --inplace` do. The store keeps its
// inode, but has forgotten what the member had promised.

import {
  copyFileSync,
  cpSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from "node:fs"
import { dirname, join, resolve } from "node:path"
import { expect, test } from "vitest"
import { genesis } from "../../../../src/core/raft/durability.ts"
import type { Write } from "../../../../src/core/raft/types.ts"
import { rendezvous } from "../../../../src/io/machine/local-addresses.ts"
import {
  type CheckedStore,
  checkStoreForRestore,
} from "../../../../src/session/process/member/restored-store.ts"
import { sqliteStorage } from "../../../../src/io/storage/sqlite.ts"
import { testDirectory } from "../../../io/storage/directory.ts"

const noop = (index: number, term: number) => ({ type: "noop", index, term }) as const

/** The store of the member `a`. Each call of `run` opens it, writes to it and closes it. */
function profile(voters: readonly string[]) {
  const directory = testDirectory()
  const at = (name: string): string => resolve(directory, name)
  const file = at("state.db")
  const folder = at("notes")
  const notes = rendezvous(folder)
  const found = (cluster: string): void => {
    const storage = sqliteStorage(file)
    storage.writeBlob("genesis", Buffer.from(cluster, "utf8"))
    storage.bootstrap(genesis({ voters, learners: [] }, new Uint8Array()))
    storage.close()
  }
  found("a cluster")
  const runAt = (name: string, ...writes: readonly Omit<Write, "seq">[]): CheckedStore => {
    const checked = checkStoreForRestore(sqliteStorage(at(name)), at(name), "a", notes)
    for (const [seq, write] of writes.entries()) checked.storage.commit({ seq: seq + 1, ...write })
    checked.storage.close()
    return checked
  }
  return {
    file,
    folder,
    found,
    runAt,
    run: (...writes: readonly Omit<Write, "seq">[]) => runAt(file, ...writes),
    copy: (from: string, to: string) => copyFileSync(at(from), at(to)),
    remove: (name: string) => rmSync(at(name)),
    note: () => readFileSync(join(folder, readdirSync(folder)[0] ?? ""), "utf8"),
    breakNotes: () => {
      rmSync(folder, { recursive: true })
      writeFileSync(folder, "")
    },
  }
}

const ENTRIES = { hard: { term: 1, votedFor: "b" }, append: [noop(1, 1), noop(2, 1)] }

test.each<readonly [string, Omit<Write, "seq">]>([
  ["an entry", { append: [noop(3, 1)] }],
  ["a term", { hard: { term: 2, votedFor: null } }],
  ["a vote", { hard: { term: 2, votedFor: "c" } }],
])("a store is recognized as restored if it lacks %s", (_, write) => {
  const { copy, file, run } = profile(["a", "b", "c"])
  run(ENTRIES)
  copy("state.db", "backup.db")
  const { ino } = statSync(file)
  expect(run(write).isRestored).toBe(false)

  copy("backup.db", "state.db")

  expect(statSync(file).ino).toBe(ino)
  expect(run().isRestored).toBe(true)
  // It counts as restored until the cluster has let the member in again. Nothing is written to it
  // before that.
  expect(run().isRestored).toBe(true)
})

/** Returns a function that writes the files of now over the existing ones, as `cp -a` does. */
function backUp(folder: string): () => void {
  const backup = testDirectory()
  cpSync(folder, backup, { recursive: true })
  return () => {
    const files = readdirSync(backup, { recursive: true, withFileTypes: true })
    for (const { name, parentPath } of files.filter((one) => one.isFile()))
      writeFileSync(
        join(parentPath.replace(backup, folder), name),
        readFileSync(join(parentPath, name)),
      )
  }
}

test.for([{ voters: ["a"] }, { voters: ["a", "b", "c"] }])(
  "a backup that replaces the note too is recognized, with the voters $voters",
  ({ voters }) => {
    const { file, folder, run } = profile(voters)
    run(ENTRIES)
    const restore = backUp(dirname(file))
    run({ append: [noop(3, 1)] })

    restore()

    expect([run().isRestored, run().isRestored]).toEqual([true, true])
    run({ hard: { term: 2, votedFor: null } })
    expect([run().isRestored, readdirSync(folder).length]).toEqual([false, 2])
  },
)

test("neither a current backup nor one of only the notes makes a store look restored", () => {
  const { file, folder, run } = profile(["a", "b", "c"])
  run(ENTRIES)
  const restoreNotes = backUp(folder)
  run({ append: [noop(3, 1)] })

  backUp(dirname(file))()
  expect(run().isRestored).toBe(false)
  restoreNotes()
  expect(run().isRestored).toBe(false)
})

test("a marker that has missed a truncation, by a power failure or an older release, is ignored", () => {
  const { folder, run } = profile(["a", "b", "c"])
  const marker = (): string =>
    join(folder, readdirSync(folder).find((name) => name.includes("@")) ?? "")
  run(ENTRIES, { hard: { term: 2, votedFor: null } })
  const before = marker()
  run({ truncateFrom: 2 })

  renameSync(marker(), before)

  expect(run({ hard: { term: 2, votedFor: "c" } }).isRestored).toBe(false)
  expect(readdirSync(folder).map((name) => name.split("@")[1])).toEqual([undefined, "2.1"])
})

test("a store is not taken for a restored one after a leader has truncated it or it was compacted", () => {
  const { run } = profile(["a", "b", "c"])
  run(ENTRIES, { hard: { term: 2, votedFor: null }, truncateFrom: 2 })
  expect(run({ append: [noop(2, 2)] }).isRestored).toBe(false)
  const value = { index: 2, term: 2, config: { voters: ["a", "b", "c"], learners: [] } }
  run({ snapshot: { value: { ...value, data: new Uint8Array(1) }, keepTail: true } })

  expect(run().isRestored).toBe(false)
})

test("a restored store of the only member is also recognized, until something is written to it", () => {
  const { copy, run } = profile(["a"])
  run(ENTRIES)
  copy("state.db", "backup.db")
  run({ append: [noop(3, 1), noop(4, 1)] })
  copy("backup.db", "state.db")

  expect(run().isRestored).toBe(true)
  expect(run({ append: [noop(3, 1)] }).isRestored).toBe(true)
  expect(run().isRestored).toBe(false)
})

test("a backup from before a recovery, which gave the member a new ID, is recognized, too", () => {
  const { copy, file, folder, run } = profile(["a"])
  run(ENTRIES)
  copy("state.db", "backup.db")
  const { storage } = checkStoreForRestore(sqliteStorage(file), file, "a", rendezvous(folder))
  const recovered = genesis({ voters: ["a.2"], learners: [] }, new Uint8Array())
  storage.replace(recovered, Buffer.from("a.2"))
  storage.close()
  copy("backup.db", "state.db")

  expect(run().isRestored).toBe(true)
})

test("the note about a store is kept outside of it, and says how far the store has come", () => {
  const { file, note, run } = profile(["a"])
  run(ENTRIES)

  expect(JSON.parse(note())).toMatchObject({ term: 1, votedFor: "b", index: 2, file })
})

test("a store that was founded again is not compared with the note about the old one", () => {
  const { file, found, remove, run } = profile(["a"])
  run(ENTRIES)
  remove(file)
  found("another cluster")

  expect(run().isRestored).toBe(false)
})

test("notes about stores that nobody has used for a year are deleted when a new store is created", () => {
  const { file, folder, found, remove, run } = profile(["a"])
  run(ENTRIES)
  const [old = ""] = readdirSync(folder)
  for (const name of readdirSync(folder)) utimesSync(join(folder, name), 0, 0)
  remove(file)
  found("another cluster")
  run(ENTRIES)

  expect(readdirSync(folder)).toEqual(Array(2).fill(expect.not.stringContaining(old)))
})

test("a store can be used even if its note can be neither written nor read", () => {
  const { breakNotes, run } = profile(["a", "b", "c"])
  run(ENTRIES)
  breakNotes()

  expect(run({ append: [noop(3, 1)] }).isRestored).toBe(false)
})

test("a store is not taken for a restored one if its note could not be written before a leader truncated it", () => {
  const { file, folder, run } = profile(["a", "b", "c"])
  run(ENTRIES)
  const onFullDisk = { ...rendezvous(folder), write: () => false }
  const { storage } = checkStoreForRestore(sqliteStorage(file), file, "a", onFullDisk)
  storage.commit({ seq: 1, truncateFrom: 2 })
  storage.close()

  expect(run().isRestored).toBe(false)
})

// These two need the ID of the boot and the time of a file's birth.
test.runIf(process.platform === "linux")(
  "a copy of the only member's folder is doubted while the original exists, and only at its first start",
  () => {
    const { copy, file, remove, run, runAt } = profile(["a"])
    run(ENTRIES)
    copy("state.db", "copy.db")
    expect(runAt("copy.db").isMoved).toBe(true)
    expect(runAt("copy.db", { append: [noop(3, 1), noop(4, 1)] }).isMoved).toBe(true)
    expect(runAt("copy.db").isMoved).toBe(false)
    // What happened to the copy has no effect on the original.
    expect(run({ append: [noop(3, 1)] })).toMatchObject({ isRestored: false, isMoved: false })
    copy("state.db", "moved.db")
    remove(file)

    expect(runAt("moved.db").isMoved).toBe(false)
  },
)

test.runIf(process.platform === "linux")(
  "a store of the only member that was restored with its note is doubted until the member has recorded what it found out",
  () => {
    const { breakNotes, copy, remove, run, runAt } = profile(["a"])
    run(ENTRIES)
    copy("state.db", "backup.db")
    remove("state.db")
    copy("backup.db", "state.db")

    expect(run()).toMatchObject({ isRestored: false, isMoved: true })
    run({ append: [noop(3, 1)] })
    expect(run().isMoved).toBe(false)
    // A current note about the old path proves that the folder was only moved.
    copy("state.db", "moved.db")
    remove("state.db")
    expect(runAt("moved.db").isMoved).toBe(false)
    breakNotes()
    expect(runAt("moved.db").isMoved).toBe(true)
  },
)

test("a disk that fails after a write ends the member, and not the process around it", async () => {
  const { file, folder, note } = profile(["a"])
  const storage = sqliteStorage(file)
  let hasFailed = false
  const failing: typeof storage = {
    ...storage,
    readBlob: (name) => {
      if (hasFailed) throw new Error("EIO")
      return storage.readBlob(name)
    },
  }
  const { storage: checked } = checkStoreForRestore(failing, file, "a", rendezvous(folder))

  checked.commit({ seq: 1, ...ENTRIES })
  hasFailed = true
  // The note is written in a callback of its own. An error there would end the test run.
  await new Promise((resolve) => setImmediate(resolve))

  expect(JSON.parse(note())).toMatchObject({ term: 1, index: 2 })
  expect(() => checked.close()).not.toThrow()
})
