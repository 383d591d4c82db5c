// The build for React Native, without the globals that its runtime lacks.

import { expect, onTestFinished, test, vi } from "vitest"

import { refreshOnce } from "../src/native.ts"

function without(name: string): void {
  onTestFinished(() => void vi.unstubAllGlobals())
  vi.stubGlobal(name, undefined)
}

test("callers share a refresh without WebCrypto", async () => {
  const tokens = { access_token: "a", refresh_token: "next", name: "Zoë" }
  const send = vi.fn<typeof globalThis.fetch>(async () => Response.json(tokens))
  const fetch = refreshOnce(send)
  const body = "grant_type=refresh_token&refresh_token=first"
  const refresh = async (): Promise<unknown> =>
    (await fetch("https://as.example/token", { method: "POST", body })).json()
  without("crypto")

  const results = [...(await Promise.all([refresh(), refresh()])), await refresh()]

  expect(results).toEqual([tokens, tokens, tokens])
  expect(send).toHaveBeenCalledOnce()
})

test("other requests pass without streams, and with a form that can't be iterated", async () => {
  const response = new Response()
  const fetch = refreshOnce(async () => response)
  const body = Object.assign(new FormData(), { [Symbol.iterator]: undefined })
  without("ReadableStream")

  expect(await fetch("https://api.example/me")).toBe(response)
  expect(await fetch("https://api.example/photos", { method: "POST", body })).toBe(response)
})

test("a store for servers is rejected", () => {
  expect(() => refreshOnce({ store: {} as never })).toThrow("not React Native")
})
