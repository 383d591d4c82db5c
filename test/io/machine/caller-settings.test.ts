import { expect, test } from "vitest"

import { CallerSettings } from "../../../src/io/machine/caller-settings.ts"

const OFFICE = { HTTPS_PROXY: "http://proxy.example:8080" }
const HOTEL = { https_proxy: "http://hotel.example:3128" }
const FAILED = { outcome: "unspent", cause: "PROXY_UNREACHABLE" } as const
const GRANTED = { outcome: "granted", cause: null } as const

function inOffice() {
  const env: NodeJS.ProcessEnv = { ...OFFICE }
  return { env, settings: new CallerSettings(env) }
}

test("settings that work are kept, whatever a caller has", () => {
  const { env, settings } = inOffice()

  expect(settings.offer({})).toBe(false)
  for (const attempt of [
    GRANTED,
    { outcome: "in-doubt", cause: "ECONNRESET" },
    { outcome: "unspent", cause: "courier_busy" },
  ] as const)
    expect(settings.attempted(attempt)).toBe(false)

  expect(env).toEqual(OFFICE)
})

test("after a failure the latest caller's settings come first, and then all take turns", () => {
  const { env, settings } = inOffice()
  settings.offer(HOTEL)
  settings.offer({})

  const tried = [1, 2, 3, 4].map(() => [settings.attempted(FAILED), { ...env }])

  expect(tried).toEqual([
    [true, {}],
    [true, HOTEL],
    [false, OFFICE],
    [false, {}],
  ])
})

test("while attempts fail, a caller's settings are used at once, until they fail too", () => {
  const { env, settings } = inOffice()
  expect(settings.attempted(FAILED)).toBe(false)

  expect([settings.offer({ ...OFFICE }), settings.offer({})]).toEqual([false, true])
  settings.attempted(GRANTED)
  expect(env).toEqual({})

  expect(settings.attempted({ outcome: "unspent", cause: "ETIMEDOUT" })).toBe(true)
  expect(env).toEqual(OFFICE)
})
