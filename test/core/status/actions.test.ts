import { expect, test } from "vitest"

import { loginError } from "../../../src/core/base/errors.ts"
import { codesOf, REFUSAL_KINDS } from "../../../src/core/oauth/servers/refusals.ts"
import { OWN_CAUSES } from "../../../src/core/refresh/causes.ts"
import { advisesNewLogin } from "../../../src/core/status/actions.ts"
import type { AdviceStatus } from "../../../src/core/status/advice-types.ts"
import { describeError } from "../../../src/core/status/describe-error.ts"
import { describeStage } from "../../../src/core/status/describe.ts"
import { stageTexts } from "../../../src/core/status/texts.ts"

const SELF = { id: "a", name: "laptop", connected: true, self: true }
const DESK = { id: "b", name: "desk", connected: false, self: false }

function status(cause: string | null, more: Partial<AdviceStatus> = {}): AdviceStatus {
  return { stage: "connecting", cause, suspects: [], members: [SELF, DESK], ...more }
}

/** An action with a warning ends with `!`. */
function buttons(of: AdviceStatus): string {
  const { actions } = describeStage(of)
  return actions.map(({ type, warning }) => type + (warning ? "!" : "")).join(" ")
}

const CAUSES = [
  ...Object.values(OWN_CAUSES).flat(),
  ...REFUSAL_KINDS.flatMap(codesOf),
  "refused_place_http_403",
]

test("every text that advises a login here comes with its button", () => {
  const advised = CAUSES.filter((cause) =>
    /\blog in\b(?! with that tool)/i.test(describeStage(status(cause)).text),
  )

  expect(advised).toContain("refused_place_http_403")
  expect(advised.filter((cause) => !buttons(status(cause)).includes("login"))).toEqual([])
})

test.each(["connecting", "relogin"] as const)(
  "in the stage %s, a read-only device gets the same buttons to retry and to join, and no other",
  (stage) => {
    const members = [{ ...SELF, capability: "owner-only" } as const, DESK]
    for (const cause of CAUSES) {
      const usable = buttons(status(cause, { stage })).match(/retry|join/g) ?? []
      expect([cause, buttons(status(cause, { stage, members }))]).toEqual([cause, usable.join(" ")])
    }
  },
)

test.each<[string, Partial<AdviceStatus>, string]>([
  ["ECONNREFUSED", {}, "retry"],
  ["ECONNREFUSED", { waitLength: "brief" }, ""],
  ["refused_place_http_403", {}, "retry login"],
  ["refused_place_http_403", { stage: "ready" }, ""],
  ["refused_place_http_403", { members: [{ ...SELF, capability: "owner-only" }, DESK] }, "retry"],
  ["logged_out", { stage: "relogin" }, "login"],
  ["logged_out", { stage: "relogin", members: [SELF] }, "login join"],
  ["removed", { stage: "relogin" }, "join"],
  ["in_doubt", {}, "login"],
  ["in_doubt", { takeoverAdvised: true }, "login take-over!"],
  ["holder_away", { suspects: ["b"] }, "login"],
  ["restored", { restoredFrom: 1, members: [SELF] }, "login take-over!"],
  ["false_state", { distrusted: ["b"] }, "remove!"],
  ["no_quorum", { standby: "possible" }, ""],
  ["no_quorum", { standby: "needed", waitLength: "long" }, "standby-login! recover!"],
  ["no_quorum", { stage: "ready", stopsAt: 1, waitLength: "long" }, ""],
])("%s with %j offers '%s'", (cause, more, expected) => {
  expect(buttons(status(cause, more))).toBe(expected)
})

test("the text and the labels are finished, in both languages", () => {
  expect(describeStage(status("ECONNREFUSED"))).toMatchObject({
    text: "The server cannot be reached (ECONNREFUSED). Check the network, and whether it needs a proxy.",
    actions: [{ label: "Try now" }],
  })
  expect(describeStage(status("ECONNREFUSED"), stageTexts("zh-CN"))).toMatchObject({
    text: "无法连接服务器（ECONNREFUSED）。请检查网络，以及它是否需要代理。",
    actions: [{ label: "立即重试" }],
  })
})

test("a user who only has to wait is told until when", () => {
  const nextAttemptAt = new Date(2030, 0, 1, 13, 1, 20).getTime()
  expect(describeStage(status("in_doubt", { nextAttemptAt, since: nextAttemptAt - 1 })).text).toBe(
    "It is unknown whether the last refresh succeeded. The next attempt is at 13:01:20.",
  )
})

test("a missing scope is named in the advice, with a login", () => {
  expect(describeStage(status(null, { stage: "ready", missingScope: "mail" }))).toMatchObject({
    silent: true,
    advice: { text: expect.stringContaining("(mail)"), actions: [{ type: "login" }] },
  })
})

test("an error that asks for a login offers it", () => {
  const error = loginError("LOGIN_REQUIRED", "a login is needed", "call `login()`")
  expect(describeError(error).actions).toEqual([{ type: "login", label: "Log in" }])
  expect(describeError(new Error("other")).actions).toEqual([])
})

test.each<[string | null, Partial<AdviceStatus>, boolean]>([
  ["refused_place_http_403", {}, true],
  ["refused_place_http_403", { stage: "ready" }, false],
  ["refused_place_http_403", { members: [{ ...SELF, capability: "owner-only" }, DESK] }, false],
  ["ECONNREFUSED", {}, false],
  [null, {}, false],
])("%s with %j advises replacing the login: %s", (cause, more, expected) => {
  expect(advisesNewLogin(status(cause, more))).toBe(expected)
})
