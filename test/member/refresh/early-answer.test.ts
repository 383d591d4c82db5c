// The refresh worker reports a response before the record is durable. What the member does with the
// response may then fail while no caller waits for it.

import { setImmediate as turnOfTheLoop } from "node:timers/promises"

import { expect, onTestFinished, test } from "vitest"

import { RefreshSender } from "../../../src/member/refresh/send.ts"
import { senderOptions } from "./sender-options.ts"

test("a refresh worker's response that cannot be read fails the attempt, and does not crash the application", async () => {
  const unhandled: unknown[] = []
  const note = (reason: unknown): void => void unhandled.push(reason)
  process.on("unhandledRejection", note)
  onTestFinished(() => void process.off("unhandledRejection", note))
  const lock = { number: 5, epoch: 1, generation: 1, doubt: null }
  const pair = { epoch: 1, generation: 1, lineage: "parent" }
  const options = {
    stateMachine: {
      state: { pair, lock },
      secrets: { refreshSecret: () => ({ refreshToken: "token", refreshParameters: null }) },
    },
    endpoint: () => ({ prepare: () => Promise.resolve({}) }),
    server: { read: () => ({ uptimeMs: 0, wallMs: 0 }) },
    targets: { ofLock: () => null },
    worker: {
      dial: () => {},
      sends: () => 0,
      send: async (_key: unknown, _request: unknown, received: (exchange: unknown) => void) => {
        received({})
        // The disk is slow.
        await turnOfTheLoop()
        await turnOfTheLoop()
        return { type: "answered", exchange: {} }
      },
    },
  }
  const resultBuilder = {
    entryOf: () => Promise.reject(new Error("no key")),
  }
  const attempt = new RefreshSender(senderOptions(options, resultBuilder)).send(lock as never, {
    hasConsent: false,
    isPaused: () => false,
    tryConnection: () => Promise.resolve(null),
  })

  await expect(attempt).rejects.toThrow("no key")
  expect(unhandled).toEqual([])
})
