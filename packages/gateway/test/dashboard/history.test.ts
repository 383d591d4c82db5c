// @module-tag long

import { join } from "node:path"

import { expect, onTestFinished, test } from "vitest"

import { joinCluster } from "../../../../src/index.ts"
import { readAuditEvents } from "../../../../src/plugin/inspect.ts"
import { directory, loggedIn, open, server } from "../../../../test/session/profiles.ts"
import { readOrCreateClientSecret } from "../../src/clients.ts"
import { DashboardContent } from "../../src/dashboard/content.ts"
import { History } from "../../src/dashboard/history.ts"
import { gatewayClientsFolder } from "../../src/user-logins.ts"

test("the history has only committed entries with an effect, and keeps a removed device's name", async () => {
  const as = await server()
  const { profile, refreshToken, session } = await loggedIn(as, { name: "desk" })
  const told = (status = session.status()): string[] =>
    new History(join(profile, "state.db")).events(status).map(({ what, who }) => `${what} ${who}`)
  const own = { profile: directory(), name: "laptop", key: "file" } as const
  const { id } = await joinCluster({ ...own, ticket: (await session.invite()).ticket })
  const laptop = await open(own)
  await expect.poll(() => laptop.status().generation).toBe(1)

  await laptop.catchUp()
  await session.removeMember(id)
  const beforeRejection = session.status()
  as.revokeFamily(refreshToken)
  await expect(session.getToken({ mode: "force" })).rejects.toThrow(/./)

  await expect
    .poll(() => told())
    .toEqual(["login desk", "joined laptop", "removed laptop", "rejected desk"])
  // Without the member's status, only a snapshot would prove the commit.
  const isToldEarly = told(beforeRejection).includes("rejected desk")
  const line = readAuditEvents(join(profile, "state.db")).find(({ what }) => what === "rejected")
  expect(isToldEarly && line?.isInSnapshot === false).toBe(false)
})

test("the history names a founder that left before the gateway's start", async () => {
  const { session: desk } = await loggedIn(await server(), { name: "desk" })
  const own = { profile: directory(), name: "laptop", key: "file" } as const
  await joinCluster({ ...own, ticket: (await desk.invite()).ticket })
  const laptop = await open(own)
  await laptop.getToken({ mode: "force" })

  await desk.leave()

  const told = (): string[] =>
    new History(join(own.profile, "state.db"))
      .events(laptop.status())
      .map(({ what, who }) => `${what} ${who}`)
  await expect
    .poll(told)
    .toEqual(["login desk", "joined laptop", "refreshed laptop", "removed desk"])
})

test("the dashboard lists phones, and names the command that logs in to its profile", async () => {
  const { profile, session } = await loggedIn(await server(), { name: "desk" })
  const content = new DashboardContent(session, join(profile, "state.db"))
  onTestFinished(() => content.close())

  for (const name of ["default", "phone"])
    readOrCreateClientSecret(gatewayClientsFolder(profile), name)
  await session.logout({ revoke: false })

  await expect
    .poll(() => content.look())
    .toMatchObject({
      clients: ["phone"],
      loginCommand: { command: expect.stringMatching(/^quorate --profile .+ login$/), who: "desk" },
    })
})

test("a pair that a device adds after a recovery is no refresh", async () => {
  const { profile, session: desk } = await loggedIn(await server(), { name: "desk" })
  const own = { profile: directory(), name: "laptop", key: "file" } as const
  await joinCluster({ ...own, ticket: (await desk.invite()).ticket })
  const first = await open(own)
  await first.getToken()
  await first.close()
  await desk.getToken({ mode: "force" })
  await desk.close()

  const laptop = await open(own)
  await laptop.recover()
  await open({ profile })

  const history = new History(join(own.profile, "state.db"))
  const told = (): string[] => history.events(laptop.status()).map(({ what }) => what)
  await expect.poll(told).toContain("inherited")
})
