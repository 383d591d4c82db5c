import { expect, test } from "vitest"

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
