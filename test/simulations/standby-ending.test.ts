// When a standby login is deleted or revoked, in virtual time.

import { describe, expect, test, vi } from "vitest"

import type { Device } from "../../cluster/simulate/availability/device.ts"
import { HOUR_MS } from "../../cluster/simulate/scenario/scenario.ts"
import { revokesGrantsSeparately } from "../../src/session/profile/standby/matching.ts"
import { providerSettings } from "../../cluster/simulate/story/login.ts"
import { SHARED, twoDevices } from "./standby-household.ts"

describe("ending", () => {
  type Devices = Awaited<ReturnType<typeof twoDevices>>
  const run = ({ application }: Device) => application.coordinator.run.bind(application.coordinator)

  test.each<[string, (devices: Devices) => Promise<unknown>]>([
    ["a logout here", ({ home, laptop }) => home.finish(run(laptop)("logout", {}))],
    ["a logout elsewhere", ({ home, desk }) => home.finish(run(desk)("logout", {}))],
    ["leaving", ({ home, laptop }) => home.finish(run(laptop)("leave", {}))],
    ["becoming a witness", ({ home, laptop }) => home.finish(run(laptop)("renounce", {}))],
    [
      "a removal",
      ({ home, desk, laptop }) =>
        home.finish(run(desk)("remove", { member: laptop.member.id, holderIsGone: false })),
    ],
    ["a login for another account", ({ home, desk }) => home.login(desk, { subject: "grace" })],
    ["a login for an unknown account", ({ home, desk }) => home.login(desk, { subject: null })],
    ["a login with another scope", ({ home, desk }) => home.login(desk, { scope: "admin" })],
  ])("%s deletes the standby login, and doesn't revoke it", async (_, end) => {
    const devices = await twoDevices()
    const { home, laptop, server } = devices
    const grant = await home.logInStandby(laptop)

    await end(devices)
    await home.runFor(10_000)

    expect([laptop.store.profiles.size, server.isRevoked(grant)]).toEqual([0, false])
    expect(laptop.status().standby).toBeUndefined()
  })

  test.each([
    ["leave", false],
    ["remove", true],
  ] as const)(
    "at a server that ends single logins, `%s` revokes it: %s",
    async (command, revoke) => {
      const { desk, home, laptop } = await twoDevices()
      await home.logInStandby(laptop)
      const { store } = laptop
      const own = await store.readStandbyLogin(store.readBinding()?.id ?? "")
      if (own === null) throw new Error("there is no standby login")
      const settings = { ...own.provider.settings, issuer: "https://example.authkit.app" }
      const read = store.readStandbyLogin.bind(store)
      store.readStandbyLogin = async (id) =>
        (await store.readSharedLogin())
          ? read(id)
          : { ...own, provider: { ...own.provider, settings } }
      const deleted = vi.spyOn(store, "delete")

      const removal = { member: laptop.member.id, holderIsGone: false }
      await home.finish<unknown>(
        command === "leave" ? run(laptop)("leave", {}) : run(desk)("remove", removal),
      )
      await home.runFor(10_000)

      expect(deleted).toHaveBeenCalledExactlyOnceWith(expect.any(String), { revoke })
    },
  )

  test("a logout without a quorum ends the standby login at once", async () => {
    const { home, laptop, leave } = await twoDevices()
    await leave()
    await home.logInStandby(laptop)

    await home.finish(run(laptop)("logout", {}))

    expect([laptop.application.coordinator.token(), laptop.store.profiles.size]).toEqual([null, 0])
  })

  test("a device that uses its standby login hears of a logout when it comes back", async () => {
    const { home, desk, laptop, leave, comeBack } = await twoDevices()
    await leave()
    await home.logInStandby(laptop)
    await home.finish(run(desk)("logout", {}))

    await comeBack()

    await expect(home.getToken(laptop)).rejects.toMatchObject({ code: "LOGIN_REQUIRED" })
    expect(laptop.store.profiles.size).toBe(0)
  })

  test("a process that starts on its standby login first gives the cluster time to connect", async () => {
    const { home, desk, laptop, leave, comeBack } = await twoDevices()
    await leave()
    await home.logInStandby(laptop)
    laptop.losePower()
    await home.finish(run(desk)("logout", {}))
    await home.runFor(2 * HOUR_MS)
    await home.finish(laptop.start())

    // A command ends as soon as it has a token, so it would never hear of the logout.
    const result = laptop.application.session.getToken().catch((error: unknown) => error)
    await home.runFor(1_500)
    await comeBack()

    expect(await result).toMatchObject({ code: "LOGIN_REQUIRED" })
  })

  test.each([
    [1, 1],
    [2, 0],
  ])("after %i new logins for the same account, %i standby login is left", async (logins, left) => {
    const { home, desk, laptop, leave, comeBack, grantInUse } = await twoDevices()
    await leave()
    await home.logInStandby(laptop)
    laptop.losePower()
    let shared = SHARED
    for (let count = 0; count < logins; count++) shared = (await home.login(desk)).family
    // A snapshot brings both logins at once.
    await home.runFor(HOUR_MS / 2)
    await home.finish(laptop.start())

    await comeBack()

    expect([await grantInUse(), laptop.store.profiles.size]).toEqual([shared, left])
  })

  test.each(["sees the rejection", "only sees the new login"])(
    "a device that %s finds out that its standby login was revoked too",
    async (what) => {
      const { home, desk, laptop, server, leave, comeBack } = await twoDevices()
      server.revoke(await home.logInStandby(laptop))
      server.revoke(SHARED)
      if (what !== "sees the rejection") await leave(60_000)

      await home.getToken(desk, { mode: "force" }).catch(() => {})
      if (what !== "sees the rejection") await home.login(desk)
      await comeBack()

      expect(laptop.status().standby).toBeUndefined()
    },
  )

  test("a standby login that survives a new login is refreshed once", async () => {
    const { home, desk, laptop, server } = await twoDevices()
    await home.logInStandby(laptop)
    const { posts } = server.counts

    await home.login(desk)
    await home.runFor(60_000)
    laptop.losePower()
    await home.finish(laptop.start())
    await home.runFor(60_000)

    expect([server.counts.posts - posts, laptop.status().standby]).toEqual([1, "ready"])
  })

  test("revoking the shared login revokes this device's standby login too", async () => {
    const { home, laptop, server } = await twoDevices()
    const grant = await home.logInStandby(laptop)

    expect(await home.finish(run(laptop)("revoke", {}))).toBe(true)

    expect([server.isRevoked(SHARED), server.isRevoked(grant)]).toEqual([true, true])
  })

  test("a second logout on another device deletes the login that a device made for itself", async () => {
    const { comeBack, desk, home, laptop, leave } = await twoDevices()
    await home.finish(run(desk)("logout", {}))
    await leave()
    await home.logInStandby(laptop)
    await comeBack()
    expect(laptop.store.profiles.size).toBe(1)

    await home.finish(run(desk)("logout", {}))
    await home.runFor(5_000)

    expect(laptop.store.profiles.size).toBe(0)
    expect(desk.application.coordinator.status().members[1]).toMatchObject({ loggedOut: true })
  })

  test("after a theft, a cut-off device retries the revocation of both logins, and serves neither", async () => {
    const { home, laptop, leave, server } = await twoDevices()
    const grant = await home.logInStandby(laptop)
    await leave()
    await home.getToken(laptop)
    home.world.setRoute({ requestLost: 1 })
    expect(await home.finish(run(laptop)("revoke", { compromised: true }))).toBe(false)
    const { refreshes } = server.counts

    home.world.setRoute({ requestLost: 0 })
    await home.runFor(300_000)

    expect([server.isRevoked(SHARED), server.isRevoked(grant)]).toEqual([true, true])
    expect([laptop.application.coordinator.token(), server.counts.refreshes]).toEqual([
      null,
      refreshes,
    ])
  })

  test("only a server that is known to revoke single grants gets other revocations", () => {
    const settings = providerSettings({ type: "strict" })

    expect(revokesGrantsSeparately(settings)).toBe(false)
    expect(revokesGrantsSeparately({ ...settings, issuer: "https://example.authkit.app" })).toBe(
      true,
    )
  })

  test("a restored disk deletes the standby login unsent", async () => {
    const { home, desk, laptop, server, leave } = await twoDevices()
    await home.logInStandby(laptop)
    const backup = laptop.member.disk.image()
    await home.getToken(desk, { mode: "force" })
    await leave()
    laptop.losePower()
    laptop.member.restore(backup, true)
    const { posts } = server.counts

    await home.finish(laptop.start())

    await expect(home.getToken(laptop)).rejects.toMatchObject({ code: "TIMEOUT" })
    expect([laptop.store.profiles.size, server.counts.posts]).toEqual([0, posts])
  })
})
