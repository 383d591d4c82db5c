// Client settings that change after the login, and the replay policy of a cluster for which nobody
// has chosen one.

import { expect, test, vi } from "vitest"

import type { ClusterStatus, CoordinatorEvent } from "../../../src/core/ports/coordinator.ts"
import { firstLoginProviderSettings } from "../../../src/session/login/provider.ts"
import { restorePolicyForOldReleases } from "../../../src/session/compat/old-releases.ts"
import { mockedServer, TOKENS } from "../../helpers/mocked-server.ts"
import { directory, open } from "../profiles.ts"
import { inBrowser } from "./mocked-login.ts"

const GOOGLE = {
  settings: {
    issuer: "https://accounts.google.com",
    tokenEndpoint: null,
    clientId: "app",
    clientAuthentication: "none",
    scope: null,
    replayPolicy: { type: "strict" },
  },
  clientSecret: null,
  isPolicyOpen: true,
} as const
const old = { release: "0.1.0" } as ClusterStatus["members"][number]

test("a cluster uses the known replay policy of its server, unless somebody chose another one or a device runs 0.1.0", () => {
  const policy = (
    own: Parameters<typeof firstLoginProviderSettings>[0],
    members = [] as (typeof old)[],
  ) => firstLoginProviderSettings(own, members).replayPolicy.type

  expect(policy(GOOGLE)).toBe("multi-use")
  expect(policy({ ...GOOGLE, isPolicyOpen: false })).toBe("strict")
  expect(policy(GOOGLE, [old])).toBe("strict")
})

test("when a device with 0.1.0 joins, a known replay policy is withdrawn, but a chosen one stays", () => {
  const changes: unknown[] = []
  const meets = (replayPolicy: "multi-use" | "reject"): void => {
    const agreed = { ...GOOGLE.settings, replayPolicy: { type: replayPolicy } }
    const coordinator = {
      provider: () => agreed,
      run: async (_: string, change: unknown) => void changes.push(change),
      subscribe(listener: (event: CoordinatorEvent) => void) {
        queueMicrotask(() => listener({ type: "status", status: { members: [old] } as never }))
        return () => {}
      },
    }
    restorePolicyForOldReleases(coordinator as never, GOOGLE)
  }

  meets("reject")
  meets("multi-use")

  return expect.poll(() => changes).toEqual([{ settings: GOOGLE.settings, clientSecret: null }])
})

test("a known replay policy that cannot be withdrawn without a quorum is withdrawn later", async () => {
  const run = vi
    .fn<() => Promise<void>>(async () => {})
    .mockRejectedValueOnce(new Error("no quorum"))
  const stop = vi.fn<() => void>()
  const subscribe = vi.fn<(listener: (event: CoordinatorEvent) => void) => () => void>(() => stop)
  const agreed = { ...GOOGLE.settings, replayPolicy: { type: "multi-use" } }
  restorePolicyForOldReleases({ provider: () => agreed, run, subscribe } as never, GOOGLE)
  const changeStatus = async (): Promise<void> => {
    subscribe.mock.lastCall?.[0]({ type: "status", status: { members: [old] } as never })
    await new Promise(setImmediate)
  }

  await changeStatus()
  expect(stop).not.toHaveBeenCalled()
  await changeStatus()

  expect(run).toHaveBeenCalledTimes(2)
  expect(stop).toHaveBeenCalledOnce()
})

test("the scope and the replay policy can change without a new login, and the next login asks for the new scope", async () => {
  const as = await mockedServer()
  const profile = directory()
  const provider = { issuer: as.issuer, clientId: "app", clientSecret: "s3cret" }
  const session = await open({ profile, provider })
  await session.login(TOKENS)

  await session.setProvider({ replayPolicy: "multi-use" })
  await session.setProvider({ scope: "files" })
  await session.getToken({ mode: "force" })
  const page = await inBrowser(session)

  expect(session.status()).toMatchObject({ epoch: 2 })
  expect(page.searchParams.get("scope")).toBe("files")
  expect(as.asked[0]?.headers["authorization"]).toMatch(/^Basic /)
  await session.close()
  // Programs still open the profile, whether or not they have the new settings.
  for (const more of [{}, { scope: "files", replayPolicy: "multi-use" }]) {
    await (await open({ profile, provider: { ...provider, ...more } })).close()
  }
})
