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
  const confirmation = await Confirmation.ask({ uptimeMs: () => uptimeMs }, () => {
    uptimeMs = CONFIRMATION_LIFE_MS
    return Promise.resolve(true)
  })
  expect(confirmation.isExpired).toBe(false)

  uptimeMs += 1

  expect(confirmation.isExpired).toBe(true)
})

test.each([
  ["the lock's commit covers only its first attempt", 0, ["send", "confirm", "send"]],
  ["a sleep voids the lock's commit", 60_000, ["confirm", "send", "confirm", "send"]],
])("%s", async (_, sleepMs, expected) => {
  const events: string[] = []
  let uptimeMs = 0
  const clock = { uptimeMs: () => uptimeMs }
  const lock = { number: 5, epoch: 1, generation: 1, doubt: null, proposal: "ours" }
  const parts = {
    clock,
    endpoint: () => ({ prepare: () => Promise.resolve({}) }),
    server: { read: () => ({ uptimeMs }) },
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

  await sender.send(lock as never, conditions)
  await sender.send(lock as never, conditions)

  expect(events).toEqual(expected)
})
