// A disk is full for a while. The process that hosts the profile keeps running, and so must the
// member.

import { expect, test } from "vitest"

import { Cluster } from "../helpers/simulated-cluster.ts"

test("a member whose disk was full resumes by itself once there is room", async () => {
  const cluster = await Cluster.loggedIn()
  cluster.member(0).disk.fill(true)
  cluster.demand(1)
  await cluster.until("it has stopped", () => cluster.status(0).cause === "store_full")
  await cluster.until("the others go on", () => cluster.heads()[1] === "1.2")
  cluster.member(0).disk.fill(false)

  await cluster.until("all have the new token", () => cluster.all("1.2"))
  expect(cluster.world.server.counts).toMatchObject({ refreshes: 1, sentTwice: 0 })
})

test("a process whose disk failed does not use that disk again", async () => {
  const cluster = await Cluster.loggedIn()
  cluster.member(0).disk.plan(1, { type: "io-error", written: false })
  cluster.demand(1)
  await cluster.until("the others go on", () => cluster.heads()[1] === "1.2")
  await cluster.runFor(60_000)

  expect(cluster.status(0).cause).toBe("store_failed")
})
