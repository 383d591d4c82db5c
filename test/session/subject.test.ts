// An application learns who is logged in, in whichever way it gets its tokens.
// @module-tag long

import { expect, test } from "vitest"

import { readTokens } from "../../src/core/oauth/answers/tokens.ts"
import { readCachedToken } from "../../src/session/profile/state/cached-token.ts"
import { statusJson, tokenJson } from "../../src/session/features/status/json.ts"
import { cutOff, oneDevice, twoDevices } from "./features/standby/devices.ts"
import { directory, open, server } from "./profiles.ts"

test("tokens and the status name the account, in each process and after a refresh", async () => {
  const as = await server()
  const { profile, session } = await oneDevice(as)
  const owner = { subject: "ada", issuer: as.issuer }
  const client = await open({ profile })

  const token = await client.getToken({ mode: "force" })

  for (const one of [token, session.peekToken(), session.status(), client.status()])
    expect(one).toMatchObject(owner)
  expect([tokenJson(token), statusJson(client.status())]).toMatchObject([owner, owner])
  await expect.poll(() => readCachedToken(profile)).toMatchObject(owner)

  await session.logout()
  expect(Object.keys(session.status())).not.toContain("subject")
})

test("both are absent if the server names no subject", async () => {
  const as = await server()
  const provider = { issuer: as.issuer, clientId: as.clientId }
  const session = await open({ profile: directory(), provider })

  const token = await session.login(
    readTokens({ ...(await as.mint()), id_token: undefined }).tokens,
  )

  for (const one of [token, session.status()])
    expect(Object.keys(one).filter((name) => name === "subject" || name === "issuer")).toEqual([])
})

test("the token of a standby login doesn't borrow the shared login's subject", async () => {
  const { as, desk, laptop } = await twoDevices()
  const { tokens } = readTokens({ ...(await as.mint()), id_token: undefined })
  await laptop.session.login({ standby: true, tokens })
  const alone = await cutOff(desk, laptop)
  const shared = await alone.getToken()

  const own = await alone.getToken({ rejected: shared.accessToken })

  expect([shared.subject, own.subject]).toEqual(["ada", undefined])
  expect(alone.status()).toMatchObject({ standby: "active", subject: undefined })
})
