// An update of the application changes the provider's settings, but not the server or the client.

import { expect, onTestFinished, test, vi } from "vitest"

import { KNOWN_SERVERS } from "../../../../src/core/oauth/servers/find.ts"
import { describeStage, type ProviderOptions, type Session } from "../../../../src/index.ts"
import { openProfileDirectory } from "../../../../src/io/machine/profile.ts"
import { inspectProfile } from "../../../../src/session/profile/state/inspect.ts"
import { openKey } from "../../../../src/session/profile/setup/settings.ts"
import { codeOf } from "../../calls.ts"
import { open } from "../../profiles.ts"
import { Computer, ensured, type NamedServer, namedServer, refreshed } from "./app-updates.ts"
import { inBrowser } from "./mocked-login.ts"

async function loggedIn(first: Partial<ProviderOptions> = {}) {
  const [as, desk] = [await namedServer("a"), new Computer()]
  const v1 = { ...as.provider, scope: "read mail", ...first }
  const session = await desk.start(v1)
  await inBrowser(session)
  return { as, desk, session, v1 }
}

test("the login works under each changed setting and after the rollback, and the log keeps its settings", async () => {
  const { as, desk, v1 } = await loggedIn()
  const files = openProfileDirectory(desk.profile)
  const agreed = async () => inspectProfile(files, await openKey(files)).provider
  const before = await agreed()
  const changes = [
    { scope: "mail read" },
    { scope: "read", replayPolicy: "multi-use" },
    { issuer: as.issuer, clientSecret: "of-a-next" },
    {},
  ]

  for (const change of changes) {
    const session = await desk.start({ ...v1, ...change })
    expect(await ensured(session)).toEqual([])
    expect(await refreshed(session)).toMatch(/^of-a-/)
    expect(session.status().missingScope).toBeUndefined()
  }

  expect(await agreed()).toEqual(before)
})

test("another spelling of the issuer keeps the login, and a mismatch shows the saved one", async () => {
  const [as, desk] = [await namedServer("a"), new Computer()]
  const v1 = { issuer: as.issuer, clientId: "app" }
  const v2 = { ...v1, issuer: `${as.issuer.toUpperCase()}/` }
  await (await desk.start(v1)).login(as.mint())

  expect(await refreshed(await desk.start(v2))).toBe("of-a-at2")
  await expect(desk.start({ ...v1, clientId: "next" })).rejects.toThrow(
    `issuer "${as.issuer}", clientId "app"`,
  )
  const moved = await desk.start({ ...v1, clientId: "next", replaces: v2 })
  await expect.poll(() => moved.status().cause).toBe("provider_replaced")
})

test("the status names an added scope until a login has requested it, even if the user declines it", async () => {
  const { as, desk, session: old, v1 } = await loggedIn()
  const v2 = { ...v1, scope: "write read mail" }
  const session = await open({ profile: desk.profile, provider: v2 })

  expect(await ensured(session)).toEqual([])
  expect(session.status()).toMatchObject({ stage: "ready", missingScope: "write" })
  expect(describeStage(session.status()).advice?.actions).toMatchObject([{ type: "login" }])
  expect(old.status().missingScope).toBeUndefined()

  as.rejects = () => [200, { ...as.mint(), scope: "read" }]
  expect((await inBrowser(session)).searchParams.get("scope")).toBe(v2.scope)
  await refreshed(session)
  expect(session.status().missingScope).toBeUndefined()
})

test("a scope of ensureLogin counts too, and an import counts as having requested the scope of its time", async () => {
  const [as, desk] = [await namedServer("a"), new Computer()]
  const first = await desk.start(as.provider)
  await first.ensureLogin({ scope: "read mail", tokens: { ...as.mint(), scope: "read" } })
  expect(first.status().missingScope).toBeUndefined()

  const session = await desk.start(as.provider)
  await session.ensureLogin({ scope: "read mail write" })

  expect(session.status().missingScope).toBe("write")
  expect((await inBrowser(session)).searchParams.get("scope")).toBe("read mail write")
})

test("logins and logouts use the update's endpoints and secret, also beside the old version", async () => {
  const { as, desk, v1 } = await loggedIn()
  const endpoints = {
    authorizationEndpoint: `${as.issuer}/v2/page`,
    revocationEndpoint: `${as.issuer}/v2/revoke`,
  }
  const session = await open({
    profile: desk.profile,
    provider: { ...v1, ...endpoints, clientSecret: "of-a-next" },
  })

  expect((await inBrowser(session)).pathname).toBe("/v2/page")
  expect(as.asked.at(-1)?.form.get("client_secret")).toBe("of-a-next")
  expect(await session.logout({ revoke: true })).toEqual({ revoked: true })
  expect(as.asked.at(-1)?.path).toBe("/v2/revoke")
})

