import { expect, onTestFinished, test, vi } from "vitest"

import { tokenCredential } from "../src/azure.ts"
import { logInAs } from "../../../test/helpers/changing-account.ts"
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

test("a request that was sent with a kept token isn't repeated as the next account", async () => {
  const as = await server()
  const { session } = await loggedIn(as)
  const credential = tokenCredential(session)
  const kept = await credential.getToken("any/.default")
  expect(kept.token).toBe(session.peekToken().accessToken)
  await logInAs(as, session, "bob")
  // The client asks for the next token in the background, while its request is on its way.
  await credential.getToken("any/.default")

  const challenged = credential.getToken("any/.default", { claims: "{}" })

  await expect(challenged).rejects.toMatchObject({ code: "DECLINED" })
})
