// @module-tag long

// What an application's own test does with the test server.

import { existsSync, readdirSync } from "node:fs"
import { homedir } from "node:os"

import { expect, test } from "vitest"

import type { LoginOptions } from "../../src/index.ts"
import { open, server } from "../session/profiles.ts"

test.for(["browser", "device"] as const)(
  "a %s login needs no user, and leaves nothing",
  async (way) => {
    const before = readdirSync(homedir(), { recursive: true })
    const as = await server()
    const options = as.sessionOptions()
    const session = await open(options)
    const progress: LoginOptions["progress"] = (step) => {
      if (step.type === "code") void as.completeLogin(step.completeUrl ?? "")
    }

    await session.ensureLogin({ way, openBrowser: as.completeLogin, progress })
    await session.getToken({ mode: "force" })

    expect(await (await session.fetch(as.userinfoEndpoint)).json()).toMatchObject({ sub: "ada" })
    await session.close()
    await as.close()
    expect(existsSync(options.profile)).toBe(false)
    expect(readdirSync(homedir(), { recursive: true })).toEqual(before)
  },
)

test("a page that fails, or that belongs to another server, is an error", async () => {
  const [as, other] = [await server(), await server()]

  await expect(as.completeLogin(`${as.issuer}/auth?client_id=none`)).rejects.toThrow("400")
  await expect(as.completeLogin(`${other.issuer}/auth`)).rejects.toThrow("opens only")
})
