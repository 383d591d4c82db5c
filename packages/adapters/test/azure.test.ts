import { expect, onTestFinished, test, vi } from "vitest"

import { tokenCredential } from "../src/azure.ts"
import { loggedIn, server } from "../../../test/session/profiles.ts"

test("a client that has paused waits for `getToken`, instead of sending the token that it kept", async () => {
  const { session } = await loggedIn(await server())
  const { expiresAt } = await session.getToken()
  const kept = await tokenCredential(session).getToken("any/.default")
  const now = vi.spyOn(Date, "now").mockReturnValue(kept.refreshAfterTimestamp + 1_000)
  onTestFinished(() => now.mockRestore())
  expect(kept.expiresOnTimestamp).toBeCloseTo(expiresAt, -4)

  now.mockReturnValue(kept.refreshAfterTimestamp + 60_000)

  expect(kept.expiresOnTimestamp).toBeLessThan(Date.now())
})
