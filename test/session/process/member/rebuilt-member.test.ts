// A member is built again after `quorate witness`, a readmission or a full disk. Its process stays
// the primary, because another process may lack its environment, such as the keys of a bucket.

import { join } from "node:path"

import { expect, onTestFinished, test } from "vitest"

import { systemClock } from "../../../../src/io/machine/clock.ts"
import { machineLock } from "../../../../src/io/machine/lock.ts"
import { openProfileDirectory } from "../../../../src/io/machine/profile.ts"
import { PrimaryElection } from "../../../../src/session/process/election/primary-election.ts"
import { isPosix } from "../../../helpers/portable.ts"
import { FakeMember } from "../../../io/machine/fake-member.ts"
import { testDirectory } from "../../../io/storage/directory.ts"

/** A primary process, and a rival that asks for the lock as soon as a member has closed it. */
async function primaryAndRival(whileStarting = (_rebuild: () => void) => {}) {
  const directory = openProfileDirectory(join(testDirectory(), "p"))
  const rival = machineLock(directory.hostLock)
  const seen = {
    builds: 0,
    rivalWon: false,
    rebuild: () => {},
    whileClosing: (): unknown => null,
    failure: null as Error | null,
  }
  const election = new PrimaryElection({
    directory,
    clock: systemClock,
    random: Math.random,
    host: async (lock, { reopen: rebuild }) => {
      const close = async () => {
        await seen.whileClosing()
        lock.close()
        seen.rivalWon ||= rival.tryAcquire()
      }
      if (seen.failure !== null) {
        await close()
        throw seen.failure
      }
      seen.builds += 1
      seen.rebuild = rebuild
      if (seen.builds === 1) whileStarting(rebuild)
      return { coordinator: new FakeMember(), changeProfile: () => Promise.resolve(), close }
    },
    prepare: () => {},
    patienceMs: 1_000,
    isShortLived: false,
    log: null,
  })
  onTestFinished(() => election.coordinator.close().finally(() => rival.close()))
  await election.take()
  return { election, rival, seen }
}

/** The members of these tests start and close without waiting for anything. */
const settled = () => new Promise(setImmediate)

test("no other process gets the lock while the member is built again", async () => {
  const { election, seen } = await primaryAndRival()

  for (const builds of [2, 3]) {
    seen.rebuild()
    await settled()
    expect(seen).toMatchObject({ builds, rivalWon: false })
    expect(election.role).toBe("primary")
  }

  await election.coordinator.close()
  expect(seen.rivalWon).toBe(true)
})

test("a member that asks twice is built once", async () => {
  const { election, seen } = await primaryAndRival()
  const { rebuild } = seen

  rebuild()
  rebuild()
  await settled()
  rebuild()

  await settled()
  expect(election.role).toBe("primary")
  expect(seen.builds).toBe(2)
})

test("a member that asks while it starts is built again", async () => {
  const { election, seen } = await primaryAndRival((rebuild) => rebuild())

  await settled()

  expect(election.role).toBe("primary")
  expect(seen).toMatchObject({ builds: 2, rivalWon: false })
})

test("a session that closes between two members releases the lock after the old one", async () => {
  const { election, rival, seen } = await primaryAndRival()
  const oldMember = Promise.withResolvers<void>()
  seen.whileClosing = () => oldMember.promise
  let closed: Promise<void> | undefined
  election.coordinator.subscribe(() => void (closed ??= election.coordinator.close()))

  seen.rebuild()
  await settled()
  const wasFree = rival.tryAcquire()
  oldMember.resolve()
  await closed

  expect([wasFree, rival.tryAcquire()]).toEqual([false, true])
  expect(seen.builds).toBe(1)
})

test("a member that asks while its session closes doesn't keep the lock", async () => {
  const { election, rival, seen } = await primaryAndRival()
  seen.whileClosing = seen.rebuild

  await election.coordinator.close()

  expect(rival.tryAcquire()).toBe(true)
})

test.runIf(isPosix)("a member that asks after Ctrl-Z doesn't keep the lock", async () => {
  // With a handler of the application, the library doesn't suspend this process.
  const handler = () => {}
  process.on("SIGTSTP", handler)
  onTestFinished(() => void process.off("SIGTSTP", handler))
  const { seen } = await primaryAndRival()
  seen.whileClosing = seen.rebuild

  process.emit("SIGTSTP")

  // The library removes its listener at the moment when it would suspend the process.
  await expect.poll(() => process.listeners("SIGTSTP")).toEqual([handler])
  expect(seen).toMatchObject({ builds: 1, rivalWon: true })
})

test("a member that can't be built again leaves the lock to other processes", async () => {
  const { seen } = await primaryAndRival()
  seen.failure = new Error("the disk is full")

  seen.rebuild()

  await settled()
  expect(seen.rivalWon).toBe(true)
})
