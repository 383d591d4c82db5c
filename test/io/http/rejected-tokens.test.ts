import { afterEach, expect, onTestFinished, test, vi } from "vitest"

import { endpointOf } from "../../../src/io/http/endpoint-pauses.ts"
import { RejectedTokens, type TokenOptions } from "../../../src/io/http/rejected-tokens.ts"

afterEach(() => void vi.useRealTimers())

interface Tokens {
  readonly getToken: (options: TokenOptions) => Promise<{ readonly accessToken: string }>
  /** The tokens that were reported as rejected. */
  readonly rejected: readonly string[]
  readonly refresh: () => void
}

/**
 * A session whose access tokens are numbered. When the current token is reported as rejected, the
 * session moves on to the next number.
 */
function tokens(source: string = "refresh"): Tokens {
  vi.useFakeTimers({ toFake: ["performance"] })
  const reported: string[] = []
  let generation = 1
  return {
    getToken: async ({ rejected }) => {
      if (rejected !== undefined) reported.push(rejected)
      if (rejected === `${generation}`) generation += 1
      return { accessToken: `${generation}`, source }
    },
    rejected: reported,
    refresh: () => void (generation += 1),
  }
}

test("an API that rejects every token costs five refreshes a minute, however many requests it rejects", async () => {
  const tokenOf = new RejectedTokens(tokens())
  const ask = async (...refused: readonly string[]): Promise<readonly string[]> =>
    Promise.all(refused.map(async (one) => (await tokenOf.replace(one)).accessToken))

  expect(await ask("1", "1", "1")).toEqual(["2", "2", "2"])
  // The reports about token 1 are late: token 2 has already replaced it, so they cause no refresh.
  expect(await ask("1", "2", "1")).toEqual(["2", "3", "2"])
  for (const refused of ["3", "4", "5"]) await ask(refused)
  expect(await ask("6", "5", "6")).toEqual(["6", "6", "6"])
  vi.advanceTimersByTime(60_000)
  expect(await ask("6")).toEqual(["7"])
})

/** Sends a request, and once more after a 401. @returns the status of the last response. */
type Send = (line: string, statusFor?: (accessToken: string) => number) => Promise<number>

function clientOf(session: Tokens): Send {
  const rejected = new RejectedTokens(session)
  return async (line, statusFor = () => 401) => {
    const [method, url = ""] = line.split(" ")
    const endpoint = endpointOf(method, url)
    const send = (accessToken: string): number => {
      rejected.responded(endpoint, accessToken, statusFor(accessToken))
      return statusFor(accessToken)
    }
    const { accessToken } = await session.getToken({})
    if (send(accessToken) !== 401) return statusFor(accessToken)
    const next = await rejected.replace(accessToken, {}, endpoint)
    return next.accessToken === accessToken ? 401 : send(next.accessToken)
  }
}

const POLLED = "GET https://api.example/followed"
const only =
  (valid: string, status = 200) =>
  (accessToken: string): number =>
    accessToken === valid ? status : 401

/** Polls every second. @returns the seconds in which a refresh was made. */
async function poll(session: Tokens, send: Send, seconds: number): Promise<readonly number[]> {
  const times: number[] = []
  for (let second = 0; second < seconds; second += 1) {
    const before = session.rejected.length
    await send(`${POLLED}?at=${second}`)
    if (session.rejected.length > before) times.push(second)
    vi.advanceTimersByTime(1_000)
  }
  return times
}

test.for([
  ["refresh", [0, 15, 45, 105, 225, 465, 765, 1_065]],
  ["gateway", [0, 15, 45, 105, 225, 465, 765, 1_065]],
  // The first token of each pair may have existed already. The sixth has to wait for the minute's end.
  ["adopted", [0, 1, 16, 17, 47, 60, 120, 121, 241, 242, 482, 483, 783, 784, 1_084, 1_085]],
] as const)(
  "an endpoint that rejects new tokens of the source %s causes refreshes at %j s",
  async ([source, times]) => {
    const session = tokens(source)
    expect(await poll(session, clientOf(session), 1_100)).toEqual(times)
  },
)

test("requests that are rejected together lengthen a pause once", async () => {
  const session = tokens()
  const send = clientOf(session)
  await Promise.all([send(POLLED), send(POLLED), send(POLLED)])

  expect(await poll(session, send, 50)).toEqual([15, 45])
})

test.for([
  [200, [0, 15]],
  [304, [0, 15]],
  [429, [15]],
  [503, [15]],
] as const)("after a %i in a pause, the refreshes are at %j s", async ([status, times]) => {
  const session = tokens()
  const send = clientOf(session)
  await send(POLLED)
  await send(POLLED, () => status)

  expect(await poll(session, send, 20)).toEqual(times)
})

test.for([
  "POST https://api.example/followed",
  "GET https://api.example/me",
  "GET https://api.example:8443/followed",
])("a pause doesn't delay the refresh for %s, and its success ends no pause", async (other) => {
  const session = tokens()
  const send = clientOf(session)
  for (let sent = 0; sent < 10; sent += 1) await send(POLLED)

  expect(await send(other, only("3"))).toBe(200)
  await send(POLLED)
  expect(session.rejected).toEqual(["1", "2"])
})

test("a newer token is tried during a pause, and its rejection starts none", async () => {
  const session = tokens()
  const send = clientOf(session)
  const overtaken = (valid: string) => (accessToken: string) => {
    if (accessToken === stale) session.refresh()
    stale = ""
    return only(valid)(accessToken)
  }
  let stale = "1"
  expect(await send(POLLED, overtaken("none"))).toBe(401)
  expect(session.rejected).toEqual([])
  await send(POLLED)
  expect(session.rejected).toEqual(["2"])

  stale = "3"
  expect(await send(POLLED, overtaken("4"))).toBe(200)
  expect(session.rejected).toEqual(["2"])
})

test("a new token that got another error than 401 is replaced at once when it is revoked", async () => {
  const session = tokens()
  const send = clientOf(session)

  expect(await send(POLLED, only("2", 404))).toBe(404)
  expect(await send(POLLED, only("3", 404))).toBe(404)
})

test("only the last 256 endpoints are remembered", async () => {
  const session = tokens()
  const send = clientOf(session)
  const others = (count: number, name: string): Promise<unknown> =>
    Promise.all(Array.from({ length: count }, (_, at) => send(`${POLLED}/${name}/${at}`)))
  await send(POLLED)

  await others(255, "a")
  expect(await send(POLLED, only("4"))).toBe(401)
  await others(1, "b")
  expect(await send(POLLED, only("5"))).toBe(200)
})

test("an endpoint is found without `URL.parse`, which React Native lacks", () => {
  const parse = vi.spyOn(URL, "parse").mockImplementation(() => {
    throw new TypeError("URL.parse is not a function")
  })
  onTestFinished(() => parse.mockRestore())

  expect(endpointOf("post", "https://api.example/a?b")).toBe("POST https://api.example/a")
})
