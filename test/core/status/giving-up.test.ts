// The buttons that give a login up: what they warn of, and which login they belong to.

import { expect, test } from "vitest"

import type { AdviceStatus } from "../../../src/core/status/advice-types.ts"
import { describeAction } from "../../../src/core/status/describe-actions.ts"
import { describeError } from "../../../src/core/status/describe-error.ts"
import { isStillThatLogin, loginName, loginNameOf } from "../../../src/core/status/login-name.ts"
import { signOutRisksOf } from "../../../src/core/status/sign-out-risks.ts"
import { throwUnlessStillOffered } from "../../../src/core/status/still-offered.ts"
import { stageTexts } from "../../../src/core/status/texts.ts"

const texts = stageTexts()
const device = (name: string, role: "voter" | "learner") =>
  ({
    id: `${name}.1`,
    name,
    role,
    self: name === "laptop",
    connected: true,
    capability: "full",
  }) as const
const STATUS: AdviceStatus = {
  stage: "ready",
  cause: null,
  epoch: 2,
  suspects: [],
  members: [device("laptop", "learner"), device("desk", "voter")],
}
const actionsOf = (facts: object) =>
  describeError({ name: "QuorateError", code: "NO_QUORUM", kind: "retryable", ...facts }).actions

test.for([
  [{}, []],
  [{ holder: "laptop.1" }, ["tokens"]],
  [{ holder: "desk.1" }, []],
  [{ members: [device("laptop", "voter"), device("desk", "learner")] }, ["quorum"]],
  [{ holder: "laptop.1", cause: "removed", unendedSince: 1 }, ["revocation"]],
] as const)("with %j, a silent sign-out risks %j", ([change, risks]) => {
  const status = { ...STATUS, ...change }

  expect(signOutRisksOf(status)).toEqual(risks)
  expect(describeAction("sign-out", status, texts).risks ?? []).toEqual(risks)
})

test("a failed sign-out offers one button, whose warning has the member's risks", () => {
  const [action, ...others] = actionsOf({
    signOutRisks: "revocation tokens",
    login: "laptop 2 revoking",
  })

  expect(others).toEqual([])
  expect(action).toMatchObject({ type: "sign-out", risks: ["tokens", "revocation"] })
  expect(action?.warning).toContain(texts.signOutRisks.tokens)
})

test("giving up a login warns of its pending revocation", () => {
  const [action] = actionsOf({
    code: "DECLINED",
    problem: "has_own_login",
    login: loginName("laptop.1", 2, true),
  })

  expect(action).toMatchObject({ discardLogin: true, risks: ["revocation"] })
  expect(action?.warning).toContain(texts.signOutRisks.revocation)
})

test.for([undefined, "laptop 2"])("the storage's button keeps the consent for %s", (login) => {
  const ticketStorage = "git@example.com:me/quorate.git"
  const [action] = actionsOf({ code: "TIMEOUT", ticketStorage, login })

  expect(action?.warning).toContain(ticketStorage)
  expect(action?.discardLogin).toBe(login === undefined ? undefined : true)
  expect(() => throwUnlessStillOffered(action!, STATUS)).not.toThrow()
})

test("a button to sign out applies only to its own login and cluster", () => {
  const [action] = actionsOf({ signOutRisks: "", login: loginNameOf(STATUS) })
  const notOffered = expect.objectContaining({ problem: "not_offered" })

  expect(() => throwUnlessStillOffered(action!, STATUS)).not.toThrow()
  for (const change of [{ epoch: 3 }, { formerId: "other.1" }])
    expect(() => throwUnlessStillOffered(action!, { ...STATUS, ...change })).toThrow(notOffered)
  expect(isStillThatLogin(loginName(undefined, 2), loginNameOf(STATUS))).toBe(false)
})

test("a login's button without a warning is refused once the device was left alone", () => {
  const pressed = { type: "login", label: "Log in", unprompted: true } as const
  const alone = { ...STATUS, members: [device("laptop", "voter")], wasLinked: true }

  expect(() => throwUnlessStillOffered(pressed, STATUS)).not.toThrow()
  expect(() => throwUnlessStillOffered(pressed, alone)).toThrow(
    expect.objectContaining({ problem: "risk_changed" }),
  )
})
