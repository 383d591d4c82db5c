// @module-tag smoke

import { Readable } from "node:stream"

import axios, { type AxiosAdapter } from "axios"
import { expect, test, vi } from "vitest"

import { attachSession } from "../src/axios.ts"
import { fetchFor } from "../src/fetch.ts"
import { SessionAuthClient } from "../src/google.ts"
import type { Session } from "../../../src/session/contracts/types.ts"
import {
  REFRESHES_WITH_PAUSE,
  rejectingEndpoint,
} from "../../../test/helpers/rejecting-endpoint.ts"
import { loggedIn, server } from "../../../test/session/profiles.ts"
import { api } from "./api.ts"

const OK = { data: null, headers: {}, status: 200, statusText: "OK" }

test("the fetch adapter refreshes once for five rejected requests, and shows another origin no token", async () => {
  const as = await server()
  const { session } = await loggedIn(as, { origins: undefined })
  const target = await api()
  const send = fetchFor(session, target.url)
  target.refuse((await session.getToken()).accessToken)

  const answers = await Promise.all(
    Array.from({ length: 5 }, async (_, at) =>
      (await send(target.url, { method: "POST", body: `${at}` })).json(),
    ),
  )

  expect(answers).toEqual(Array.from({ length: 5 }, (_, at) => ({ body: `${at}` })))
  expect(as.counters().posts).toBe(1)
  const foreign = await api()
  expect((await send(new Request(target.url))).status).toBe(200)
  expect((await send(new Request(foreign.url))).status).toBe(401)
  expect(foreign.seen).toMatchObject([{ authorization: null }])
})

test("the fetch adapter does not resend a stream after a rejection, and the next request has a new token", async () => {
  const as = await server()
  const target = await api()
  const { session } = await loggedIn(as, { origins: [target.url] })
  const bodies = [() => new Blob(["once"]).stream(), () => Readable.from(["once"])]

  for (const body of bodies) {
    target.refuse((await session.getToken()).accessToken)
    for (const status of [401, 200]) {
      const init = { method: "POST", duplex: "half", body: body() as ReadableStream } as const
      expect((await session.fetch(target.url, init)).status).toBe(status)
    }
  }

  expect(target.seen.map((one) => one.body)).toEqual(["once", "once", "once", "once"])
  expect(as.counters().posts).toBe(2)
})

test("the axios adapter refreshes once for five rejected requests, and interceptors see one response each", async () => {
  const as = await server()
  const { session } = await loggedIn(as)
  const target = await api()
  const client = axios.create({ baseURL: target.url })
  const detach = attachSession(client, session)
  client.interceptors.response.use((response) => ({ ...response, data: response.data.body }))
  target.refuse((await session.getToken()).accessToken)

  const answers = await Promise.all(
    Array.from({ length: 5 }, async (_, at) => (await client.post("", { at })).data),
  )

  expect(answers).toEqual(Array.from({ length: 5 }, (_, at) => JSON.stringify({ at })))
  expect(as.counters().posts).toBe(1)
  const foreign = await api()
  await expect(client.get(foreign.url)).rejects.toMatchObject({ status: 401 })
  expect(foreign.seen).toMatchObject([{ authorization: null }])
  detach()
  await expect(client.get("")).rejects.toMatchObject({ status: 401 })
  expect(target.seen.at(-1)).toMatchObject({ authorization: null })
})

test("the axios adapter gives up after the new token is rejected too, and does not resend a stream", async () => {
  const as = await server()
  const { session } = await loggedIn(as)
  const target = await api({
    answer: (_, response) => response.writeHead(401).end(),
  })
  const client = axios.create({ baseURL: target.url })
  attachSession(client, session)

  await expect(client.get("")).rejects.toMatchObject({ status: 401 })
  await expect(client.post("", Readable.from(["once"]))).rejects.toMatchObject({ status: 401 })

  expect(new Set(target.seen.slice(0, -1).map((one) => one.authorization)).size).toBe(2)
  expect(target.seen.map(({ body }) => body).filter(Boolean)).toEqual(["once"])
})

