import { expect, test } from "vitest"

import { applyLevel, outdatedError } from "../../../../src/core/refresh/state/levels.ts"
import { state } from "../fixtures.ts"

function changeLevel(from: number, to: number, announced: number | null = to) {
  return applyLevel({ ...state(), level: from }, { type: "level", level: to }, announced)
}

test.each([
  ["raise the level by one, even beyond what this release reads", 8, 9],
  ["repeat level 2", 2, 2],
])("an entry may %s", (_, from, to) => {
  expect(changeLevel(from, to)).toMatchObject({ level: to })
})

test.each([
  ["repeat level 1", 1, 1],
  ["skip a level", 1, 3],
  ["lower the level", 2, 1],
])("an entry may not %s", (_, from, to) => {
  expect(changeLevel(from, to)).toBe("not-allowed")
})

test("an entry raises the level only if the name of its proposal says so", () => {
  expect(changeLevel(1, 2, null)).toBe("not-allowed")
})

test("an outdated program names the release that it needs, if that is known", () => {
  expect(outdatedError("0.9.0").hint).toContain("Update quorate to 0.9.0 or newer on this machine")
  expect(outdatedError().hint).toContain("Update quorate on this machine")
})
