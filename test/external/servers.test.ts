// Uses a login at the authorization servers in Debian's packages, and tests what a token for a
// second scope would change there.

import { expect, test } from "vitest"

import { invitedLaptop } from "../process/cli/devices.ts"
import { visit } from "../process/cli/person.ts"
import { loggedIn, takeWholeWay } from "../process/others/way.ts"
import { DEBIAN_SERVERS, startDebianServer } from "./servers/start.ts"

test.for(DEBIAN_SERVERS)(
  "%s: login, a refresh for eight processes, a kill during the next one, and logout",
  async (name) => {
    // With LemonLDAP::NG, clients can't end a login.
    const left = name === "LemonLDAP::NG" ? 1 : 0

    expect(await takeWholeWay(await startDebianServer(name))).toBe(left)
  },
)

test.for(["Django OAuth Toolkit", "Doorkeeper"] as const)(
  "%s: a token for a second scope would reduce the login's scope, so it is rejected before the user is asked",
  async (name) => {
    const server = await startDebianServer(name)
    const one = await loggedIn(server)

    const { code, stderr } = await one.run("login", "--browser", "--target", "scope=read")

    expect([code, stderr]).toEqual([2, expect.stringContaining(`${name} allows only one token`)])
    expect(await one.run("token", "--scope", "read")).toMatchObject({ code: 2 })
    const { value } = await one.json("token", "--force")
    expect(await server.allowed(value)).toBe("read write")
  },
)

test.for(["Django OAuth Toolkit", "Doorkeeper"] as const)(
  "%s: a laptop without a quorum refreshes its standby login, and returns to the shared one",
  async (name) => {
    const server = await startDebianServer(name)
    const one = await loggedIn(server)
    const laptop = await invitedLaptop(one)

    const login = one.start("login", "--standby", "--browser", ...laptop)
    await visit(await login.printsNote(/log in at (\S+)\n/), server.person, server.cookies)
    expect(await login.ended).toMatchObject({ code: 0 })
    expect(await server.logins()).toBe(2)
    // The first call switches, and the others refresh.
    for (const generation of [2, 3, 4]) {
      const { value } = await one.json("token", "--force", ...laptop)
      expect([value["generation"], await server.allowed(value)]).toEqual([generation, "read write"])
    }
    expect(server.front.refreshes).toBe(2)

    // The response survives a kill of the command.
    server.front.isSilent = true
    const killed = one.start("token", "--force", ...laptop)
    await expect.poll(() => server.front.refreshes).toBe(3)
    killed.process.kill("SIGKILL")
    await killed.ended
    server.front.answer()
    await expect
      .poll(async () => (await one.json("token", "--cached-only", ...laptop)).value)
      .toMatchObject({ generation: 5 })

    for (const profile of [[], laptop]) await one.start("run", ...profile).prints(/started/)
    await expect
      .poll(async () => (await one.json("status", ...laptop)).value)
      .toMatchObject({ quorum: true, standby: "ready" })
    const { value } = await one.json("token", ...laptop)
    expect(await server.allowed(value)).toBe("read write")
    // The other device saves the new token a moment later.
    await expect
      .poll(() => one.json("token"))
      .toMatchObject({ value: { access_token: value["access_token"] } })
    expect(await server.logins()).toBe(2)

    expect(await one.json("logout", ...laptop)).toMatchObject({ value: { revoked: true } })
    expect(await server.logins()).toBe(0)
  },
)

test("LemonLDAP::NG: a token for a second scope does not change the login's own token", async () => {
  const server = await startDebianServer("LemonLDAP::NG")
  const one = await loggedIn(server, "--target", "scope=openid")
  const { value } = await one.json("token")

  expect(await one.run("token", "--scope", "openid")).toMatchObject({ code: 0 })

  expect(await one.json("token")).toMatchObject({ value: { access_token: value["access_token"] } })
  expect(await server.allowed(value)).toContain("Doctor Who")
})
