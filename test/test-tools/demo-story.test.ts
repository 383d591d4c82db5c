import { expect, test } from "vitest"

import { DemoActivityLog } from "../../cluster/demo/web/activity-log.ts"

const CALM = {
  epoch: 1,
  generation: 4,
  stage: "ready" as const,
  quorum: true,
  leader: "desktop",
  raft: { term: 1 },
  holder: null as string | null,
  life: { untilMs: 10_000 },
  members: [
    { id: "desktop", state: "up" },
    { id: "laptop", state: "up" },
  ],
}

test("the demonstration reports the leader, and a long refresh once", () => {
  const activity = new DemoActivityLog()
  const held = { ...CALM, holder: "laptop" }
  for (const atMs of [0, 100, 1_700, 9_000]) activity.viewChanged(atMs === 0 ? CALM : held, atMs)

  expect(activity.story.map(({ what, who }) => [what, who])).toEqual([
    ["leads", "desktop"],
    ["lock", "laptop"],
  ])
})

test("the demonstration does not report again that the user has stopped a device", () => {
  const activity = new DemoActivityLog()
  const killed = CALM.members.map((one) =>
    one.id === "laptop" ? { ...one, state: "killed" } : one,
  )
  activity.viewChanged(CALM, 0)
  activity.viewChanged({ ...CALM, members: killed }, 100)
  activity.viewChanged(CALM, 200)

  expect(activity.story.map(({ what }) => what)).toEqual(["leads"])
})

test("the demonstration reports each local refresh, and the return to the shared login", () => {
  const activity = new DemoActivityLog()
  const states = [
    { standby: "active" },
    { standby: "active", fallbackRefreshes: 1 },
    { standby: "active", fallbackRefreshes: 1 },
    { standby: "active", fallbackRefreshes: 2 },
    { standby: "ready", fallbackRefreshes: 2 },
    null,
    { standby: "ready" },
  ] as const
  for (const state of states) activity.memberChanged("laptop", state, 0)

  expect(activity.story.map(({ what }) => what)).toEqual(["local", "local", "rejoined"])
})