test("the axios adapter shows no token to another origin that rejects the application's own credentials", async () => {
  const as = await server()
  const { session } = await loggedIn(as)
  const target = await api()
  const foreign = await api({ answer: (_, response) => response.writeHead(401).end() })
  const client = axios.create({ baseURL: target.url })
  attachSession(client, session)
  const headers = { authorization: "Bearer its-own" }

  await expect(client.get(foreign.url, { headers })).rejects.toMatchObject({ status: 401 })
  await expect(client.get("", { headers, baseURL: foreign.url })).rejects.toMatchObject({
    status: 401,
  })

  expect(foreign.seen.map(({ authorization }) => authorization)).toEqual(
    Array.from({ length: 2 }, () => "Bearer its-own"),
  )
  expect(as.counters().posts).toBe(0)
})

test("without a baseURL, the axios adapter sends nothing until origins are listed", async () => {
  const as = await server()
  const { session } = await loggedIn(as)
  const [target, foreign] = [await api(), await api()]
  const [open, bounded] = [axios.create(), axios.create()]
  attachSession(open, session)
  attachSession(bounded, session, { origins: [`${target.url}some/path`, "https://*"] })

  await expect(open.get(target.url)).rejects.toMatchObject({ code: "USAGE" })
  expect(target.seen).toEqual([])
  expect((await bounded.get(target.url)).status).toBe(200)
  await expect(bounded.get(foreign.url)).rejects.toMatchObject({ status: 401 })
  const adapter: AxiosAdapter = async (config) => ({ ...OK, config })
  const { config } = await bounded.get("https://files.example", { adapter })
  expect(config.headers.has("Authorization")).toBe(true)
  expect(() => attachSession(open, session, { origins: ["me:secret@localhost:3000"] })).toThrow(
    'origins: "...@localhost:3000" is not an origin; use the form https://api.example.com',
  )
})

test("the axios adapter in a web page sends no token to an address like //other.example", async () => {
  const as = await server()
  const { session } = await loggedIn(as)
  const sent: string[] = []
  const client = axios.create({
    baseURL: "/api",
    adapter: async (config) => {
      if (config.headers.has("Authorization")) sent.push(String(config.url))
      return { ...OK, config }
    },
  })
  attachSession(client, session)

  await client.get("/mine")
  await client.get("//other.example/")

  expect(sent).toEqual(["/mine"])
})

test("an adapter does not send the token along with a redirect to another origin", async () => {
  const as = await server()
  const foreign = await api()
  const target = await api({
    answer: (_, response) => response.writeHead(302, { location: foreign.url }).end(),
  })
  const { session } = await loggedIn(as, { origins: [target.url] })
  const instance = axios.create({ baseURL: target.url })
  attachSession(instance, session)

  expect((await session.fetch(target.url)).status).toBe(401)
  await expect(instance.get("")).rejects.toMatchObject({ status: 401 })

  expect(new Set(foreign.seen.map(({ authorization }) => authorization))).toEqual(new Set([null]))
})

test("the axios adapter keeps the token in a redirect within its origin, but not to a subdomain", async () => {
  const { session } = await loggedIn(await server())
  const target = await api({
    answer: ({ headers, url }, response) => {
      const location = url === "/" ? "/moved" : `http://files.${headers.host}/`
      response.writeHead(302, { location }).end()
    },
  })
  const beforeRedirect = vi.fn<() => void>()
  const instance = axios.create({
    baseURL: target.url.replace("127.0.0.1", "api.localhost"),
    lookup: async () => "127.0.0.1",
    proxy: false,
    beforeRedirect,
  })
  attachSession(instance, session)

  await expect(instance.get("")).rejects.toMatchObject({ status: 401 })

  const hasToken = target.seen.map(({ authorization }) => authorization !== null)
  expect(hasToken.slice(0, 3)).toEqual([true, true, false])
  expect(beforeRedirect).toHaveBeenCalled()
})

