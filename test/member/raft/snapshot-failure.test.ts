// The disk fails while a member deletes old records after a refresh, or while a user waits.

import { expect, test } from "vitest"

import { Scenario } from "../../../cluster/simulate/scenario/scenario.ts"

// Found by the model. The record was gone but the refresh lock wasn't. After a restart the member
// reported a doubt about a pair that the log already had.
test("the response of a refresh stays in the journal if the snapshot with its pair could not be written", async () => {
  const cluster = await Scenario.loggedIn()
  await cluster.runFor(1_000)
  const { disk } = cluster.member(0)
  const rows = (): readonly string[] =>
    [...disk.content.attempts.values()].map(({ record }) => record.type)
  cluster.demand(0, true)
  await cluster.until("all have its pair", () => cluster.all("1.2"))
  const before = disk.content.persisted?.snapshot.index
  disk.plan(1, { type: "io-error", written: false })
  await cluster.runFor(1_000)

  expect(disk.content.persisted?.snapshot.index).toBe(before)
  expect(rows()).toEqual(["answered"])
})

// The error once said that the session had been closed.
test("a login fails with a store error if the disk fails during it", async () => {
  const cluster = await Scenario.loggedIn()
  cluster.member(0).disk.plan(1, { type: "io-error", written: false })

  await expect(cluster.login(0)).rejects.toMatchObject({ kind: "store" })
})
