// An API whose replicas learn of a new token late.

import { afterEach, describe, expect, test, vi } from "vitest"

import { endpointOf } from "../../../src/io/http/endpoint-pauses.ts"
import { RejectedTokens, type TokenOptions } from "../../../src/io/http/rejected-tokens.ts"
import { isNewToken, withIssueTime } from "../../../src/io/http/token-age.ts"
import { readCachedToken } from "../../../src/session/profile/state/cached-token.ts"
import { useOldToken } from "../../helpers/rejecting-endpoint.ts"
import { loggedIn, open, server } from "../../session/profiles.ts"

afterEach(() => void vi.useRealTimers())

interface Story {
  /** The age of the first token. Undefined if the session knows no token's age. */
  readonly ageMs: number | undefined
  readonly statusOf: (accessToken: string, sinceStartMs: number) => number
  readonly mayRepeat?: () => boolean
  readonly signal?: AbortSignal
}

/** `request` returns each attempt as its token and its time since the request began. */
function client({ ageMs, mayRepeat = () => true, signal, statusOf }: Story) {
  vi.useFakeTimers()
  const dated = (generation: number, age: number) =>
    withIssueTime(
      { accessToken: `t${generation}`, tokenType: "Bearer", generation },
      ageMs === undefined ? undefined : Date.now() - age,
    )
  let current = dated(1, ageMs ?? 0)
  const refresh = () => void (current = dated(current.generation + 1, 0))
  const rejected = new RejectedTokens({
    async getToken(options: TokenOptions) {
      if (options.rejected === current.accessToken) refresh()
      return current
    },
  })
  const request = async (): Promise<readonly string[]> => {
    const startMs = Date.now()
    const attempts: string[] = []
    const send = async ({ accessToken }: { readonly accessToken: string }) => {
      attempts.push(`${accessToken}@${Date.now() - startMs}`)
      return { response: attempts, status: statusOf(accessToken, Date.now() - startMs) }
    }
    const endpoint = endpointOf("GET", "https://api.example/")
    const options = { endpoint, mayRepeat, send, wait: signal ? { signal } : {} }
    const token = current
    const first = await send(token)
    const [result] = await Promise.all([
      rejected.resend(token, first, options),
      vi.runAllTimersAsync(),
    ])
    return result
  }
  return { refresh, request }
}

const lagging = (_: string, ms: number): number => (ms < 500 ? 401 : 200)

describe("after a 401", () => {
  test.for([
    [9_999, ["t1@0", "t1@1000"]],
    [10_000, ["t1@0", "t2@0", "t2@1000"]],
    [undefined, ["t1@0", "t2@0", "t2@1000"]],
  ] as const)("a token of %s ms leads to %j", async ([ageMs, attempts]) => {
    expect(await client({ ageMs, statusOf: lagging }).request()).toEqual(attempts)
  })

  test("each new token is repeated once, and a paused endpoint gets no wait", async () => {
    const { request } = client({ ageMs: 0, statusOf: () => 401 })

    expect(await request()).toEqual(["t1@0", "t1@1000", "t2@1000", "t2@2000"])
    expect(await request()).toEqual(["t2@0"])
  })

  test("only the repeat counts toward the pause", async () => {
    let statusOf = (_: string, ms: number): number => (ms < 500 ? 401 : 404)
    const { request } = client({ ageMs: 60_000, statusOf: (...sent) => statusOf(...sent) })
    await request()
    statusOf = (accessToken) => (accessToken === "t3" ? 200 : 401)

    expect(await request()).toEqual(["t2@0", "t2@1000", "t3@1000"])
  })

  test.for([
    [0, ["t1@0", "t2@0"]],
    [300, ["t1@0", "t2@1000"]],
  ] as const)("a newer token that arrives at %i ms leads to %j", async ([atMs, attempts]) => {
    const { refresh, request } = client({
      ageMs: 0,
      statusOf(accessToken) {
        if (accessToken !== "t1") return 200
        if (atMs === 0) refresh()
        else setTimeout(refresh, atMs)
        return 401
      },
    })

    expect(await request()).toEqual(attempts)
  })

  test("a body that can't be repeated gets no wait", async () => {
    const { request } = client({ ageMs: 0, statusOf: lagging, mayRepeat: () => false })
    const startMs = Date.now()

    expect(await request()).toEqual(["t1@0"])
    expect(Date.now()).toBe(startMs)
  })

  test("the signal ends the wait", async () => {
    const cancel = new AbortController()
    const { request } = client({ ageMs: 0, statusOf: lagging, signal: cancel.signal })
    const startMs = Date.now()
    setTimeout(() => cancel.abort(new Error("cancelled")), 200)

    await expect(request()).rejects.toThrow("cancelled")
    expect(Date.now() - startMs).toBe(200)
  })
})

test("a 403 gets no wait", async () => {
  expect(await client({ ageMs: 0, statusOf: () => 403 }).request()).toEqual(["t1@0"])
})

test("every process of a profile knows how old its token is", { tags: "long" }, async () => {
  const as = await server()
  const { profile, session } = await loggedIn(as)
  const other = await open({ profile })
  await useOldToken(as, session)
  const { accessToken, expiresAt } = await session.getToken()
  await expect.poll(async () => (await readCachedToken(profile))?.accessToken).toBe(accessToken)
  await expect.poll(async () => (await other.getToken()).accessToken).toBe(accessToken)
  const tokens = [await session.getToken(), await other.getToken(), await readCachedToken(profile)]

  expect(tokens.map((one) => isNewToken(one ?? {}, true))).toEqual([false, false, false])
  vi.useFakeTimers({ toFake: ["Date"], now: expiresAt - (await as.mint()).expires_in * 1_000 })
  expect(tokens.map((one) => isNewToken(one ?? {}, false))).toEqual([true, true, true])
})
