import { afterEach, expect, test, vi } from "vitest"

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
function tokens(): Tokens {
  vi.useFakeTimers({ toFake: ["performance"] })
  const reported: string[] = []
  let generation = 1
  return {
    getToken: async ({ rejected }) => {
      if (rejected !== undefined) reported.push(rejected)
      if (rejected === `${generation}`) generation += 1
      return { accessToken: `${generation}` }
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
