// @module-tag long

// The gateway's profile joins another cluster, in which the versions of tokens begin again.

import { expect, onTestFinished, test, vi } from "vitest"

import { openSession } from "../../../src/index.ts"
import { loggedIn, server } from "../../../test/session/profiles.ts"
import { gatewayOf, inFrontOf } from "./gateways.ts"

const cluster = { listen: ["127.0.0.1:0"] }

async function home() {
  const as = await server()
  const { session: desk } = await loggedIn(as, { name: "desk", cluster })
  const { session } = await loggedIn(as, { name: "laptop", cluster })
  const join = async () => session.join((await desk.invite()).ticket, { discardLogin: true })
  return { ...(await inFrontOf(session)), join, next: desk.peekToken().accessToken, session }
}

test("the ETag of the old cluster's token doesn't name the new one with the same version", async () => {
  const { ask, join, next } = await home()
  const known = (await ask("/v1/token")).headers.get("etag") ?? ""

  await join()

  const response = await ask("/v1/token?wait=5", { headers: { "if-none-match": known } })
  const etag = response.headers.get("etag") ?? ""
  expect([known, response.status, etag]).toEqual(['"1.1"', 200, '"01.1"'])
  expect(await response.json()).toMatchObject({ access_token: next, epoch: 1, generation: 1 })
  expect((await ask("/v1/token", { headers: { "if-none-match": etag } })).status).toBe(304)
  const events = await ask("/v1/events", { headers: { "last-event-id": known } })
  let text = ""
  for await (const piece of events.body?.pipeThrough(new TextDecoderStream()) ?? [])
    if ((text += piece).includes(next)) break
  expect(text).toContain(`id: ${etag}\n`)
})

test("a client that was disconnected during the join gives up its token with a higher version", async () => {
  const { clients, gateway, join, next, secret, session } = await home()
  await session.getToken({ mode: "force" })
  const client = await openSession({ cluster: { gateway: gateway.url, secret } })
  onTestFinished(() => client.close())
  expect(await client.getToken()).toMatchObject({ generation: 2 })
  const port = Number(new URL(gateway.url).port)
  await gateway.close()

  await join()
  await gatewayOf(session, { clients, place: { type: "tcp", host: "127.0.0.1", port } })

  await vi.waitFor(() => expect(client.peekToken().accessToken).toBe(next), { timeout: 20_000 })
})
