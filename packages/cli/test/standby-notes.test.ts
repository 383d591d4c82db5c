import { expect, test } from "vitest"

import { notesAfterStandby } from "../src/commands/login/standby.ts"

test("after a standby login the user is told if the shared login has ended, also without proof", () => {
  const ended = { stage: "relogin", quorum: true } as const

  expect(notesAfterStandby({ ...ended, singleGrant: true }).join()).toMatch(
    /has revoked the shared login.*quorate login,.*quorate witness URL/,
  )
  expect(notesAfterStandby(ended).join()).toMatch(
    /no longer valid.*quorate login,.*may allow only one login.*quorate witness URL/,
  )
  expect(notesAfterStandby({ stage: "ready", quorum: true })).toEqual([])
})
