import { expect, test } from "vitest"

import { Fleet } from "./fleet.ts"

test.each([false, true])(
  "after the pause of its virtual machine, a process refreshes once (no `Date`: %s)",
  async (hidesDate) => {
    const fleet = new Fleet({ processes: 1 })
    fleet.world.setRoute({ hidesDate })
    await fleet.logIn()
    await fleet.runFor(5_000)
    const leftMs = (): number => (fleet.login(0).status().expiresAt ?? 0) - fleet.world.wallMs()

    await fleet.process(0).pauseFor(9 * 3_600_000)

    expect(leftMs()).toBeLessThan(0)
    for (let calls = 0; calls < 20; calls += 1) {
      if (leftMs() <= 0) fleet.need(0)
      await fleet.runFor(3_000)
    }
    expect(fleet.world.server.counts).toMatchObject({ posts: 1 })
    expect(leftMs()).toBeCloseTo(540_000, -4)
  },
)
