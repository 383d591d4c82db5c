import { expect, test } from "vitest"

import { DemoActivityLog } from "../../cluster/demo/web/activity-log.ts"

const CALM = {
  epoch: 1,
  generation: 4,
  stage: "ready" as const,
  quorum: true,
  leader: "desktop",
  holder: null as string | null,
  life: { untilMs: 10_000 },
  members: [
    { id: "desktop", state: "up" },
    { id: "laptop", state: "up" },
  ],
}

test("the demonstration also tells who leads, and once if a turn has no answer", () => {
  const activity = new DemoActivityLog()
  const held = { ...CALM, holder: "laptop" }
  for (const atMs of [0, 100, 1_700, 9_000]) activity.viewChanged(atMs === 0 ? CALM : held, atMs)

  expect(activity.story.map(({ what, who }) => [what, who])).toEqual([
    ["leads", "desktop"],
    ["turn", "laptop"],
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
