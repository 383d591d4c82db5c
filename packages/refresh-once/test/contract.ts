/**
 * What every back end of `refreshOnce` guarantees. The authorization server is oidc-provider, which
 * revokes the grant if a refresh token is reused.
 */

import { expect, onTestFinished, test } from "vitest"

import {
  type AuthorizationServer,
  type AuthorizationServerOptions,
  startAuthorizationServer,
} from "../../../cluster/authorization-server/start.ts"

export interface Reply {
  /** 0 if `fetch` has rejected. */
  readonly status: number
  readonly access_token?: string
  readonly refresh_token?: string
  readonly scope?: string
  readonly error?: string
}

export type Form = Readonly<Record<string, string>>

/** One process, tab or server instance. */
export interface Client {
  post(url: string, form: Form): Promise<Reply>
  /** Aborts the requests in flight. */
  abort(): unknown
  forget(token: string): Promise<unknown>
}

/** Makes a client of a `fetch`. Browsers run the text of this function, so it uses no imports. */
export function clientOf(send: typeof fetch, forget: Client["forget"]): Client {
  let controller = new AbortController()
  return {
    forget,
    abort() {
      controller.abort()
      controller = new AbortController()
    },
    async post(url, form) {
      const init = { method: "POST", body: new URLSearchParams(form), signal: controller.signal }
      try {
        const response = await send(url, init)
        const text = await response.text()
        return { ...(JSON.parse(text || "{}") as object), status: response.status }
      } catch (error) {
        return { status: 0, error: String((error as Error).cause ?? error) }
      }
    },
  }
}

export interface Grant {
  readonly server: AuthorizationServer
  /** The first refresh token. */
  readonly token: string
  readonly refresh: (client: Client, token?: string, more?: Form) => Promise<Reply>
  readonly revoke: (client: Client, token?: string) => Promise<Reply>
  /** Resolves when the server has rotated this many tokens, even if it delays its response. */
  readonly rotated: (count: number) => Promise<void>
}

export async function startGrant(options: AuthorizationServerOptions = {}): Promise<Grant> {
  let commits = 0
  const server = await startAuthorizationServer({ ...options, onCommit: () => (commits += 1) })
  onTestFinished(() => server.close())
  const { clientId, clientSecret } = server.clients.post
  const credentials = { client_id: clientId, client_secret: clientSecret ?? "" }
  const first = (await server.mint({ clientId })).refresh_token
  return {
    server,
    token: first,
    refresh: (client, token = first, more = {}) =>
      client.post(server.tokenEndpoint, {
        grant_type: "refresh_token",
        refresh_token: token,
        ...credentials,
        ...more,
      }),
    revoke: (client, token = first) =>
      client.post(server.revocationEndpoint, { token, ...credentials }),
    rotated: (count) => expect.poll(() => commits).toBe(count),
  }
}

/** A delay that only ends when the test sets it to 0. */
export const HELD_MS: number = Infinity

