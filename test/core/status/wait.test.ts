import { expect, test } from "vitest"

import type { StageStatus } from "../../../src/core/status/advice-types.ts"
import { describeStage } from "../../../src/core/status/describe.ts"
import { isInTrouble } from "../../../src/core/status/stage.ts"
import { statusAfter, untilNextPhaseMs, WaitTimer } from "../../../src/core/status/wait.ts"
import { laptopStatus } from "../refresh/fixtures.ts"

/** What the user sees at the edges of the phases. */
function bannersOf(status: StageStatus): readonly string[] {
  return [0, 4_999, 5_000, 13_999, 14_000, 30_000].map((waitedMs) => {
    const { actions, silent, text } = describeStage(statusAfter(status, waitedMs))
    if (silent) return "nothing"
    return text === "" && actions.length === 0 ? "title" : "cause"
  })
}

test.each<[string, Partial<StageStatus>]>([
  ["ECONNREFUSED", {}],
  ["in_doubt", {}],
  ["no_quorum", {}],
  ["no_quorum", { storageWitness: "unreachable" }],
])("%s with %j may pass, and is shown in stages", (cause, more) => {
  const banners = bannersOf({ ...laptopStatus("connecting", cause), ...more })

  expect(banners).toEqual(["nothing", "nothing", "title", "title", "cause", "cause"])
})

test.each<[string, Partial<StageStatus>]>([
  ["logged_out", {}],
  ["invalid_grant", { stage: "relogin" }],
  ["in_doubt", { takeoverAdvised: true }],
  ["no_quorum", { standby: "needed" }],
  ["no_quorum", { storageWitness: "denied" }],
])("%s with %j needs the user, and is shown at once and steadily", (cause, more) => {
  const banners = bannersOf({ ...laptopStatus("connecting", cause), ...more })

  expect(new Set(banners)).toEqual(new Set(["cause"]))
})

test("the end of a working token isn't announced during an election", () => {
  const status = { ...laptopStatus("ready", "no_quorum"), stopsAt: 1 }

  expect(statusAfter(status, 0).stage).toBe("ready")
  expect([0, 5_000].map((ms) => isInTrouble(statusAfter(status, ms)))).toEqual([false, true])
})

test.each([
  [0, 5_000],
  [5_000, 9_000],
  [29_999, 1],
  [30_000, Infinity],
])("after %d ms, the next phase begins in %d ms", (waitedMs, expected) => {
  expect(untilNextPhaseMs(waitedMs)).toBe(expected)
})

test.each([
  [0, 8_000],
  [4_999, 8_000],
  [5_000, 0],
])("a wait of 8 s and a sleep of %d ms count as %d ms", (sleptMs, expected) => {
  let time = { now: 100, uptime: 700 }
  const timer = new WaitTimer({ nowMs: () => time.now, uptimeMs: () => time.uptime })
  timer.run()
  time = { now: 8_100, uptime: 8_700 + sleptMs }

  expect(timer.run()).toBe(expected)
  timer.stop()
  expect(timer.isRunning).toBe(false)
  expect(timer.run()).toBe(0)
})
