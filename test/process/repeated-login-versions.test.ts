// A login is repeated after its primary process has exited, and the next one is a real release.

import { createRequire } from "node:module"
import { join } from "node:path"

import { beforeEach, describe, expect, onTestFinished, test, vi } from "vitest"

import { QuorateError } from "../../src/core/base/errors.ts"
import { readTokens } from "../../src/core/oauth/answers/tokens.ts"
import type * as Quorate from "../../src/index.ts"
import { systemClock } from "../../src/io/machine/clock.ts"
import { PrimaryProxy } from "../../src/session/process/failover.ts"
import { FakeMember } from "../io/machine/fake-member.ts"
import { namedServer, refreshed } from "../session/login/app-updates.ts"
import { directory, open } from "../session/profiles.ts"
import { needsHistory, releasedPackage, type Version, withRelease } from "./released-package.ts"

const EXITED = new QuorateError("TIMEOUT", "retryable", "the primary process exited")

/** The release is the primary process, and has refreshed its first login. */
async function withPrimary(version: Version) {
  const server = await namedServer("a")
  const options = { profile: directory(), provider: server.provider }
  const require = createRequire(join(releasedPackage(version).directory, "package.json"))
  const { openSession } = require("./dist/lib/index.js") as typeof Quorate
  const old = await openSession({ ...options, key: "file" })
  onTestFinished(() => old.close())
  const first = server.mint()
  await old.login(first)
  await refreshed(old)

  const connect = vi.spyOn(PrimaryProxy.prototype, "connect")
  onTestFinished(() => connect.mockRestore())
  await open(options)
  await expect.poll(() => connect.mock.calls).not.toEqual([])
  const [ipcClient] = connect.mock.calls[0]!

  const repeat = (given: Quorate.ServerTokens, epoch: number, isOwn?: boolean) => {
    const proxy = new PrimaryProxy(systemClock, async () => {})
    onTestFinished(() => proxy.close())
    proxy.connect(Object.assign(new FakeMember(), { told: { epoch }, failure: EXITED }))
    const login = { tokens: readTokens({ ...given }).tokens, issuedAtMs: Date.now(), isOwn }
    const result = proxy.run("login", { login })
    proxy.disconnect()
    proxy.connect(ipcClient)
    return result
  }
  return { first, old, repeat, server }
}

for (const version of ["0.10.0", "0.11.0"] as const) {
  describe(`a primary process of ${version}`, withRelease(version), () => {
    beforeEach((context) => needsHistory(context))

    test("takes a repeated interactive login only directly after the named epoch", async () => {
      const { old, repeat, server } = await withPrimary(version)
      const tokens = server.mint()

      await expect(repeat(tokens, 1, true)).resolves.toMatchObject({ epoch: 2, generation: 1 })
      await refreshed(old)
      await expect(repeat(tokens, 1, true)).rejects.toThrow("another login was committed first")

      await refreshed(old)
      expect(old.status()).toMatchObject({ epoch: 2, generation: 3 })
    })

    test("gets no repeated import, whose used token it would take for a new one", async () => {
      const { first, old, repeat } = await withPrimary(version)

      await expect(repeat(first, 1)).rejects.toBe(EXITED)

      await refreshed(old)
      expect(old.status()).toMatchObject({ epoch: 1, generation: 3 })
    })
  })
}
