// The server rejects a client secret or a key, and an update of the application has a new one.

import { expect, test } from "vitest"

import type { ProviderOptions, Session } from "../../../../src/index.ts"
import type { ReceivedRequest } from "../../../helpers/mocked-server.ts"
import { codeOf } from "../../calls.ts"
import { open } from "../../profiles.ts"
import { Computer, namedServer, refreshed } from "./app-updates.ts"

const INVALID_CLIENT = [401, { error: "invalid_client" }] as const
const UNCLEAR = [401, { message: "no" }] as const
const SETTINGS = {
  secret: (clientSecret: string) => ({ clientSecret }),
  header: (apikey: string) => ({ headers: { apikey } }),
}

const credentialOf = ({ form, headers }: ReceivedRequest) =>
  headers["apikey"] ?? form.get("client_secret")
const tokenOf = async (session: Session) => (await session.getToken()).accessToken

/** The old version runs, its token has expired, and the server accepts only the update. */
async function expired(
  setting: keyof typeof SETTINGS = "secret",
  rejection: readonly [number, object] = INVALID_CLIENT,
) {
  const [as, desk] = [await namedServer("a"), new Computer()]
  const version = (value: string): ProviderOptions => ({
    ...as.provider,
    ...SETTINGS[setting](value),
  })
  const accept = (value: string | null): void => {
    as.rejects = (request) => credentialOf(request) !== value && rejection
  }
  accept("new")
  const old = await desk.start(version("old"))
  await old.login({ ...as.mint(), expires_in: 0 })
  return {
    accept,
    as,
    old,
    version,
    instead: (value: string) => desk.start(version(value)),
    beside: (value: string) => open({ profile: desk.profile, provider: version(value) }),
    sent: () => as.asked.map(credentialOf),
  }
}

test.each([
  ["secret", "instead", INVALID_CLIENT],
  ["secret", "beside", INVALID_CLIENT],
  ["secret", "beside", UNCLEAR],
  ["header", "instead", UNCLEAR],
  ["header", "beside", UNCLEAR],
] as const)(
  "the first call with a new %s gets a token (%s, after %j)",
  async (setting, start, rejection) => {
    const app = await expired(setting, rejection)
    await expect(app.old.getToken()).rejects.toThrow(/rejected/)

    expect(await tokenOf(await app[start]("new"))).toBe("of-a-at2")
    expect(app.sent()).toEqual(["old", "new"])
  },
)

test.each([
  ["secret", ["old", "new"]],
  ["header", ["new"]],
] as const)(
  "an old version that starts beside the update doesn't bring its %s back",
  async (setting, expected) => {
    const { beside, instead, sent } = await expired(setting)
    const updated = await instead("new")
    await (await beside("old")).takeOver({ preview: true })

    expect((await updated.getToken({ failFast: true })).accessToken).toBe("of-a-at2")
    expect(sent()).toEqual(expected)
  },
)

test("a rejection that arrives after the secret was changed doesn't count", async () => {
  const { accept, as, old, sent } = await expired()
  as.rejects = async () => {
    accept("new")
    await old.setProvider({ clientSecret: "new" })
    return INVALID_CLIENT
  }

  expect(await tokenOf(old)).toBe("of-a-at2")
  expect(sent()).toEqual(["old", "new"])
})

test("two versions don't take turns while the server rejects both secrets", async () => {
  const { accept, beside, old, sent } = await expired()
  accept(null)
  expect(await codeOf(old.getToken())).toBe("CLIENT_REFUSED")
  const updated = await beside("new")

  expect(await codeOf(updated.getToken())).toBe("CLIENT_REFUSED")
  expect(await codeOf(refreshed(old))).toBe("CLIENT_REFUSED")
  accept("new")

  expect(await refreshed(updated)).toBe("of-a-at2")
  expect(sent()).toEqual(["old", "new", "new", "new"])
})

test("after both devices' secrets were rejected, a retry finds the one that works", async () => {
  const { accept, old, sent, version } = await expired()
  accept("old")
  await old.getToken()
  const laptop = await new Computer().start(version("new"), await old.invite())
  accept(null)
  expect(await codeOf(refreshed(laptop))).toBe("CLIENT_REFUSED")
  await expect.poll(() => old.status().nextAttemptAt).not.toBeNull()
  expect(sent()).toEqual(["old", "old", "new"])

  accept("old")

  expect(await refreshed(old)).toBe("of-a-at3")
})

test("a rollback brings back the earlier secret if the server wants it", async () => {
  const { accept, instead } = await expired()
  await tokenOf(await instead("new"))
  accept("old")

  expect(await refreshed(await instead("old"))).toBe("of-a-at3")
})

test("`setProvider` ends the backoff after an unclear rejection", async () => {
  const { old, sent } = await expired("secret", UNCLEAR)
  await expect(old.getToken()).rejects.toThrow(/rejected/)

  await old.setProvider({ clientSecret: "new" })

  expect(await tokenOf(old)).toBe("of-a-at2")
  expect(sent()).toEqual(["old", "new"])
})

test("after an unclear rejection, a new secret replaces a token that hasn't expired", async () => {
  const { accept, beside, old, sent } = await expired("secret", UNCLEAR)
  accept("old")
  const rejected = await tokenOf(old)
  accept("new")
  await old.getToken({ rejected }).catch(() => {})
  expect(sent()).toEqual(["old", "old"])

  const updated = await beside("new")

  await expect.poll(() => updated.getToken({ rejected })).toMatchObject({ accessToken: "of-a-at3" })
  expect(sent()).toEqual(["old", "old", "new"])
})

test(
  "a rejected standby login gets the new secret after the next shared refresh",
  { tags: ["long"] },
  async () => {
    const { accept, as, beside, old } = await expired()
    const claims = Buffer.from(JSON.stringify({ sub: "ada", exp: 4e9 })).toString("base64url")
    const grant = () => ({ ...as.mint(), id_token: `e30.${claims}.c2ln` })
    const sentWith = (secret: string) =>
      as.asked
        .filter((one) => credentialOf(one) === secret)
        .map(({ form }) => form.get("refresh_token"))
    accept("old")
    await old.login(grant())
    const tokens = grant()
    await old.login({ standby: true, tokens })
    await refreshed(old)
    accept("new")
    // A new shared login makes the standby login check that it has survived.
    await old.login(grant())
    await expect.poll(() => sentWith("old")).toContain(tokens.refresh_token)

    await refreshed(await beside("new"))

    await expect.poll(() => sentWith("new")).toContain(tokens.refresh_token)
  },
)
