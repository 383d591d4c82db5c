import { expect, test } from "vitest"

import type { ClusterStatus, Session, SessionEvent } from "#api/types"
import { statusOf, STATES } from "../../../../scripts/pictures/states.ts"
import { DashboardContent } from "../../src/dashboard/content.ts"

function contentOf(status: ClusterStatus, ...events: readonly SessionEvent[]): DashboardContent {
  const listeners: ((event: SessionEvent) => void)[] = []
  const subscribe = (listener: (event: SessionEvent) => void): void => void listeners.push(listener)
  const content = new DashboardContent({ status: () => status, subscribe } as Session, null)
  for (const event of events) listeners.forEach((listener) => listener(event))
  return content
}

test("the dashboard tells an election from a lost quorum", () => {
  const electing = statusOf({ quorum: false, leader: null })
  const lost = statusOf(STATES["other-lost"]?.[0] ?? {})

  expect([electing, lost].map((status) => contentOf(status).look().quorum)).toEqual([true, false])
})

test("the dashboard shows a refresh of the standby login as such", () => {
  const granted = { outcome: "granted", cause: null, durationMs: 40, waitedMs: null } as const
  const event = { type: "attempt", epoch: 1, generation: 12, standby: true, ...granted } as const

  const { refreshes, story } = contentOf(statusOf({}), event).look()

  expect(story).toMatchObject([{ what: "local", who: "laptop", ms: 40 }])
  expect(refreshes).toEqual([])
})

test("the only voter isn't warned that it needs the other devices", () => {
  const warns = (voter: string): boolean => {
    const members = statusOf({}).members.map((one) => ({
      ...one,
      role: one.id === voter ? ("voter" as const) : ("learner" as const),
    }))
    const { outlook } = contentOf(statusOf({ members, fallbackAdvice: "standby-login" })).look()
    return outlook?.en.join().includes("gets no new tokens") === true
  }

  expect(["laptop", "desk"].map(warns)).toEqual([false, true])
})

test("the dashboard says when it last heard a connected device that has been silent", () => {
  const silentSince = (lastSeen: number): unknown => {
    const members = statusOf({}).members.map((one) => ({ ...one, lastSeen }))
    return contentOf(statusOf({ members })).look().members[1]?.silentSinceMs
  }

  expect([1_000, Date.now()].map(silentSince)).toEqual([1_000, undefined])
})

test("the end of the login never stands without its reason and remedy", () => {
  const status = statusOf({ ...STATES["other-lost"]?.[0], waitLength: "brief" })

  expect(contentOf(status).look().said.en).toMatchObject({
    detail: expect.stringContaining("too few devices"),
    action: expect.stringContaining("Open desk"),
  })
})

test("a revoked login has no token that counts down", () => {
  expect(contentOf(statusOf({ stage: "relogin", cause: "invalid_grant" })).look().life).toBeNull()
})

test("no text has a time in the gateway's zone", () => {
  const atMs = Date.now() + 60_000
  const members = statusOf({}).members.map((one) => ({ ...one, connected: one.self, lastSeen: 1 }))
  const ifClosed = { successors: [], cause: "in_doubt", from: atMs }
  const inDoubt = { inDoubtSince: 1, nextAttemptAt: atMs, suspects: ["laptop"] }

  for (const changes of [
    { members },
    { isEnding: true },
    { ifClosed },
    { ...inDoubt, ifClosed: { ...ifClosed, from: null }, storageWitness: "ok" },
  ]) {
    const texts = JSON.stringify(contentOf(statusOf(changes)).look())
    expect(texts).toMatch(/\{at:\d+\}/)
    expect(texts).not.toMatch(/\d:\d\d/)
  }
})
