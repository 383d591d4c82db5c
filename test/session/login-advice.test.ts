// An error is all that a script or an MCP client sees, so it offers each login that the status does.

import { expect, test } from "vitest"

import { HOUR_MS, Scenario } from "../../cluster/simulate/scenario/scenario.ts"
import type { QuorateError } from "../../src/core/base/errors.ts"
import { codesOf, REFUSAL_KINDS } from "../../src/core/oauth/servers/refusals.ts"
import { OWN_CAUSES } from "../../src/core/refresh/causes.ts"
import { asksForLogin, reasonOf } from "../../src/core/status/advice.ts"
import { describeStage, type StageDescription } from "../../src/core/status/describe.ts"
import { describeError } from "../../src/core/status/describe-error.ts"
import { stageTexts } from "../../src/core/status/texts.ts"
import { actionIsLogin } from "../../src/core/status/traits.ts"
import { errorFromPrimary, failureToSend } from "../../src/io/machine/ipc/ipc-protocol.ts"
import { INITIAL_CLUSTER_STATUS } from "../../src/io/wire/status-fields.ts"
import {
  failFastError,
  loginRequired,
  timedOut,
} from "../../src/session/features/tokens/token-errors.ts"
import type { ClusterStatus } from "../../src/session/contracts/types.ts"

const MEMBER = { role: "voter", capability: "full", generation: 1, lastSeen: 1 } as const
const SELF = { ...MEMBER, id: "a", name: "laptop", connected: true, self: true }
const DESK = { ...MEMBER, id: "b", name: "desk", connected: false, self: false }
const CAUSES = [
  ...Object.values(OWN_CAUSES).flat(),
  ...REFUSAL_KINDS.flatMap(codesOf),
  ...[302, 400, 403, 404, 429, 500, 502, 503].map((status) => `http_${status}`),
]
/** A warning names the login as what a takeover may cost. */
const OFFER = /`login\(\)`|(?<!you have to )\blog in\b/i

const hasButton = ({ actions }: StageDescription): boolean =>
  actions.some(({ type }) => type === "login")

test.for<[string, Partial<ClusterStatus>]>([
  ["a failed refresh", {}],
  ["a refresh in doubt", { inDoubtSince: 1, suspects: [SELF.id] }],
  ["an absent holder", { inDoubtSince: 1, suspects: [DESK.id] }],
  ["an advised takeover", { inDoubtSince: 1, suspects: [SELF.id], takeoverAdvised: true }],
  ["an ended login", { stage: "relogin" }],
])("after %s, each error offers the login that the status offers", ([, state]) => {
  const statuses = CAUSES.map((cause) => ({
    ...INITIAL_CLUSTER_STATUS,
    quorum: true,
    members: [SELF, DESK],
    cause,
    ...state,
  })).filter((status) => hasButton(describeStage(status)))
  const errorsOf = (status: ClusterStatus): readonly QuorateError[] =>
    status.stage === "relogin" ? [loginRequired(status)] : [timedOut(status), failFastError(status)]

  const deadEnds = statuses.filter((one) =>
    errorsOf(one).some(({ hint }) => !OFFER.test(hint ?? "")),
  )

  expect(statuses.length).toBeGreaterThan(10)
  expect(deadEnds.map(({ cause }) => cause)).toEqual([])
})

test("the reasons whose action counts as a login are those whose text says so", () => {
  const reasons = [...new Set(CAUSES.map((cause) => reasonOf("connecting", cause)))]

  expect(reasons.filter(actionIsLogin)).toEqual(
    reasons.filter((reason) => OFFER.test(stageTexts().actions[reason] ?? "")),
  )
})

test("the fields that pass through IPC say whether an error's hint begins with a plain login", () => {
  const errors = CAUSES.map((cause) =>
    loginRequired({ ...INITIAL_CLUSTER_STATUS, stage: "relogin", cause }),
  )
  const others = errors.filter((error) => !asksForLogin(errorFromPrimary(failureToSend(error))))

  expect(others).toEqual(errors.filter(({ hint }) => hint?.split(". ")[0] !== "call `login()`"))
  expect(others.map(({ statusCause }) => statusCause)).toEqual(
    expect.arrayContaining(["stuck", "no_credentials", "removed"]),
  )
})

test("a read-only device is told where to log in", () => {
  const members = [{ ...SELF, capability: "owner-only" } as const, DESK]
  const status = { ...INITIAL_CLUSTER_STATUS, cause: "in_doubt", members }

  expect(timedOut(status).hint).toContain('log in again on "desk".')
})

test.for([
  [{ status: 503, error: "server_error" }, "server_error"],
  [{ status: 500, error: "invalid_grant" }, "invalid_grant"],
  [{ status: 502 }, "HTTP 502"],
  [{ status: 503 }, "http_503"],
] as const)(
  "after a lasting %j, even a new process names the response and offers a login",
  async ([outage, named]) => {
    const home = await Scenario.withDevices({ invited: [] })
    const device = home.device(0)
    const failure = (failFast: boolean): Promise<QuorateError> =>
      home.getToken(device, { failFast }).catch((error: unknown) => error) as Promise<QuorateError>
    await home.expire()
    home.world.server.setFaults({ outage })
    const first = await failure(true)
    await home.runFor(6 * HOUR_MS)
    await home.finish(device.shutDown())
    await home.finish(device.start())

    const later = await failure(false)

    expect(later.message).toContain(named)
    for (const error of [first, later]) {
      expect(error.hint).toContain("If this lasts, log in again: call `login()`.")
      expect(hasButton(describeError(error))).toBe(true)
    }
  },
)
