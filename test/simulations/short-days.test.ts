// Every short day of two computers that never meet. `npm run test:full` tries four steps.

import { expect, test } from "vitest"

import { reportShortDays } from "../../cluster/simulate/short-days-report.ts"

test("any two steps keep the judge's rules", { tags: "long" }, async () => {
  const lines: string[] = []

  await reportShortDays({ depth: 2, workers: 1, print: (line) => lines.push(line) })

  expect(lines.filter((line) => line.startsWith("failed"))).toEqual([])
  expect(lines).toContainEqual(
    expect.stringMatching(/up to 2 steps: .*days \d{3}.*situations \d{3}/),
  )
})
