import { describe, expect, test } from "vitest"

import { stageTexts, type StageTexts } from "../../../src/core/status/texts.ts"

const ENGLISH = stageTexts("en")
const CHINESE = stageTexts("zh-Hans")
const HAN = /\p{Script=Han}/u

/** Every text with its name, such as `details.stuck`. */
function named(texts: typeof ENGLISH): readonly (readonly [string, string | null])[] {
  const of = (group: "titles" | "details" | "actions") =>
    Object.entries(texts[group]).map(([name, text]) => [`${group}.${name}`, text] as const)
  return [
    ...of("titles"),
    ...of("details"),
    ...of("actions"),
    ["open", texts.open],
    ["elsewhere", texts.elsewhere],
    ["or", texts.or],
  ]
}
const placeholders = (text: string | null): string => (text?.match(/\{\w+\}/g) ?? []).join(" ")

describe("the texts of the status", () => {
  test.each(named(ENGLISH).filter(([, text]) => text !== null))(
    "the English text %s is English",
    (_, text) => {
      expect(text).toMatch(/[a-z]{2}/)
      expect(text).not.toMatch(HAN)
    },
  )

  test.each(named(CHINESE).filter(([, text]) => text !== null))(
    "the Chinese text %s is Chinese",
    (_, text) => {
      expect(text).toMatch(HAN)
    },
  )

  test("the texts have the same names and placeholders in both languages", () => {
    const shape = (texts: typeof ENGLISH) =>
      named(texts).map(([name, text]) => [name, text === null, placeholders(text)])

    expect(shape(CHINESE)).toEqual(shape(ENGLISH))
  })

  test("the texts have no other placeholders than device, code and time", () => {
    const known = new Set(["", "{device}", "{code}", "{time}"])

    expect(named(ENGLISH).filter(([, text]) => !known.has(placeholders(text)))).toEqual([])
  })

  test("the texts are English by default", () => {
    expect(stageTexts()).toEqual(ENGLISH)
  })

  test("an application can replace single texts, and the others stay", () => {
    const own = stageTexts("en", { titles: { ready: "Fine" }, or: "/" })

    expect(own).toEqual({ ...ENGLISH, titles: { ...ENGLISH.titles, ready: "Fine" }, or: "/" })
  })
})

test("a translation of 0.5.0, which lacks the texts of the standby login, gets them in English", () => {
  const { and, standby, standbyWarning, titles, ...rest } = stageTexts()
  const { standby: title, ...olderTitles } = titles
  const older: StageTexts = { ...rest, titles: olderTitles, or: " oder " }

  expect(stageTexts("en", older)).toMatchObject({
    and,
    or: " oder ",
    standby,
    standbyWarning,
    titles: { standby: title },
  })
})
