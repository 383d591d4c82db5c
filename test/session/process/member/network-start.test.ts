// @module-tag long

// A paired device opens its session and serves its stored token while libp2p is still loading.

import { setImmediate, setTimeout } from "node:timers/promises"

import { expect, onTestFinished, test, vi } from "vitest"

import { joinCluster, QuorateError } from "../../../../src/index.ts"
import { directory, loggedIn, open, server } from "../../profiles.ts"

/** The real network, which loads only when `held` has settled. */
const loading = vi.hoisted(() => ({ held: Promise.resolve() }))
vi.mock(import("../../../../src/session/process/loading/load-network.ts"), async (original) => {
  const real = await original()
  return { ...real, loadNetworkCode: () => loading.held.then(real.loadNetworkCode) }
})

function holdNetwork(): PromiseWithResolvers<void> {
  const hold = Promise.withResolvers<void>()
  loading.held = hold.promise
  onTestFinished(() => void (loading.held = Promise.resolve()))
  return hold
}

const listen = ["127.0.0.1:0"]

/** The profile of the sole voter of two devices. Both sessions are closed. */
async function paired() {
  const as = await server()
  const { profile, session } = await loggedIn(as, { cluster: { listen } })
  const other = directory()
  await joinCluster({
    profile: other,
    ticket: (await session.invite()).ticket,
    key: "file",
    listen,
  })
  const laptop = await open({ profile: other })
  await laptop.getToken()
  await laptop.close()
  await session.close()
  return { as, profile }
}

test("a sole voter serves its stored token while the network loads, and refreshes only after that", async () => {
  const { as, profile } = await paired()
  const network = holdNetwork()

  const desk = await open({ profile })
  expect((await desk.getToken()).generation).toBe(1)
  const refreshed = desk.getToken({ mode: "force" })
  // Longer than a sole voter waits for its peers.
  await setTimeout(1_500)
  const refreshesMeanwhile = as.counters().posts
  network.resolve()

  expect((await refreshed).generation).toBe(2)
  expect(refreshesMeanwhile).toBe(0)
})

test("a logout holds if the session is closed before the network has loaded", async () => {
  const { profile } = await paired()
  const network = holdNetwork()
  const desk = await open({ profile })

  const loggedOut = desk.logout().catch(() => {})
  // The session passes a command to its member asynchronously.
  await setImmediate()
  const closed = desk.close()
  network.resolve()
  await Promise.all([loggedOut, closed])

  const again = await open({ profile })
  await expect(again.getToken()).rejects.toMatchObject({ code: "LOGIN_REQUIRED" })
})

test("a network that fails to load is reported in the status, and nothing is sent without it", async () => {
  const { as, profile } = await paired()
  const network = holdNetwork()
  const desk = await open({ profile })

  network.reject(new QuorateError("RESTART_NEEDED", "retryable", "quorate was updated"))

  await vi.waitFor(() => expect(desk.status().cause).toBe("restart_needed"))
  await expect(desk.getToken({ mode: "force" })).rejects.toMatchObject({ code: "RESTART_NEEDED" })
  expect(as.counters().refreshes).toBe(0)
})

test("an invitation fails if its session is closed while the network loads", async () => {
  const { session } = await loggedIn(await server(), { cluster: { listen } })
  const network = holdNetwork()

  const invited = session.invite()
  await session.close()
  network.resolve()

  await expect(invited).rejects.toMatchObject({ code: "CLOSED" })
})
