import { expect, test } from "vitest"

import { previewText } from "../src/commands/repair/recover.ts"
import type { MemberStatus } from "../../../src/session/contracts/types.ts"
import { SETTLED } from "./samples.ts"

const device = (name: string, connected: boolean): MemberStatus => ({
  id: `${name}.1`,
  name,
  self: name === "desk",
  role: "voter",
  capability: "full",
  connected,
  generation: 1,
  lastSeen: null,
})
const POSSIBLE = {
  type: "possible",
  best: "desk.1",
  holder: null,
  survivors: [{ id: "desk.1", epoch: 1, generation: 1, term: 1, index: 1 }],
} as const

test("`recover` names the lost devices, and those that answer but can't decide after a restore", () => {
  const members = [device("desk", true), device("laptop", true), device("server", false)]
  const text = previewText(POSSIBLE, { ...SETTLED, members })

  expect(text.split("\n").slice(0, 4)).toEqual([
    "These devices are reachable:",
    '  "desk"',
    '  "laptop", which was restored from a backup',
    'These are not: "server".',
  ])
  expect(previewText(POSSIBLE, { ...SETTLED, members: members.slice(0, 2) })).not.toContain("lost")
})

test("`recover` names a device that is refused as outdated, and the risk", () => {
  const members = [
    device("desk", true),
    { ...device("laptop", false), turnedAway: "wrong_version" },
  ]

  expect(previewText(POSSIBLE, { ...SETTLED, members })).toMatch(
    /These are not: "laptop"\. The version of quorate on "laptop" is too old .* sent twice\./,
  )
})
