import { expect, test, vi } from "vitest"

import { EffectRunner } from "../../../src/member/refresh/run-effects.ts"
import type { SendConditions } from "../../../src/member/refresh/send-gate.ts"
import { OfflineSender } from "../../../src/member/refresh/send-offline.ts"
import { RefreshSender } from "../../../src/member/refresh/send.ts"
import { senderOptions } from "./sender-options.ts"

test("a member that is closed, removed or restored while its request is being prepared sends nothing", async () => {
  const lock = { number: 5, epoch: 1, generation: 1, doubt: null }
  const pair = { epoch: 1, generation: 1, lineage: "parent" }
  const member = { isOver: false }
  const sent: unknown[] = []
  const options = {
    stateMachine: {
      state: { pair, lock, provider: null },
      secrets: { refreshSecret: () => ({ refreshToken: "token", refreshParameters: null }) },
    },
    endpoint: () => ({
      prepare: () => {
        member.isOver = true
        return Promise.resolve({})
      },
    }),
    server: { read: () => ({ uptimeMs: 0, wallMs: 0 }) },
    targets: { ofLock: () => null },
    worker: {
      dial: () => {},
      latest: () => 0,
      sends: () => 0,
      send: (key: unknown) => {
        sent.push(key)
        return Promise.resolve({ type: "unsent", cause: "sent" })
      },
    },
  }
  const sending = senderOptions(options, {}, { isOver: () => member.isOver })

  const underLock = await new RefreshSender(sending).send(lock as never, {
    hasConsent: false,
    isPaused: () => false,
    tryConnection: () => Promise.resolve(null),
  })
  member.isOver = false
  const alone = await new OfflineSender(sending).send(pair as never, {
    hasConsent: true,
    isPaused: () => false,
    tryConnection: () => Promise.resolve(null),
  })

  expect(underLock).toEqual({ type: "unsent", cause: "too_late" })
  expect(alone.end?.type).toBe("unsent")
  expect(sent).toEqual([])
})

test("a member that is closed during a probe opens no further connection", async () => {
  const lock = { number: 5, epoch: 1, generation: 1, doubt: { sends: 1 } }
  const member = { isOver: false }
  const failure = { key: { lock: 5, attempt: 1 }, exchange: { response: { status: 502 } } }
  const options = {
    stateMachine: {
      state: { pair: { epoch: 1, generation: 1 }, lock, provider: null, spenders: [] },
    },
    endpoint: () => ({ interpret: () => Promise.resolve({ type: "in-doubt" }) }),
    server: { read: () => ({ uptimeMs: 0, wallMs: 0 }) },
    targets: { ofLock: () => null },
    worker: { kept: () => [failure], latest: () => 0, sends: () => 1 },
  }
  const sender = new RefreshSender(senderOptions(options, {}, { isOver: () => member.isOver }))

  const result = await sender.send(lock as never, {
    hasConsent: false,
    isPaused: () => false,
    probe: () => ((member.isOver = true), Promise.resolve(null)),
    tryConnection: () => expect.unreachable("it has connected"),
  })

  expect(result).toEqual({ type: "unsent", cause: "too_late" })
})

test("a member that is closed after a probe keeps no timer for the pause", async () => {
  const timers = new Set<number>()
  const timer = (atMs: number) => (timers.add(atMs), () => timers.delete(atMs))
  const sender = {
    probe: () => Promise.resolve({ status: 405, headers: [] }),
    send: (_: unknown, { probe }: SendConditions) => probe?.().then(() => new Promise(() => {})),
  }
  const clock = { nowMs: () => 0, timer, uptimeMs: () => 0, wallMs: () => 0 }
  const runner = new EffectRunner({ clock, sender, stateMachine: { state: {} } } as never)
  runner.perform({ type: "spend", consent: false, lock: {} as never, probeForMs: 130_000 })
  await vi.waitFor(() => expect([...timers]).toEqual([1_100]))

  runner.stop()

  await vi.waitFor(() => expect([...timers]).toEqual([]))
})
