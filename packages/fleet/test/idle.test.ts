import { expect, onTestFinished, test, vi } from "vitest"

import { memoryEngine } from "../../../cluster/simulate/world/fleet-store.ts"
import { systemClock } from "../../../src/io/machine/clock.ts"
import { parseFleetOptions } from "../src/wire/options.ts"
import { OpenAccounts } from "../src/accounts.ts"
import { Fleet } from "../src/fleet.ts"
import { login, server } from "../../../test/session/profiles.ts"

const IDLE_MS = 600_000

test("an unused account is closed after ten minutes, but not while a response to its refresh is lost", async () => {
  const as = await server()
  const { issuer, clientId } = as
  const cluster = { redis: "redis://127.0.0.1:1" }
  const given = {
    cluster,
    key: "env:NOT_READ",
    provider: { issuer, clientId, replayPolicy: "strict" },
  }
  const settings = parseFleetOptions(given, true)
  const fleet = new Fleet(settings, memoryEngine().open(), [new Uint8Array(32)], null)
  const others = new OpenAccounts(fleet)
  for (const name of ["idle", "doubtful"]) {
    const session = await others.open(name)
    await login(as, session)
    await session.close()
  }
  const accounts = new OpenAccounts(fleet)
  onTestFinished(() => accounts.close())
  const timer = vi.spyOn(systemClock, "timer")
  await accounts.getToken("idle")
  as.knobs.turnAway = { status: 503, remaining: 1, retryAfter: null }
  const options = { mode: "force", timeoutMs: 500 } as const
  await expect(accounts.getToken("doubtful", options)).rejects.toMatchObject({ code: "TIMEOUT" })

  const atMs = systemClock.nowMs() + IDLE_MS + 1
  vi.spyOn(systemClock, "nowMs").mockReturnValue(atMs)
  timer.mock.calls.find(([dueMs]) => dueMs > atMs - IDLE_MS / 2)?.[1]()
  vi.restoreAllMocks()

  // An account that is open can't be opened a second time.
  await vi.waitFor(() => expect(() => fleet.login("idle")).not.toThrow())
  expect(() => fleet.login("doubtful")).toThrow("already open")
})