/** @param connect returns another client of the same back end */
export function backEndContract(connect: () => Client | Promise<Client>): void {
  const three = async () => [await connect(), await connect(), await connect()] as const

  test("concurrent refreshes cause one request, and all get its tokens", async () => {
    const { refresh, server } = await startGrant({ delayAfterCommitMs: 100 })
    const clients = await three()

    const replies = await Promise.all([...clients, ...clients].map((one) => refresh(one)))

    expect(new Set(replies.map((reply) => reply.access_token)).size).toBe(1)
    expect(replies.every((reply) => server.isAlive(reply.refresh_token ?? ""))).toBe(true)
    expect(server.counters().posts).toBe(1)
  })

  test("a caller that is two rotations behind gets the newest tokens", async () => {
    const { refresh, server } = await startGrant()
    const [a, b] = await three()
    const newest = await refresh(a, (await refresh(a)).refresh_token)

    const reply = await refresh(b)

    expect(reply.status).toBe(200)
    expect(reply.refresh_token).toBe(newest.refresh_token)
    expect(server.counters().tokensSentTwice).toBe(0)
  })

  test("each user gets only that user's tokens", async () => {
    const { refresh, server } = await startGrant({ delayAfterCommitMs: 50 })
    const clients = await three()
    const { clientId } = server.clients.post
    const users = ["ada", "bo", "cy", "di"]
    const userOf = async ({ access_token }: Reply): Promise<unknown> => {
      const headers = { authorization: `Bearer ${access_token}` }
      const response = await fetch(server.userinfoEndpoint, { headers })
      return ((await response.json()) as { sub?: string }).sub
    }

    const seen = await Promise.all(
      users.map(async (accountId) => {
        const { refresh_token } = await server.mint({ accountId, clientId })
        return Promise.all(clients.map((one) => refresh(one, refresh_token).then(userOf)))
      }),
    )

    expect(seen).toEqual(users.map((user) => [user, user, user]))
  })

  test("a wrong client secret gets no stored response, and doesn't harm the right one", async () => {
    const { refresh, server } = await startGrant()
    const [a, b, c] = await three()
    await refresh(a)

    const wrong = await refresh(b, undefined, { client_secret: "wrong" })
    const right = await refresh(c)

    expect(wrong).toMatchObject({ status: 401, error: "invalid_client" })
    expect(wrong.refresh_token).toBeUndefined()
    expect(server.isAlive(right.refresh_token ?? "")).toBe(true)
  })

  test("a request for another scope is sent with the newest refresh token", async () => {
    const { refresh, server } = await startGrant({ delayAfterCommitMs: 50 })
    const [a, b] = await three()

    const replies = await Promise.all([refresh(a), refresh(b, undefined, { scope: "openid" })])

    expect(replies.map((reply) => reply.scope)).toEqual(["openid offline_access", "openid"])
    expect(server.counters()).toMatchObject({ refreshes: 2, tokensSentTwice: 0 })
  })

  test("another origin gets neither a stored response nor a newer token", async () => {
    const [home, other] = [await startGrant(), await startGrant()]
    const [a, b] = await three()
    const { refresh_token: newest = "" } = await home.refresh(a)

    const reply = await other.refresh(b, home.token)

    expect(reply).toMatchObject({ status: 400, error: "invalid_grant" })
    expect(other.server.numberOf(newest)).toBeUndefined()
  })

  test("a spent token is not sent to another host name of its server", async () => {
    const { refresh, server, token } = await startGrant()
    const [a, b, c] = await three()
    const alias = server.tokenEndpoint.replace("127.0.0.1", "localhost")
    const { clientId, clientSecret } = server.clients.post
    const atAlias = (client: Client, refresh_token = ""): Promise<Reply> =>
      client.post(alias, {
        grant_type: "refresh_token",
        refresh_token,
        client_id: clientId,
        client_secret: clientSecret ?? "",
      })
    const newest = await atAlias(b, (await refresh(a)).refresh_token)

    const replies = [await refresh(c), await atAlias(c, token)]

    expect(replies).toMatchObject([{ error: "invalid_grant" }, { error: "invalid_grant" }])
    expect(server.isAlive(newest.refresh_token ?? "")).toBe(true)
  })

  test("a caller's abort doesn't lose the response", async () => {
    const { refresh, rotated, server } = await startGrant({ delayAfterCommitMs: HELD_MS })
    const [a, b] = await three()
    const aborted = refresh(a)
    await rotated(1)

    await a.abort()
    expect((await aborted).status).toBe(0)
    server.knobs.delayAfterCommitMs = 0

    expect(server.isAlive((await refresh(b)).refresh_token ?? "")).toBe(true)
    expect(server.counters().posts).toBe(1)
  })

  test("a retry after a server error is sent", async () => {
    const { refresh } = await startGrant({
      turnAway: { status: 503, remaining: 1, retryAfter: null },
    })
    const [a, b] = await three()

    // A browser sees a network error, because this response has no CORS headers.
    expect([503, 0]).toContain((await refresh(a)).status)
    expect((await refresh(b)).status).toBe(200)
  })

  test.for(["first refresh token", "newest refresh token", "access token"] as const)(
    "after the %s is revoked, an old refresh token gets no tokens",
    async (which) => {
      const { refresh, revoke, token } = await startGrant()
      const [a, b, c] = await three()
      const { access_token, refresh_token } = await refresh(a)
      const tokens = {
        "first refresh token": token,
        "newest refresh token": refresh_token,
        "access token": access_token,
      }

      expect((await revoke(b, tokens[which])).status).toBe(200)

      expect(await refresh(c)).toMatchObject({ status: 400, error: "invalid_grant" })
    },
  )

  test("a refresh token is never sent after `forget`, although the server would accept it", async () => {
    const { refresh, server } = await startGrant()
    const [a, b, c] = await three()
    const { refresh_token: newest = "" } = await refresh(a)
    await b.forget(newest)

    expect(await refresh(a, newest)).toMatchObject({ status: 400, error: "invalid_grant" })
    expect(await refresh(c)).toMatchObject({ status: 400, error: "invalid_grant" })
    expect(server.counters().posts).toBe(1)
  })

  test("`forget` also stops a refresh token that was never refreshed", async () => {
    const { refresh, server, token } = await startGrant()
    const [a, b] = await three()

    await a.forget(token)

    expect(await refresh(b)).toMatchObject({ status: 400, error: "invalid_grant" })
    expect(server.counters().posts).toBe(0)
  })

  test("after `forget`, an old refresh token gets no tokens", async () => {
    const { refresh, server } = await startGrant()
    const [a, b, c] = await three()
    const { refresh_token: newest = "" } = await refresh(a)
    server.revokeFamily(newest)

    await b.forget(newest)

    expect(await refresh(c)).toMatchObject({ status: 400, error: "invalid_grant" })
  })
}
