// Listeners get one event for each attempt to refresh, at the member that made it, with the result.

import { expect, test } from "vitest"

import type { AttemptEvent } from "../../../src/core/ports/coordinator.ts"
import { Scenario } from "../../../cluster/simulate/scenario/scenario.ts"

function attemptsOf(cluster: Scenario, at: number): AttemptEvent[] {
  const events: AttemptEvent[] = []
  cluster.at(at).subscribe((event) => {
    if (event.type === "attempt") events.push(event)
  })
  return events
}

test("the member that refreshed emits the event, with the duration of the request and of its refresh lock", async () => {
  const cluster = await Scenario.loggedIn()
  const [first, second] = [attemptsOf(cluster, 0), attemptsOf(cluster, 1)]
  cluster.world.setRoute({ slowMs: 1_000 })

  cluster.demand(0)
  await cluster.until("all have it", () => cluster.all("1.2"))

  const granted = { type: "attempt", outcome: "granted", cause: null, epoch: 1, generation: 1 }
  expect(first).toEqual([expect.objectContaining(granted)])
  expect(first[0]?.durationMs).toBeGreaterThan(900)
  expect(first[0]?.waitedMs).toBeGreaterThan(0)
  expect(second).toEqual([])
})

test("each failed refresh at a busy server emits one event", async () => {
  const cluster = await Scenario.loggedIn({ members: 1 })
  const events = attemptsOf(cluster, 0)
  cluster.world.server.setFaults({ throttled: true, retryAfterSeconds: 5 })

  cluster.demand(0)
  await cluster.until("it was asked twice", () => cluster.world.server.counts.posts === 2)
  cluster.world.server.setFaults({ throttled: false })
  await cluster.until("it has the next token", () => cluster.all("1.2"))

  expect(events.map(({ outcome }) => outcome)).toEqual(["retry-later", "retry-later", "granted"])
})

test("an attempt whose refresh worker died is reported by the next run, without a duration", async () => {
  const cluster = await Scenario.loggedIn({ courierSurvives: false })
  cluster.world.setRoute({ slowMs: 1_000 })
  cluster.demand(0)
  await cluster.until("it is sent", () => cluster.member(0).carrying)
  await cluster.runFor(300)
  cluster.member(0).crash()
  cluster.member(0).start()
  const events = attemptsOf(cluster, 0)

  await cluster.until("all know of the doubt", () =>
    cluster.running.every((one) => one.status().inDoubtSince !== null),
  )
  const toldAtMs = cluster.status(1).inDoubtSince
  await cluster.runFor(60_000)

  const doubt = { outcome: "in-doubt", cause: "courier_died", durationMs: null, waitedMs: null }
  expect(events).toEqual([expect.objectContaining(doubt)])
  expect(cluster.status(1).inDoubtSince).toBe(toldAtMs)
})
