// `getToken({ failFast: true })` is for short commands whose user is waiting.

import { expect, test } from "vitest"

import { fetchFor } from "../../packages/adapters/src/fetch.ts"
import { isQuorateError } from "../../src/index.ts"
import { directory, open, server } from "./profiles.ts"

test("with failFast, getToken fails with the cause after one attempt, and the next process can refresh", async () => {
  const as = await server()
  const profile = directory()
  const first = await open({ profile, provider: { issuer: as.issuer, clientId: as.clientId } })
  await first.login({ ...(await as.mint()), expires_in: 0 })
  await first.close()
  await as.setOffline(true)
  const session = await open({ profile })
  const error = await session.getToken({ failFast: true }).catch((thrown: unknown) => thrown)
  await session.close()
  await as.setOffline(false)

  const next = await open({ profile })

  expect(isQuorateError(error) && [error.code, error.statusCause]).toEqual([
    "NO_VALID_TOKEN",
    "ECONNREFUSED",
  ])
  expect(await next.getToken({ failFast: true })).toMatchObject({ generation: 2 })
  expect(as.counters()).toMatchObject({ posts: 1 })
})

test("the session's failFast applies to requests, also in an IPC client, and a call can override it", async () => {
  const as = await server()
  const options = { profile: directory(), origins: [as.issuer], failFast: true }
  const primary = await open({ ...options, provider: { issuer: as.issuer, clientId: as.clientId } })
  const tokens = await as.mint()
  await as.setOffline(true)
  await primary.login({ ...tokens, expires_in: 0 })
  const client = await open(options)

  for (const send of [primary.fetch, fetchFor(client, as.issuer)]) {
    await expect(send(as.userinfoEndpoint)).rejects.toMatchObject({
      code: "NO_VALID_TOKEN",
      statusCause: "ECONNREFUSED",
    })
  }
  await expect(client.getToken({ failFast: false, timeoutMs: 100 })).rejects.toMatchObject({
    code: "TIMEOUT",
  })
  await expect(open({ ...options, failFast: "yes" as never })).rejects.toThrow("failFast: must be")
})
