import { inspect } from "node:util"

import { expect, test } from "vitest"

import { withPrintableText } from "../../../src/session/login/printed-step.ts"

test("a step of a login prints as a sentence, but stays an object for programs", () => {
  const step = {
    type: "code",
    userCode: "ABCD-1234",
    url: "https://login.example/device",
    completeUrl: null,
    expiresAt: 1,
  } as const

  const shown = withPrintableText({ ...step })

  expect(inspect(shown)).toBe(
    "Open https://login.example/device on any device and enter the code ABCD-1234",
  )
  expect(Reflect.apply(String, null, [shown])).toBe(inspect(shown))
  expect(shown).toEqual(step)
  expect(JSON.parse(JSON.stringify(shown))).toEqual(step)
})
