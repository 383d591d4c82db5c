import { expect, test } from "vitest"

import { isSameStage, isStatusNews } from "../../../src/core/status/compare.ts"

const DESK = { id: "desk.1", name: "desk", connected: true, self: true, lastSeen: 1_000 }
const STATUS = {
  stage: "ready",
  cause: null,
  suspects: [],
  members: [DESK],
  generation: 1,
  expiresAt: 5_000,
} as const

test.each<[string, object, boolean]>([
  ["a field that is undefined instead of absent", { standby: undefined }, false],
  ["a time that has moved by less than a second", { expiresAt: 5_999 }, false],
  ["a later sign of life", { members: [{ ...DESK, lastSeen: 99_000 }] }, false],
  ["a time that has moved by a second", { expiresAt: 6_000 }, true],
  ["a device that was never seen", { members: [{ ...DESK, lastSeen: null }] }, true],
  ["the next generation", { generation: 2 }, true],
  ["another device", { members: [DESK, { ...DESK, id: "laptop.1" }] }, true],
  ["a new field", { storageWitness: "ok" }, true],
])("whether a status is news: %s", (_, change, isNews) => {
  const changed = { ...STATUS, ...change }

  expect([isStatusNews(STATUS, changed), isStatusNews(changed, STATUS)]).toEqual([isNews, isNews])
})

test("the first status is news, and so is its stage", () => {
  expect([isStatusNews(null, STATUS), isSameStage(null, STATUS)]).toEqual([true, false])
})

test("a stage is the same only with the same cause", () => {
  expect(isSameStage(STATUS, { stage: "ready", cause: null })).toBe(true)
  expect(isSameStage(STATUS, { stage: "ready", cause: "no_quorum" })).toBe(false)
})