test("a login uses the newer client secret, whichever version makes it", async () => {
  const { as, desk, session, v1 } = await loggedIn()
  await session.setProvider({ clientSecret: "of-a-next" })

  const old = await desk.start(v1)
  await inBrowser(old)
  await old.setProvider(v1)
  await inBrowser(await desk.start({ ...v1, clientSecret: "of-a-next" }))

  expect(
    as
      .tokenRequests()
      .slice(1)
      .map((form) => form.get("client_secret")),
  ).toEqual(["of-a-next", "of-a-next"])
})

const PUBLIC = { clientSecret: undefined, clientAuthentication: undefined }

test.each([
  ["gets", PUBLIC, {}],
  ["loses", {}, PUBLIC],
])("a client that %s its secret keeps its login", async (_, first, second) => {
  const { as, desk } = await loggedIn(first)
  const v2 = { ...as.provider, ...second }
  acceptOnly(as, v2)

  expect(await refreshed(await desk.start(v2))).toBe("of-a-at2")
})

test("a client loses its secret also if a joined device is updated first", async () => {
  const { as, session, v1 } = await loggedIn()
  const laptop = new Computer()
  await laptop.start(v1, await session.invite())
  as.rejects = ({ form }) => form.has("client_secret") && [401, { error: "invalid_client" }]

  expect(await refreshed(await laptop.start({ ...v1, ...PUBLIC }))).toBe("of-a-at2")
})

function acceptOnly(as: NamedServer, { clientSecret }: ProviderOptions): void {
  as.rejects = ({ form }) =>
    form.get("client_secret") !== (clientSecret ?? null) && [401, { error: "invalid_client" }]
}

test.each([
  ["rotates", {}, { clientSecret: "of-a-next" }],
  ["adds", PUBLIC, {}],
  ["drops", {}, PUBLIC],
])("an update that %s the secret can revoke before its first refresh", async (_, first, second) => {
  const { as, desk } = await loggedIn(first)
  const v2 = { ...as.provider, ...second }
  acceptOnly(as, v2)
  const session = await desk.start(v2)
  await session.getToken()

  expect(await session.logout({ revoke: true })).toEqual({ revoked: true })
  expect(as.revoked).toEqual(["of-a-rt1"])
})

test("a client that becomes public again can log in and refresh", async () => {
  const { as, desk, v1 } = await loggedIn(PUBLIC)
  acceptOnly(as, as.provider)
  await refreshed(await desk.start(as.provider))
  acceptOnly(as, v1)

  const session = await desk.start(v1)
  await inBrowser(session)

  expect(await refreshed(session)).toBe("of-a-at4")
})

test("a device whose application never had the secret removes it only with setProvider", async () => {
  const { as, session, v1 } = await loggedIn()
  const v2 = { ...v1, ...PUBLIC }
  const joined = await new Computer().start(v2, await session.invite())
  acceptOnly(as, v2)
  expect(await codeOf(refreshed(joined))).toBe("CLIENT_REFUSED")

  await joined.setProvider({ clientAuthentication: "none" })

  expect(await refreshed(joined)).toBe("of-a-at2")
})

test("another version's first login doesn't replace the scope, but setProvider does", async () => {
  const [as, desk] = [await namedServer("a"), new Computer()]
  const start = (scope: string) => desk.start({ ...as.provider, scope })
  const requested = async (scope: string) =>
    (await inBrowser(await start(scope))).searchParams.get("scope")
  await start("read write")

  expect(await requested("read")).toBe("read")
  expect(await requested("read write")).toBe("read write")
  await (await desk.start()).setProvider({ scope: "files" })
  expect(await requested("read write")).toBe("files")
})

test("a scope that setProvider names before the first login survives a restart", async () => {
  const [as, desk] = [await namedServer("a"), new Computer()]
  const v1 = { ...as.provider, scope: "read" }
  await (await desk.start(v1)).setProvider({ scope: "files" })

  expect((await inBrowser(await desk.start(v1))).searchParams.get("scope")).toBe("files")
})

test("a server that wants the scope in refreshes gets that of the import", async () => {
  const entra = KNOWN_SERVERS.find(({ repeatsScope }) => repeatsScope)!
  const matchesLoopback = vi.spyOn(entra.host!, "test").mockReturnValue(true)
  onTestFinished(() => matchesLoopback.mockRestore())
  const [as, desk] = [await namedServer("a"), new Computer()]

  for (const scope of ["read", "read write"]) {
    const session = await desk.start({ ...as.provider, scope })
    await session.login(as.mint())
    await refreshed(session)
    expect(as.asked.at(-1)?.form.getAll("scope")).toEqual([scope])
  }
})

