// What a user interface needs from the status: one object for each state, and an event for each
// change. An IPC client is a second session of the profile.

import { setTimeout as pause } from "node:timers/promises"

import { createElement, useSyncExternalStore } from "react"
import { create } from "react-test-renderer"
import { expect, onTestFinished, test, vi } from "vitest"

import {
  type ClusterStatus,
  describeStage,
  joinCluster,
  type Session,
} from "../../../../src/index.ts"
import { systemClock } from "../../../../src/io/machine/clock.ts"
import { INITIAL_CLUSTER_STATUS } from "../../../../src/io/wire/status-fields.ts"
import { StatusFeed } from "../../../../src/session/features/status/status-feed.ts"
import { directory, loggedIn, open, server } from "../../profiles.ts"

const listen = ["127.0.0.1:0"]
const soon = (check: () => void): Promise<void> => vi.waitFor(check, { timeout: 20_000 })

async function desk(role: string): Promise<{ primary: Session; session: Session }> {
  const { session, profile } = await loggedIn(await server(), { name: "desk", cluster: { listen } })
  return { primary: session, session: role === "an IPC client" ? await open({ profile }) : session }
}

async function addLaptop(inviter: Session): Promise<Session> {
  const profile = directory()
  const { ticket } = await inviter.invite()
  await joinCluster({ profile, ticket, name: "laptop", key: "file", listen })
  return open({ profile })
}

function eventsOf(session: Session): ClusterStatus[] {
  const events: ClusterStatus[] = []
  session.subscribe((event) => event.type === "status" && events.push(event.status))
  return events
}

const ROLES = ["the primary process", "an IPC client"]

test.for(ROLES)("a React component in %s follows the devices", { tags: "long" }, async (role) => {
  const { primary, session } = await desk(role)
  const errors = vi.spyOn(console, "error").mockImplementation(() => {})
  onTestFinished(() => errors.mockRestore())
  function Devices() {
    const status = useSyncExternalStore(session.subscribe, session.status)
    const devices = status.members.map((one) => `${one.name} ${one.connected ? "on" : "off"}`)
    return `${devices.join(", ")}; ${describeStage(status).advice?.code ?? "no advice"}`
  }
  const view = create(createElement(Devices))
  onTestFinished(() => view.unmount())
  await soon(() => expect(view.toJSON()).toBe("desk on; no advice"))

  const laptop = await addLaptop(primary)
  await soon(() => expect(view.toJSON()).toBe("desk on, laptop on; add-fallback"))
  await laptop.close()
  await soon(() => expect(view.toJSON()).toBe("desk on, laptop off; add-fallback"))
  await primary.removeMember(primary.status().members[1]?.id ?? "")
  await soon(() => expect(view.toJSON()).toBe("desk on; no advice"))

  const complaints = errors.mock.calls.map(([text]) => String(text))
  expect(complaints.filter((text) => !text.includes("deprecated"))).toEqual([])
})

test.for(ROLES)("%s hears of a change that has no other event", async (role) => {
  const { primary, session } = await desk(role)
  await primary.getToken()
  const events = eventsOf(session)
  // An IPC client that has read the status asks for it once more.
  await pause(300)

  await primary.harden()

  await soon(() => expect(events.at(-1)?.hardened).toBe(true))
})

test.for(ROLES)("%s is quiet while nothing changes", { tags: "long" }, async (role) => {
  const { primary, session } = await desk(role)
  const events = eventsOf(session)
  await primary.getToken({ mode: "force" })
  await soon(() => expect(events.at(-1)).toMatchObject({ generation: 2, stage: "ready" }))
  const timer = vi.spyOn(systemClock, "timer")
  onTestFinished(() => timer.mockRestore())
  const before = session.status()
  const seenAt = before.members[0]?.lastSeen ?? Infinity

  await vi.waitFor(
    async () => {
      timer.mockClear()
      await pause(1_100)
      expect(timer).not.toHaveBeenCalled()
    },
    { timeout: 20_000 },
  )

  expect(events.at(-1)).toBe(before)
  expect(session.status()).toBe(before)
  // An IPC client gets that time after it has read the status.
  await soon(() => expect(session.status().members[0]?.lastSeen).toBeGreaterThan(seenAt))
})

test("a caller that changes or freezes its status causes no new one", async () => {
  const { session } = await desk("the primary process")
  const status = session.status()

  Object.assign(status, { note: "mine" })
  status.members.forEach(Object.freeze)

  expect(session.status()).toBe(status)
})

test("a full disk is the one explanation while the member is opened again and again", () => {
  let status: ClusterStatus = INITIAL_CLUSTER_STATUS
  const coordinator = { status: () => status, watchStatus: () => () => {} }
  const feed = new StatusFeed({ clock: systemClock, coordinator })

  for (const cause of ["store_full", "host_lost", "starting", "no_quorum"]) {
    status = { ...status, cause }
    expect(describeStage(feed.current()).text).toBe(
      "The disk is full. Free some space on the disk.",
    )
  }
  status = { ...status, storageWitness: "disk_full" }
  expect(feed.current().cause).toBe("store_full")
  status = { ...status, stage: "ready", cause: null, quorum: true }
  expect(feed.current().cause).toBeNull()
})
