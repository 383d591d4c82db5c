// A login that the user ends while the server can't be reached, for example because it was stolen.

import { expect, onTestFinished, test, vi } from "vitest"

import { Scenario } from "../../cluster/simulate/scenario/scenario.ts"

const HOUR_MS = 3_600_000

function useIssuer(issuer: string): void {
  const settings = new Scenario().settings()
  const spy = vi.spyOn(Scenario.prototype, "settings").mockReturnValue({ ...settings, issuer })
  onTestFinished(() => spy.mockRestore())
}

/** A device whose user has ended the login without success. */
async function endedOffline(): Promise<Scenario> {
  const cluster = await Scenario.loggedIn({ members: 1 })
  cluster.world.setRoute({ requestLost: 1 })
  const ended = cluster.at(0).revoke()
  await cluster.finish(ended)
  expect(await ended).toBe(false)
  expect(cluster.status(0)).toMatchObject({ stage: "relogin", unendedSince: expect.any(Number) })
  return cluster
}

test("a login that could not be ended at the server is ended as soon as the server answers, also after a restart", async () => {
  const cluster = await endedOffline()
  const { blobs } = cluster.member(0).disk.content
  expect(Buffer.from(blobs.get("unended") ?? []).toString("latin1")).not.toMatch(/refreshToken/)
  cluster.member(0).crash()
  cluster.member(0).start()
  await cluster.runFor(HOUR_MS)
  expect(cluster.world.server.isRevoked(1)).toBe(false)

  cluster.world.setRoute({ requestLost: 0 })

  await cluster.until("it is over", () => cluster.world.server.isRevoked(1), HOUR_MS)
  await cluster.runFor(1_000)
  expect(cluster.status(0).unendedSince).toBeUndefined()
})

test("if the user ends a second login before the server answers, both are ended later", async () => {
  const cluster = await endedOffline()
  const { unendedSince } = cluster.status(0)
  await cluster.finish(cluster.login(0))

  const ended = cluster.at(0).revoke()
  await cluster.finish(ended)

  expect(await ended).toBe(false)
  expect(cluster.status(0)).toMatchObject({ stage: "relogin", unendedSince })
  cluster.member(0).crash()
  cluster.member(0).start()
  cluster.world.setRoute({ requestLost: 0 })
  const { server } = cluster.world
  await cluster.until("both are over", () => server.isRevoked(1) && server.isRevoked(2), HOUR_MS)
  await cluster.runFor(1_000)
  expect(cluster.status(0).unendedSince).toBeUndefined()
})

test("a device that reaches no other one ends the login at the server at once", async () => {
  const cluster = await Scenario.loggedIn()
  for (const other of [1, 2]) cluster.member(other).crash()
  await cluster.runFor(20_000)

  const ended = cluster.at(0).revoke()
  await cluster.finish(ended)

  // The others may have a newer token.
  expect(await ended).toBe(false)
  expect(cluster.world.server.isRevoked(1)).toBe(true)
})

// Many servers would end both logins. The second one documents that it doesn't.
test.each([
  ["https://as.example", false],
  ["https://acme.authkit.app", true],
])(
  "after a new login at %s the old one is ended only if the new one survives that: %s",
  async (issuer, isEnded) => {
    useIssuer(issuer)
    const cluster = await endedOffline()
    // An imported login may be the old one.
    const device = cluster.at(0)
    const login = device.login.bind(device)
    vi.spyOn(device, "login").mockImplementation((tokens) => login({ ...tokens, isOwn: true }))
    await cluster.finish(cluster.login(0))
    cluster.world.setRoute({ requestLost: 0 })

    cluster.at(0).resume()
    // The request is still being prepared.
    await cluster.world.step()
    await cluster.runFor(HOUR_MS)

    expect(cluster.world.server.isRevoked(1)).toBe(isEnded)
    expect(cluster.status(0)).toMatchObject({ stage: "ready" })
    expect(cluster.status(0).unendedSince === undefined).toBe(isEnded)
  },
)

/** The second of two devices has ended the login without success. Only the first one votes. */
async function endedOnLaptop(isCutOff: boolean, compromised = false): Promise<Scenario> {
  const cluster = await Scenario.loggedIn({ members: 1, learners: 1 })
  await cluster.runFor(15_000)
  if (isCutOff) cluster.world.network.partition([])
  cluster.world.setRoute({ requestLost: 1 })
  const ended = cluster.at(1).run("revoke", { compromised })
  await cluster.until("it has logged out", () => cluster.heads()[1] === "-")
  await cluster.runFor(25_000)
  await cluster.finish(ended)
  expect(await ended).toBe(false)
  return cluster
}