/** Whether a takeover is safe during a refresh shows the replay policy that the member acts on. */
async function takeoverDuringRefresh(as: NamedServer, session: Session): Promise<string> {
  as.rejects = () => [502, {}, { "retry-after": "600" }]
  await session.getToken({ mode: "force", failFast: true }).catch(() => {})
  await expect.poll(() => session.status().inDoubtSince).not.toBeNull()
  return (await session.takeOver({ preview: true })).type
}

test.each([
  ["reject", "reject", "safe"],
  ["reject", "strict", "risky"],
  ["strict", "reject", "risky"],
])(
  "after an update from %s to %s, a second use counts as %s",
  async (first, replayPolicy, verdict) => {
    const { as, desk, v1 } = await loggedIn({ replayPolicy: first })
    await desk.start({ ...v1, replayPolicy })

    expect(await takeoverDuringRefresh(as, await desk.start())).toBe(verdict)
  },
)

test("a primary process follows the strictest replay policy of the versions that run", async () => {
  const { as, desk, v1 } = await loggedIn({ replayPolicy: "reject" })
  const strict = await open({ profile: desk.profile, provider: { ...v1, replayPolicy: "strict" } })
  await open({ profile: desk.profile, provider: v1 })

  expect(await takeoverDuringRefresh(as, strict)).toBe("risky")
})

const FORMAT = { encoding: "json", headers: { "X-Api-Key": "of-a-key" } } as const

test("a login's requests are JSON with fixed headers, also on a device that names no provider", async () => {
  const { as, session } = await loggedIn(FORMAT)
  const joined = await new Computer().start(undefined, await session.invite())

  await refreshed(joined)
  await session.logout({ revoke: true })

  const [code, refresh, revocation] = as.asked
  expect(JSON.parse(code!.body)).toMatchObject({ grant_type: "authorization_code", code: "c" })
  expect(JSON.parse(refresh!.body)).toMatchObject({ refresh_token: "of-a-rt1", client_id: "app" })
  expect(refresh?.headers["content-type"]).toBe("application/json")
  expect(revocation?.form.get("token")).toBe("of-a-rt2")
  expect(new Set(as.asked.map(({ headers }) => headers["x-api-key"]))).toEqual(
    new Set(["of-a-key"]),
  )
})

test("an update that adds the format revives a login whose refresh the server has rejected", async () => {
  const { as, desk, session, v1 } = await loggedIn()
  as.rejects = ({ body }) => !body.startsWith("{") && [400, { error: "invalid_request" }]
  expect(await codeOf(refreshed(session))).toBe("CLIENT_REFUSED")

  const updated = await desk.start({ ...v1, ...FORMAT })

  await expect.poll(() => updated.status().generation).toBe(2)
  expect(as.asked.at(-1)?.headers["x-api-key"]).toBe("of-a-key")
})

test("an update can take the format back", async () => {
  const { as, desk, v1 } = await loggedIn(FORMAT)

  await refreshed(await desk.start({ ...v1, encoding: "form", headers: {} }))

  expect(as.asked.at(-1)?.form.get("refresh_token")).toBe("of-a-rt1")
  expect(as.asked.at(-1)?.headers).not.toHaveProperty("x-api-key")
})

test("invalid settings are rejected without their values, also in an IPC client", async () => {
  const { desk, v1 } = await loggedIn()
  const invalid: readonly [object, RegExp][] = [
    [{ headers: { "x-key": "hidden\n" } }, /headers: x-key must be printable/],
    [{ headers: { Host: "hidden" } }, /host is set by the request/],
    [{ headers: { "x-key: hidden": "" } }, /a name must be a token/],
    [{ headers: { Authorization: "hidden" }, clientAuthentication: undefined }, /carries/],
    [{ encoding: "xml" }, /provider.encoding/],
    [{ replaces: { clientId: "app" } }, /needs an issuer or a tokenEndpoint/],
    [{ replaces: [null] }, /provider.replaces/],
  ]

  for (const [change, message] of invalid) {
    const opening = open({ profile: desk.profile, provider: { ...v1, ...change } })
    await expect(opening).rejects.toMatchObject({
      code: "INVALID_OPTIONS",
      message: expect.stringMatching(message),
    })
    await expect(opening).rejects.not.toThrow(/hidden/)
  }
})
