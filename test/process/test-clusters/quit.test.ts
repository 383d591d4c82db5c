// What a cluster of real members does when one of them quits. The single steps are tested in
// test/member/membership/leave.test.ts.

import { expect, test } from "vitest"

import { withDevices } from "../../../bench/devices.ts"
import { becomesQuiet, leaderOf } from "../../../bench/quiet.ts"

test(
  "a leader that quits hands leadership over, even in an idle cluster",
  { tags: "full" },
  async () => {
    await withDevices(3, async ({ members }) => {
      expect(await becomesQuiet(members, 60_000)).toBe(true)
      const before = await leaderOf(members)
      const others = members.filter((one) => one !== before)

      await before.close()

      expect(others).toContain(await leaderOf(others))
    })
  },
)
