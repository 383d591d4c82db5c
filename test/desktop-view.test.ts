import { expect, test } from "vitest"

import { viewOf, type ViewInput } from "../examples/desktop/view.ts"
import { INITIAL_CLUSTER_STATUS } from "../src/io/wire/status-fields.ts"

function bannerAfterLostResponse(takeoverAdvised: boolean) {
  const doubt = { stage: "connecting", cause: "in_doubt", nextAttemptAt: Date.now() + 600_000 }
  const status = { ...INITIAL_CLUSTER_STATUS, ...doubt, quorum: true, takeoverAdvised }
  const input = { status, device: "desk", task: null, question: null, call: null, error: null }
  return viewOf(input as unknown as ViewInput).banner
}

test("the desktop example offers a takeover only when it is advised, and states its risk", () => {
  expect(bannerAfterLostResponse(false).button.label).toBe("")
  expect(bannerAfterLostResponse(true)).toMatchObject({
    text: expect.stringContaining("logs all your devices out"),
    button: { label: "Take over", action: "takeover" },
  })
})
