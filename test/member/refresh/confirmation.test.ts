import { expect, expectTypeOf, test } from "vitest"

import { CONFIRMATION_LIFE_MS } from "../../../src/core/refresh/timings.ts"
import { Confirmation } from "../../../src/member/raft/confirmation.ts"
import { RefreshSender } from "../../../src/member/refresh/send.ts"
import { senderOptions } from "./sender-options.ts"

test("a confirmation can't be made up", () => {
  expectTypeOf<{ hasQuorum: true; isExpired: false }>().not.toExtend<Confirmation>()
})

test("a confirmation ages from its question, not from its response", async () => {
  let uptimeMs = 0
  const confirmation = await Confirmation.ask({ uptimeMs: () => uptimeMs, wallMs: () => 0 }, () => {
    uptimeMs = CONFIRMATION_LIFE_MS
    return Promise.resolve(true)
  })
  expect(confirmation.isExpired).toBe(false)

  uptimeMs += 1

  expect(confirmation.isExpired).toBe(true)
})

test.each([
  ["the lock's commit covers only its first attempt", 0, 0, ["send", "confirm", "send"]],
  ["a sleep voids the lock's commit", 60_000, 0, ["confirm", "send", "confirm", "send"]],
  [
    "a pause, which only the wall clock shows, voids it too",
    0,
    60_000,
    ["confirm", "send", "confirm", "send"],
  ],
  ["a wall clock that is set back doesn't", 0, -60_000, ["send", "confirm", "send"]],
])("%s", async (_, sleepMs, jumpMs, expected) => {
  const events: string[] = []
  let uptimeMs = 0
  let wallMs = 0
  const clock = { uptimeMs: () => uptimeMs, wallMs: () => wallMs }
  const lock = { number: 5, epoch: 1, generation: 1, doubt: null, proposal: "ours" }
  const parts = {
    clock,
    endpoint: () => ({ prepare: () => Promise.resolve({}) }),
    server: { read: () => ({ uptimeMs, wallMs }) },
    stateMachine: {
      state: { pair: { epoch: 1, generation: 1, lineage: "parent" }, lock },
      secrets: { refreshSecret: () => ({ refreshToken: "token", refreshParameters: null }) },
    },
    targets: { ofLock: () => null },
    worker: {
      intend: () => {},
      sends: () => 0,
      send: () => {
        events.push("send")
        return Promise.resolve({ type: "unsent", cause: "ECONNREFUSED" })
      },
    },
  }
  const confirm = (): Promise<Confirmation> => {
    events.push("confirm")
    return Confirmation.ask(clock, () => Promise.resolve(true))
  }
  const sender = new RefreshSender(senderOptions(parts, {}, { confirm }))
  const conditions = {
    hasConsent: false,
    isPaused: () => false,
    tryConnection: () => Promise.resolve(null),
  }
  sender.recordProposal("ours")
  uptimeMs += sleepMs
  wallMs += sleepMs + jumpMs

  await sender.send(lock as never, conditions)
  await sender.send(lock as never, conditions)

  expect(events).toEqual(expected)
})
