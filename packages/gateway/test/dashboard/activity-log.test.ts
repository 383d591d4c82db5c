import { expect, test } from "vitest"

import { ActivityLog, type ClusterView } from "../../src/dashboard/activity-log.ts"

const CALM: ClusterView = {
  epoch: 1,
  generation: 4,
  stage: "ready",
  quorum: true,
  holder: null,
  life: { untilMs: 10_000 },
  members: [
    { id: "desktop", name: "desktop", state: "up" },
    { id: "laptop", name: "laptop", state: "up" },
  ],
}

/** Returns the messages that appear when the cluster goes through these states. */
function told(
  ...looks: readonly (readonly [atMs: number, view: Partial<ClusterView>])[]
): string[] {
  const activity = new ActivityLog()
  activity.viewChanged(CALM, 0)
  for (const [atMs, view] of looks) activity.viewChanged({ ...CALM, ...view }, atMs)
  return activity.story.map(({ ms, what, who }) => [what, who, ms].join(" ").trim())
}

test("the dashboard shows a refresh in one line, with the duration of its lock", () => {
  const refresh = told([100, { holder: "laptop" }], [140, { generation: 5 }])

  expect(refresh).toEqual(["refreshed laptop 40"])
})

test("the dashboard reports no login or refresh when a member that restarts reads its log", () => {
  const unknown = { epoch: 0, generation: 0 }

  expect(told([100, unknown], [200, { generation: 2 }], [300, {}])).toEqual([])
})

test("the dashboard doesn't time a refresh from an earlier lock", () => {
  const held = { holder: "laptop" }
  const next = { epoch: 2, generation: 4 }

  expect(told([100, held], [200, {}], [900, held], [940, { generation: 5 }])).toEqual([
    "refreshed laptop 40",
  ])
  expect(told([100, held], [200, next], [900, { ...next, generation: 5 }])).toEqual([
    "login",
    "refreshed",
  ])
})

test("the dashboard doesn't deny a token that is still valid", () => {
  expect(told([100, { stage: "connecting" }], [200, {}])).toEqual([])
})

test("the dashboard names the member whose vote has changed", () => {
  const laptop = (isVoter: boolean) => ({
    members: [{ id: "laptop", name: "laptop", state: "up", isVoter }],
  })

  expect(told([100, laptop(true)], [200, laptop(false)], [300, laptop(true)])).toEqual([
    "demoted laptop",
    "promoted laptop",
  ])
})

test("the dashboard reports a lost majority only if that lasts", () => {
  const without = { quorum: false }

  expect(told([100, without], [900, {}])).toEqual([])
  expect(told([100, without], [6_000, without], [7_000, {}])).toEqual(["lost-quorum", "quorum"])
})

test("the dashboard reports that a member has gone", () => {
  const members = [
    { id: "desktop", name: "desktop", state: "up" },
    { id: "laptop", name: "laptop", state: "away" },
  ]

  expect(told([100, { members }], [200, {}])).toEqual(["gone laptop", "back laptop"])
})

test("the dashboard says that all is well only when there is a valid token", () => {
  const over = { life: { untilMs: 100 } }
  const away = { ...over, stage: "connecting" as const }

  expect(told([200, away], [300, over], [400, away], [500, over], [600, {}])).toEqual([
    "stage",
    "ready",
  ])
})

test("the dashboard reports a new standby login, but not one that a starting member finds", () => {
  expect(told([100, { hasStandby: false }], [200, { hasStandby: true }])).toEqual(["standby"])
  expect(told([100, { hasStandby: true }])).toEqual([])
})

test("a standby login that outlasts a new shared login isn't new", () => {
  const [has, lacks] = [{ hasStandby: true }, { hasStandby: false }]

  expect(told([100, has], [200, lacks], [300, has])).toEqual([])
  expect(told([100, has], [200, lacks], [60_000, has])).toEqual(["standby"])
})

test("the last member keeps its vote, and a removed one keeps its name", () => {
  const vm = { id: "z6Mk1", name: "vm", state: "up" }
  const laptop = { id: "z6Mk2", name: "laptop", isVoter: false }
  const pair = (state: string) => ({
    members: [
      { ...vm, isVoter: true },
      { ...laptop, state },
    ],
  })

  expect(told([100, pair("away")], [200, pair("up")], [300, { members: [vm] }])).toEqual([
    "back laptop",
  ])
})
