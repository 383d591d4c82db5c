// A member that asks for a refresh lock already knows where its request will go. So it connects to
// the server while the disk works.

import { expect, test } from "vitest"

import type { PlannerEffect } from "../../../src/core/refresh/planner/types.ts"
import { EffectRunner, type EffectRunnerOptions } from "../../../src/member/refresh/run-effects.ts"
import { RefreshSender } from "../../../src/member/refresh/send.ts"
import { senderOptions } from "./sender-options.ts"

function member(): {
  readonly events: string[]
  readonly askForLock: () => Promise<void>
  readonly moveTo: (url: string) => void
} {
  const events: string[] = []
  const endpointAt = (url: string): object => ({ prepare: () => Promise.resolve({ url }) })
  const state = { pair: { epoch: 1, generation: 1 }, lock: null }
  let endpoint = endpointAt("one")
  const shared = {
    clock: { nowMs: () => 0, uptimeMs: () => 0, wallMs: () => 0 },
    carryOver: { isOpen: false },
    stateMachine: {
      state,
      secrets: { refreshSecret: () => ({ refreshToken: "token", refreshParameters: null }) },
    },
    endpoint: () => endpoint,
    targets: { choose: () => null, meaningOfLock: () => ({ type: "plain" }) },
    worker: { dial: (url: string) => events.push(`dial ${url}`), intend: () => {} },
  }
  const sender = new RefreshSender(senderOptions(shared, {}))
  const proposer = { name: () => "name", propose: () => void events.push("propose") }
  const effectRunner = new EffectRunner({
    ...shared,
    lockWatch: { mayStartRefresh: true, starting: () => null, proposing: () => {} },
    sender,
    proposer,
  } as unknown as EffectRunnerOptions)
  return {
    events,
    askForLock: async () => {
      const entry = { type: "lock", epoch: 1, generation: 1 }
      effectRunner.perform({ type: "propose", key: "lock", entry } as unknown as PlannerEffect)
      // The request is prepared in the meantime.
      await new Promise(setImmediate)
      state.pair = { ...state.pair }
    },
    moveTo: (url) => void (endpoint = endpointAt(url)),
  }
}

test("from the second refresh on a member connects to the server once, before it has its refresh lock", async () => {
  const { askForLock, events } = member()

  await askForLock()
  await askForLock()

  expect(events).toEqual(["propose", "dial one", "dial one", "propose"])
})

test("a member opens no connection to a token endpoint that it no longer uses", async () => {
  const { askForLock, events, moveTo } = member()
  await askForLock()

  moveTo("another")
  await askForLock()

  expect(events).toEqual(["propose", "dial one", "propose", "dial another"])
})
