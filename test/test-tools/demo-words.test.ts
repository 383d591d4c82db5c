import { expect, test } from "vitest"

import { allOrders } from "../../cluster/demo/web/orders.ts"
import { WORDS } from "../../cluster/demo/web/page/words.ts"
import { ASK_USER_AFTER_MS } from "../../src/core/standby/switch.ts"

test.each([
  ["en", "s"],
  ["zh", "秒"],
] as const)(
  "the fallback ladder in %s states the library's delay before a login",
  (language, unit) => {
    const [, count, shownUnit] = /(\d+) ([a-z]+|.)/.exec(WORDS[language]["step.prompt"] ?? "") ?? []

    expect([Number(count) * 1_000, shownUnit]).toEqual([ASK_USER_AFTER_MS, unit])
  },
)

test.each(["en", "zh"] as const)("each button has a line of its own in %s", (language) => {
  const actions = allOrders(["laptop"]).map((order) => order.do)
  const hints = actions.flatMap((action) => WORDS[language][`hint.${action}`] ?? [])

  expect(new Set(hints).size).toBe(actions.length)
})

test.each(["en", "zh"] as const)("texts in %s name only buttons that exist", (language) => {
  const words = WORDS[language]
  const labels = allOrders(["laptop"]).map((order) => words[`do.${order.do}`])
  const { voters: _legend, ...texts } = words
  const named = Object.values(texts).flatMap((text) => text.match(/(?<=“)[^”]+/g) ?? [])

  expect(named.filter((label) => !labels.includes(label))).toEqual([])
})