test("the Google adapter refreshes once for five rejected requests, and not for a 403", async () => {
  const as = await server()
  const { session } = await loggedIn(as)
  const target = await api({
    answer: (request, response, body) =>
      response.writeHead(request.url === "/forbidden" ? 403 : 200).end(body),
  })
  const client = new SessionAuthClient(session, { quotaProjectId: "billed" })
  const { accessToken } = await session.getToken()
  target.refuse(accessToken)

  const answers = await Promise.all(
    Array.from({ length: 5 }, (_, at) =>
      client.request<string>({ url: target.url, method: "POST", data: `${at}` }),
    ),
  )
  await expect(client.request({ url: `${target.url}forbidden` })).rejects.toMatchObject({
    status: 403,
  })

  expect(answers.map(({ data }) => String(data))).toEqual(["0", "1", "2", "3", "4"])
  expect(as.counters().posts).toBe(1)
  const { token } = await client.getAccessToken()
  const headers = await client.getRequestHeaders()
  expect(token).not.toBe(accessToken)
  expect(Object.fromEntries(headers)).toEqual({
    authorization: `Bearer ${token}`,
    "x-goog-user-project": "billed",
  })
})

test(
  "an API that rejects every token causes five refreshes for all clients together, not one per request",
  { tags: "full" },
  async () => {
    vi.stubEnv("QUORATE_REFRESHES_PER_MINUTE", "")
    const as = await server()
    const target = await api({ answer: (_, response) => response.writeHead(401).end() })
    const { session } = await loggedIn(as, { origins: [target.url] })
    const instance = axios.create({ baseURL: target.url })
    attachSession(instance, session)
    const google = new SessionAuthClient(session)
    const clients = [
      (path: number) => session.fetch(target.url + path),
      (path: number) => instance.get(`${path}`).catch(() => null),
      (path: number) => google.request({ url: target.url + path }).catch(() => null),
    ]

    for (const send of clients) {
      for (let sent = 0; sent < 8; sent += 1) await send(sent)
      expect(as.counters().posts).toBe(5)
    }
  },
)

const CLIENTS: Record<
  string,
  (session: Session, url: string) => (path: string) => Promise<unknown>
> = {
  "session.fetch": (session, url) => (path) => session.fetch(new Request(url + path)),
  "session.for().fetch": (session, url) => (path) => session.for({}).fetch(url + path),
  axios(session, baseURL) {
    const instance = axios.create({ baseURL })
    attachSession(instance, session)
    return (path) => instance.get(path)
  },
  Google(session, baseURL) {
    const client = new SessionAuthClient(session)
    return (url) => client.request({ baseURL, url })
  },
}

test.for(["axios", "Google"])(
  "%s: a third attempt follows if the second token came from another member",
  async (name) => {
    const target = await api()
    const { session } = await loggedIn(await server(), { origins: [target.url] })
    const getToken = session.getToken.bind(session)
    vi.spyOn(session, "getToken").mockImplementation(async (options) => {
      const token = await getToken(options)
      if (token.generation < 3) target.refuse(token.accessToken)
      return { ...token, source: "adopted" }
    })

    expect(await CLIENTS[name]?.(session, target.url)("path")).toMatchObject({ status: 200 })
    expect(new Set(target.seen.map(({ authorization }) => authorization)).size).toBe(3)
  },
)

test.for(Object.entries(CLIENTS))(
  "%s: an endpoint that rejects a new token too causes no refresh at its next 401",
  async ([, clientOf]) => {
    const as = await server()
    const { answer, play } = rejectingEndpoint()
    const { url } = await api({ answer })
    const { session } = await loggedIn(as, { origins: [url] })

    expect(await play(clientOf(session, url), () => as.counters().posts)).toEqual(
      REFRESHES_WITH_PAUSE,
    )
  },
)

test("the axios adapter passes on what an earlier interceptor has made of a response", async () => {
  const { session } = await loggedIn(await server())
  const client = axios.create({ baseURL: (await api()).url })
  client.interceptors.response.use(({ data }) => data.missing)
  attachSession(client, session)

  expect(await client.get("")).toBeUndefined()
})
