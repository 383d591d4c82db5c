// `ensureLogin` is the first call of every application, whatever state the device is in.

import { expect, test, vi } from "vitest"

import { joinCluster, type Session } from "../../../../src/index.ts"
import { visit } from "../../../process/cli/person.ts"
import { directory, loggedIn, open, server } from "../../profiles.ts"
import { cutOff, twoDevices } from "../standby/devices.ts"

/** Returns how often the user was prompted. */
async function prompts(session: Session, standby = false): Promise<number> {
  const openBrowser = vi.fn<(url: string) => void>((url) => void visit(url))
  await session.ensureLogin({ way: "browser", openBrowser, standby })
  return openBrowser.mock.calls.length
}

test("the user is prompted for a new profile and after a logout, and not in between", async () => {
  const as = await server()
  const provider = { issuer: as.issuer, clientId: as.clientId }
  const session = await open({ profile: directory(), provider })

  expect([await prompts(session), await prompts(session)]).toEqual([1, 0])
  await session.logout()
  expect(await prompts(session)).toBe(1)
})

test("an expired token needs neither the server nor a prompt, in the primary process or beside it", async () => {
  const as = await server()
  const { profile, session: first } = await loggedIn(as)
  await first.login({ ...(await as.mint()), expires_in: 0 })
  await first.close()
  await as.setOffline(true)

  for (const session of [await open({ profile }), await open({ profile })])
    expect(await prompts(session)).toBe(0)
})

test("a login that the server has rejected causes a prompt right after a restart", async () => {
  const as = await server()
  const { profile, refreshToken, session: first } = await loggedIn(as)
  as.revokeFamily(refreshToken)
  await expect(first.getToken({ mode: "force" })).rejects.toMatchObject({ kind: "login" })
  await first.close()

  expect(await prompts(await open({ profile }))).toBe(1)
})

test("a rejected login also causes a prompt on a device that has to connect to the voter first", async () => {
  const { as, desk, laptop } = await twoDevices()
  as.knobs.turnAway = { status: 400, remaining: 1, retryAfter: null, error: "invalid_grant" }
  await expect(desk.session.getToken({ mode: "force" })).rejects.toMatchObject({ kind: "login" })
  await expect.poll(() => laptop.session.status().stage).toBe("relogin")
  await laptop.session.close()

  expect(await prompts(await open({ profile: laptop.profile }))).toBe(1)
})

test.for([
  ["access_denied", "NO_VALID_TOKEN"],
  ["mfa_required", "LOGIN_REQUIRED"],
] as const)(
  "%s causes a prompt, and the old login stays until there is a new one",
  async ([error, code]) => {
    const as = await server()
    const { session } = await loggedIn(as)
    const { accessToken: rejected, epoch } = await session.getToken()
    as.knobs.turnAway = { status: 400, remaining: 1, retryAfter: null, error }
    await expect(session.getToken({ rejected })).rejects.toMatchObject({ code })

    const cancel = new AbortController()
    const { signal } = cancel
    const cancelled = session.ensureLogin({
      way: "browser",
      openBrowser: () => cancel.abort(),
      signal,
    })
    await expect(cancelled).rejects.toMatchObject({ name: "AbortError" })
    await session.ensureLogin({ tokens: await as.mint() })
    expect(session.status().epoch).toBe(epoch)

    expect([await prompts(session), await prompts(session)]).toEqual([1, 0])
  },
)

test("tokens are imported only if there is no login", async () => {
  const as = await server()
  const provider = { issuer: as.issuer, clientId: as.clientId }
  const session = await open({ profile: directory(), provider })
  const [first, second] = [await as.mint(), await as.mint()]

  await session.ensureLogin({ tokens: first })
  await session.ensureLogin({ tokens: second })

  expect(session.peekToken().accessToken).toBe(first.access_token)
})

test(
  "without a quorum there is no prompt, `failFast` names the cause, and a standby login serves",
  { tags: ["long"] },
  async () => {
    const { desk, laptop } = await twoDevices()
    const session = await cutOff(desk, laptop)
    const single = { mode: "force", failFast: true, timeoutMs: 600_000 } as const

    expect(await prompts(session)).toBe(0)
    await expect(session.getToken(single)).rejects.toMatchObject({
      code: "NO_VALID_TOKEN",
      statusCause: "no_quorum",
    })
    expect([await prompts(session, true), await prompts(session, true)]).toEqual([1, 0])
    await session.getToken(single)
    expect(session.status().standby).toBe("active")
  },
)

test(
  "a device that has joined waits for the login, and fails without a prompt if its inviter is off",
  { tags: ["long"] },
  async () => {
    const as = await server()
    const listen = ["127.0.0.1:0"]
    const { session: desk } = await loggedIn(as, { cluster: { listen } })
    const [early, late] = [directory(), directory()]
    const join = async (profile: string): Promise<unknown> =>
      joinCluster({ profile, ticket: (await desk.invite()).ticket, key: "file", listen })
    await join(early)
    const laptop = await open({ profile: early })

    expect(await prompts(laptop)).toBe(0)
    expect(laptop.peekToken().epoch).toBe(1)
    expect(await joinCluster({ profile: early, ticket: "", ifNeeded: true })).toBeNull()

    await join(late)
    await Promise.all([laptop.close(), desk.close()])
    await expect(prompts(await open({ profile: late }))).rejects.toMatchObject({
      code: "NO_VALID_TOKEN",
      statusCause: "no_quorum",
    })
  },
)

test("with `standby`, a single device is prompted for the shared login only", async () => {
  const as = await server()
  const provider = { issuer: as.issuer, clientId: as.clientId }
  const session = await open({ profile: directory(), provider })

  expect([await prompts(session, true), await prompts(session, true)]).toEqual([1, 0])
  expect(session.status().standby).toBeUndefined()
})

test("with `standby`, a server that allows one grant is asked for a second one only once", async () => {
  const { desk, laptop } = await twoDevices({ secondLogin: "single-grant" })
  expect(await prompts(laptop.session, true)).toBe(1)
  await expect.poll(() => desk.session.status().stage).toBe("relogin")
  expect(await prompts(desk.session)).toBe(1)
  await expect.poll(() => laptop.session.status().epoch).toBe(2)
  await expect.poll(() => laptop.session.status().standby).toBeUndefined()

  expect(await prompts(laptop.session, true)).toBe(0)
  await desk.session.getToken({ mode: "force" })
})
