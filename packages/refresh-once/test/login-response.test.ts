import { expect, test } from "vitest"

import { directory } from "../../../test/session/profiles.ts"
import { refreshOnce } from "../src/index.ts"

test("a login's response is returned even if its clone never ends", async () => {
  // node-fetch has no web streams, and the clone of a large body waits for the original's reader.
  const clone = { ok: true, body: {}, text: () => new Promise(() => {}) }
  const response = { ok: true, clone: () => clone } as unknown as Response
  const send = refreshOnce(async (_url: string, _init: RequestInit) => response, {
    folder: directory(),
  })
  const body = new URLSearchParams({ grant_type: "authorization_code", code: "code" })

  expect(await send("https://auth.example/token", { method: "POST", body })).toBe(response)
})