test("a device that is cut off doesn't end the login that another one has made since", async () => {
  const cluster = await endedOnLaptop(true)
  const { server } = cluster.world
  server.habits = { ...server.habits, hasOneGrant: true, revokesFamily: true }
  await cluster.finish(cluster.login(0))

  cluster.world.setRoute({ requestLost: 0 })
  await cluster.runFor(HOUR_MS)
  cluster.world.network.heal()
  await cluster.runFor(2 * HOUR_MS)

  expect(server.isRevoked(2)).toBe(false)
  expect(cluster.status(0).stage).toBe("ready")
})

test("a device that is cut off retries when it has met the others", async () => {
  const cluster = await endedOnLaptop(true)
  cluster.world.setRoute({ requestLost: 0 })

  await cluster.runFor(HOUR_MS)
  expect(cluster.world.server.isRevoked(1)).toBe(false)
  expect(cluster.status(1).unendedSince).toBeDefined()

  cluster.world.network.heal()
  await cluster.until("it is over", () => cluster.world.server.isRevoked(1), 2 * HOUR_MS)
})

test.each([
  ["after a theft", "https://as.example", true],
  ["where a revocation ends only one login", "https://acme.authkit.app", false],
])("a device retries without a quorum %s, also after a restart", async (_, issuer, compromised) => {
  useIssuer(issuer)
  const cluster = await endedOnLaptop(true, compromised)
  cluster.member(1).crash()
  cluster.member(1).start()

  cluster.world.setRoute({ requestLost: 0 })

  await cluster.until("it is over", () => cluster.world.server.isRevoked(1), 300_000)
  expect(cluster.status(1).quorum).toBe(false)
})

test("hours after a theft, a device retries only when it has met the others", async () => {
  const cluster = await endedOnLaptop(true, true)
  await cluster.runFor(2 * HOUR_MS)
  cluster.world.setRoute({ requestLost: 0 })

  await cluster.runFor(3 * HOUR_MS)
  expect(cluster.world.server.isRevoked(1)).toBe(false)

  cluster.world.network.heal()
  await cluster.until("it is over", () => cluster.world.server.isRevoked(1), 2 * HOUR_MS)
})

test.each(["is cut off", "has a silent connection"])(
  "a device that %s doesn't retry once the others may have logged in again",
  async (how) => {
    const cluster = await endedOnLaptop(false, true)
    if (how === "is cut off") cluster.world.network.partition([])
    else cluster.member(0).sleep()
    cluster.world.setRoute({ requestLost: 0 })

    await cluster.runFor(HOUR_MS)

    expect(cluster.world.server.isRevoked(1)).toBe(false)
    expect(cluster.status(1).unendedSince).toBeDefined()
  },
)

test("a logout that is interrupted by a crash still reaches all devices and the server", async () => {
  const cluster = await Scenario.loggedIn()
  await cluster.runFor(5_000)
  const at = cluster.members.findIndex(({ id }) => id === cluster.status(0).leader)
  const others = cluster.members.filter((_, index) => index !== at).map(({ id }) => id)
  cluster.world.network.partition([[cluster.member(at).id], others])
  cluster
    .at(at)
    .revoke()
    .catch(() => {})
  await cluster.runFor(100)
  cluster.member(at).crash()
  cluster.member(at).start()
  expect(cluster.at(at).token()).toBe(null)

  cluster.world.network.heal()
  await cluster.runFor(HOUR_MS)

  expect(cluster.heads()).toEqual(["-", "-", "-"])
  expect(cluster.world.server.isRevoked(1)).toBe(true)
  expect(cluster.status(at).unendedSince).toBeUndefined()
})

test("quorate gives up after a week, and then sets no more timers", async () => {
  const cluster = await endedOffline()

  await cluster.runFor(8 * 24 * HOUR_MS)

  expect(cluster.status(0).unendedSince).toBeUndefined()
  expect(cluster.world.scheduler.nextAtMs()).toBe(null)
})

test("a device that was removed while it was cut off doesn't end the newer login", async () => {
  const cluster = await endedOnLaptop(true)
  const { server } = cluster.world
  server.habits = { ...server.habits, hasOneGrant: true, revokesFamily: true }
  await cluster.finish(cluster.at(0).remove(cluster.member(1).id, true))
  await cluster.finish(cluster.login(0))

  cluster.world.setRoute({ requestLost: 0 })
  await cluster.runFor(HOUR_MS)
  cluster.world.network.heal()
  await cluster.runFor(HOUR_MS)

  expect(server.isRevoked(2)).toBe(false)
  expect(cluster.status(1)).toMatchObject({ cause: "removed", unendedSince: expect.any(Number) })
})
