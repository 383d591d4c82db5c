import { expect, test } from "vitest"

import {
  describeLogin,
  describeOutlook,
  type OutlookStatus,
} from "../../../src/core/status/if-closed-texts.ts"

const ENGLISH = { language: "en", self: "this laptop", time: (ms: number) => `${ms} ms` } as const
const CHINESE = { ...ENGLISH, language: "zh-Hans", self: "此电脑" } as const
const MEMBERS = [
  { id: "a", name: "laptop", connected: true, self: true, capability: "full" },
  { id: "b", name: "desk", connected: true, self: false, capability: "full" },
] as const

const closing = (cause: string | null, from: number | null = null): OutlookStatus => ({
  members: MEMBERS,
  ifClosed: { successors: cause === null ? ["b"] : [], cause, from },
  irreplaceable: ["a"],
})

test.each([
  [
    "command",
    5,
    "If this laptop closes now, no device can take over until 5 ms. After that, desk takes over.",
  ],
  ["behind", null, "If this laptop closes now, desk can't take over yet. Wait a moment."],
  [
    "command",
    null,
    "If this laptop closes now, no device can take over, because no program keeps running on desk.",
  ],
  [
    "in_doubt",
    null,
    "If this laptop closes now, no device can take over, because it is unknown whether the last refresh worked.",
  ],
  ["of_a_later_release", null, "If this laptop closes now, no device can take over."],
])("with the cause %s (from %s) the user reads who carries on", (cause, from, closes) => {
  expect(describeOutlook(closing(cause, from), ENGLISH).closes).toBe(closes)
  expect(describeOutlook(closing(cause, from), CHINESE).closes).toMatch(/^如果此电脑现在关闭/)
})

test("a device with the deciding vote promises a hand-over only if quorate quits", () => {
  const closes = (status: OutlookStatus) => describeOutlook(status, ENGLISH).closes

  expect(closes({ ...closing(null), irreplaceable: [] })).toBe(
    "If this laptop closes now, desk takes over.",
  )
  expect(closes(closing(null))).toBe("If quorate quits on this laptop now, desk takes over.")
  expect(closes(closing("no_signal"))).toMatch(/desk can take over\. A sleep may leave no time/)
  expect(describeOutlook(closing("no_signal"), CHINESE).closes).toContain("睡眠")
})

test.for(["refreshing", "behind", "no_signal", "command"])(
  "the sentence for %s names a device even if none is connected",
  (cause) => {
    const closes = (members: OutlookStatus["members"]) =>
      describeOutlook({ ...closing(cause), members }, ENGLISH).closes

    expect(closes([MEMBERS[0], { ...MEMBERS[1], connected: false }])).toContain(" desk")
    expect(closes([MEMBERS[0]])).toContain(" another device")
  },
)

test("a successor that may be off isn't said to take over now", () => {
  const status = { ...closing(null), members: [MEMBERS[0], { ...MEMBERS[1], connected: false }] }

  expect(describeOutlook(status, ENGLISH).closes).toBe(
    "If this laptop closes now, desk can continue with the storage witness.",
  )
})

test("the status only mentions a power failure if others would carry on", () => {
  const { vanishes } = describeOutlook(closing(null), ENGLISH)

  expect(vanishes).toBe(
    "If this laptop loses power or its network, refreshes stop until it is back.",
  )
  expect(describeOutlook(closing("alone"), ENGLISH).vanishes).toBeNull()
  expect(describeOutlook({ members: MEMBERS }, ENGLISH).closes).toBe(null)
})

test.each([
  [{ account: "ada", server: "https://login.example/t" }, "ada at login.example"],
  [{ server: "login.example" }, "Login at login.example"],
  [{ account: "ada" }, "ada"],
  [{}, null],
])("the login %j is called %j", (login, name) => {
  expect(describeLogin(login, "en")).toBe(name)
})
