// The user may allow a request while a refresh lock is in doubt and there is no quorum. If the
// server rejects that request, the refresh lock has its response.

import { expect, test } from "vitest"

import { NO_LOCK, type AttemptKey } from "../../../src/core/refresh/types.ts"
import { ResultBuilder } from "../../../src/member/refresh/result.ts"
import { RefreshSender } from "../../../src/member/refresh/send.ts"
import { senderOptions } from "./sender-options.ts"

test("a refresh lock in doubt sends nothing more after a rejection of its token that came without a refresh lock", async () => {
  const pair = { epoch: 1, generation: 6, lineage: "parent" }
  const lock = { number: 26, epoch: 1, generation: 6, holder: "a.1", doubt: { sends: 1 } }
  const key: AttemptKey = { epoch: 1, generation: 6, parent: "parent", lock: 26, attempt: 1 }
  // The server's response to the refresh lock's own request can't be read.
  const kept = [
    { key: { ...key, lock: NO_LOCK }, exchange: "refusal" },
    { key, exchange: "garbage" },
  ]
  const sent: unknown[] = []
  const options = {
    self: "a.1",
    stateMachine: {
      state: { pair, lock, provider: null, spenders: [] },
      secrets: { refreshSecret: () => ({ refreshToken: "token", refreshParameters: null }) },
    },
    endpoint: () => ({
      prepare: () => Promise.resolve({}),
      interpret: (exchange: unknown) =>
        Promise.resolve(
          exchange === "refusal"
            ? { type: "rejected", cause: "invalid_grant" }
            : { type: "in-doubt", cause: "bad_response", spent: true },
        ),
    }),
    targets: { ofLock: () => null },
    server: { read: () => ({ uptimeMs: 0, wallMs: 0 }), nowMs: () => 7, fromWall: () => 7 },
    worker: {
      dial: () => {},
      sends: () => 1,
      latest: () => 1,
      kept: () => kept,
      send: (one: unknown) => {
        sent.push(one)
        return Promise.resolve({ type: "in-doubt", cause: "courier_died" })
      },
    },
  }

  const sender = new RefreshSender(senderOptions(options, new ResultBuilder(options as never)))
  const end = await sender.send(lock as never, {
    hasConsent: true,
    isPaused: () => false,
    tryConnection: () => Promise.resolve(null),
  })

  expect(end).toMatchObject({ report: { type: "rejected", cause: "invalid_grant" } })
  expect(sent).toEqual([])
})
