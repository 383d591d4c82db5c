// @module-tag long

// The server has rotated the refresh token, and its response is odd. Every way in which quorate
// sends a request for tokens keeps the same responses.

import { execFile } from "node:child_process"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { promisify } from "node:util"

import { expect, onTestFinished, test } from "vitest"

import { programOf } from "../../cluster/programs.ts"
import { memoryEngine } from "../../cluster/simulate/world/fleet-store.ts"
import { OpenAccounts } from "../../packages/fleet/src/accounts.ts"
import { Fleet } from "../../packages/fleet/src/fleet.ts"
import { parseFleetOptions } from "../../packages/fleet/src/wire/options.ts"
import { refreshOnce } from "../../packages/refresh-once/src/index.ts"
import { refreshFile } from "../../packages/refresh-once/src/token-file/index.ts"
import type { Session } from "../../src/index.ts"
import { COMPLETE, OVERLONG, rotatingEndpoint, TRUNCATED, USUAL } from "../helpers/odd-responses.ts"
import { directory, open } from "./profiles.ts"

/** Gets new tokens, saves them, and returns the access token. */
type Renew = () => Promise<string>

const FIRST = { access_token: "at-0", refresh_token: "rt-0", expires_in: 3_600 }
const WAIT = { mode: "force", timeoutMs: 20_000 } as const

async function renewing(session: Pick<Session, "getToken" | "login">): Promise<Renew> {
  await session.login({ tokens: FIRST })
  return async () => (await session.getToken(WAIT)).accessToken
}

async function inSession(tokenEndpoint: string, courier: "inline" | "process"): Promise<Renew> {
  if (courier === "inline") {
    // An application of the Mac App Store can't start a refresh worker.
    Reflect.set(process, "mas", true)
    onTestFinished(() => void Reflect.deleteProperty(process, "mas"))
  }
  const session = await open({ profile: directory(), provider: { tokenEndpoint, clientId: "app" } })
  const renew = await renewing(session)
  return () => renew().finally(() => expect(session.status().courier).toBe(courier))
}

async function inFleet(tokenEndpoint: string, spool?: false): Promise<Renew> {
  const cluster = { redis: "redis://127.0.0.1:1", spool }
  const options = { cluster, key: "env:NOT_READ", provider: { tokenEndpoint, clientId: "app" } }
  const settings = parseFleetOptions(options, true)
  const accounts = new OpenAccounts(
    new Fleet(settings, memoryEngine().open(), [new Uint8Array(32)], null),
  )
  onTestFinished(() => accounts.close())
  return renewing(await accounts.open("acme"))
}

function tokenFile(): string {
  const file = join(directory(), "tokens.json")
  writeFileSync(file, JSON.stringify(FIRST), { mode: 0o600 })
  return file
}

function inFile(tokenEndpoint: string, program: string): Renew {
  const sender = [program, "-"] as const
  const [file, options] = [tokenFile(), { tokenEndpoint, clientId: "app", force: true, sender }]
  return async () => (await refreshFile(file, options)).access_token
}

const REFRESHERS: Readonly<Record<string, (url: string) => Renew | Promise<Renew>>> = {
  "a session with its worker": (url) => inSession(url, "process"),
  "a session without a worker": (url) => inSession(url, "inline"),
  "a fleet": (url) => inFleet(url),
  "a fleet without a spool": (url) => inFleet(url, false),
  "refreshOnce with its sender": (url) => {
    let [saved, isCrashSafe] = [FIRST, false]
    const send = refreshOnce({ sender: true, onRefresh: (one) => (isCrashSafe = one.crashSafe) })
    return async () => {
      const form = { grant_type: "refresh_token", refresh_token: saved.refresh_token }
      const response = await send(url, { method: "POST", body: new URLSearchParams(form) })
      saved = (await response.json()) as typeof FIRST
      expect(isCrashSafe).toBe(true)
      return saved.access_token
    }
  },
  "refreshFile with its sender": (url) => inFile(url, process.execPath),
  "refreshFile without a sender": (url) => inFile(url, "not-installed"),
  "quorate refresh": (url) => {
    const words = ["refresh", tokenFile(), "--token-endpoint", url, "--client-id", "app", "--force"]
    const command = [programOf("packages/cli/src/entry.ts"), ...words]
    return async () => (await promisify(execFile)(process.execPath, command)).stdout.trim()
  },
}

test.for(Object.entries(REFRESHERS))("%s keeps the tokens of every response", async ([, start]) => {
  const endpoint = await rotatingEndpoint()
  const renew = await start(endpoint.url)

  // Each request shows that the refresh token of the response before it was saved.
  for (const [name, respond] of Object.entries({ ...COMPLETE, ...TRUNCATED, usual: USUAL })) {
    const issued = endpoint.issued + (name in TRUNCATED ? 2 : 1)
    endpoint.next = respond
    expect({ name, token: await renew().catch(String) }).toEqual({ name, token: `at-${issued}` })
    expect(endpoint).toMatchObject({ issued, reused: 0 })
  }
})

test("a login's code exchange keeps the tokens of every complete response", async () => {
  const endpoint = await rotatingEndpoint()
  const urls = { tokenEndpoint: endpoint.url, authorizationEndpoint: `${endpoint.url}/page` }
  const session = await open({ profile: directory(), provider: { ...urls, clientId: "app" } })
  const openBrowser = (page: string): void => {
    const asked = new URL(page).searchParams
    fetch(`${asked.get("redirect_uri")}?code=c&state=${asked.get("state")}`).catch(() => {})
  }
  const logIn = (): Promise<unknown> => session.login({ way: "browser", openBrowser })

  for (const [name, respond] of Object.entries(COMPLETE)) {
    endpoint.next = respond
    await expect(logIn(), name).resolves.toMatchObject({ accessToken: `at-${endpoint.issued + 1}` })
    await session.getToken(WAIT)
    expect(endpoint.reused, name).toBe(0)
  }
  // It saves no part of any other response, and asks again with the same code.
  for (const [name, respond] of Object.entries({ ...TRUNCATED, overlong: OVERLONG })) {
    endpoint.next = respond
    await expect(logIn(), name).resolves.toMatchObject({ accessToken: `at-${endpoint.issued + 2}` })
  }
})

test.for(["refreshOnce with its sender", "refreshFile with its sender"])(
  "%s stops reading headers at the limit",
  async (name) => {
    const endpoint = await rotatingEndpoint()
    const renew = await REFRESHERS[name]!(endpoint.url)
    endpoint.next = OVERLONG

    const error = (await renew().catch((thrown: unknown) => thrown)) as Error

    expect([error, error.cause].join()).toMatch(/header.overflow/i)
    expect(endpoint).toMatchObject({ issued: 1, reused: 0 })
  },
)
