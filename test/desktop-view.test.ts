import { expect, test } from "vitest"

import { hintFor, type Seen } from "../examples/desktop/slint/demo/guide.ts"
import { historyAfter } from "../examples/desktop/token-view.ts"
import { taskOf, type View, viewOf, type ViewInput } from "../examples/desktop/view.ts"
import { type ClusterStatus, describeError, QuorateError, stageTexts } from "../src/index.ts"
import { INITIAL_CLUSTER_STATUS } from "../src/io/wire/status-fields.ts"

const NAMES = ["Laptop", "Desktop", "Studio"]
const MEMBER = {
  role: "voter",
  capability: "full",
  connected: true,
  generation: 7,
  lastSeen: 1,
} as const
const READY: ClusterStatus = {
  ...INITIAL_CLUSTER_STATUS,
  stage: "ready",
  cause: null,
  quorum: true,
  generation: 7,
  expiresAt: 20_000,
  irreplaceable: [],
  members: NAMES.map((name) => ({ ...MEMBER, id: name, name, self: name === "Studio" })),
}
const IDLE = { running: null, task: null, invitation: null, call: null, error: null }

function view(changes: Partial<ClusterStatus>, question: ViewInput["question"] = null): View {
  const status = { ...READY, ...changes }
  const before = historyAfter(null, { ...READY, generation: 6, holder: "Laptop" }, 0)
  const history = historyAfter(before, status, 0)
  return viewOf({ ...IDLE, device: "Studio", history, nowMs: 8_000, question, status })
}

test("the desktop example offers a takeover only while it is advised, and states its risk", () => {
  const [early, advised] = [false, true].map((takeoverAdvised) => {
    const status = { ...READY, stage: "connecting", cause: "in_doubt", takeoverAdvised } as const
    return view(status, taskOf("take-over", "", { ...IDLE, status }))
  })

  expect(early).toMatchObject({ banner: { buttons: [{ action: "login" }] }, dialog: { title: "" } })
  expect(advised).toMatchObject({
    banner: { buttons: [{ action: "login" }, { action: "take-over" }] },
    dialog: {
      text: expect.stringContaining("logs all your devices out"),
      button: { action: "confirm" },
    },
  })
})

test("the desktop example shows a ticket, with the warning if it adds a vote", () => {
  const [second, third] = [false, true].map((addsVote) => {
    const state = { ...IDLE, invitation: { addsVote, ticket: "QUORATE2" }, status: READY }
    return viewOf({ ...state, device: "Studio", history: null, nowMs: 0, question: null }).dialog
  })

  expect(second?.text).not.toContain(stageTexts().inviteWarning)
  expect(third).toMatchObject({
    ticket: "QUORATE2",
    text: expect.stringContaining(stageTexts().inviteWarning),
  })
})

test("a window shows its token, and is green only if any device may crash", () => {
  expect(view({}).token).toMatchObject({
    tone: "good",
    title: "Token 7",
    countdown: "Expires in 12 s",
    origin: "Refreshed by Laptop",
  })
  expect(view({ irreplaceable: ["Laptop"] }).token.tone).toBe("busy")
})

test.each<[Partial<ClusterStatus>, string, string]>([
  [{ quorum: false }, "Laptop", "Laptop is gone"],
  [{}, "Desktop", "Laptop is gone"],
  [{ holder: "Laptop" }, "Laptop", "Laptop crashed during its refresh"],
  [{ generation: 8 }, "Laptop", "Laptop crashed during its refresh"],
  [{ generation: 8 }, "Desktop", "Desktop took over"],
  [{ quorum: false, stopsAt: 20_000 }, "Laptop", "Reopen Laptop"],
])("after a crash, with %j and a token of %s, the panel says %j", (changes, refreshedBy, title) => {
  const status = { ...READY, ...changes }
  const state = { ...IDLE, refreshedBy, status }
  const devices = NAMES.map((name): Seen =>
    name === "Laptop"
      ? { name, life: "crashed", lastToken: 7, state: null }
      : { name, life: "running", lastToken: status.generation, state },
  )

  expect(hintFor(devices).title).toBe(title)
})

test("the desktop example tells its own sign-out from the button of a failed one", () => {
  const error = describeError(new QuorateError("NO_QUORUM", "retryable", "", { signOutRisks: "" }))
  const state = { ...IDLE, error, status: READY }
  const input = { ...state, device: "Studio", history: null, nowMs: 0, question: null }
  const { action, value } = viewOf(input).dialog.button

  expect([taskOf("sign-out", "", state), taskOf(action, value, state)]).toEqual([
    "sign-out",
    error.actions[0],
  ])
})
