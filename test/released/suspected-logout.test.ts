// @module-tag full

// Releases before 0.7.0 don't know the mark that `refreshOnce` stores for a suspected logout, but
// share their records with it during an update.

import { randomUUID } from "node:crypto"
import { createRequire } from "node:module"
import { join } from "node:path"

import { beforeEach, describe, expect, test } from "vitest"

import * as current from "../../packages/refresh-once/src/index.ts"
import { needsHistory, releasedPackage } from "../process/released-package.ts"
import { directory } from "../session/profiles.ts"

type Library = typeof current

/** Two versions with one login. The server rotates `r` to `r+`, and ignores logouts. */
function sharedLogin(released: Library, options: current.RefreshOnceOptions) {
  const sent: string[] = []
  const server = async (url: string, init: RequestInit): Promise<Response> => {
    if (url.endsWith("/logout")) return new Response()
    const token = new URLSearchParams(await new Response(init.body).text()).get("refresh_token")
    sent.push(token ?? "")
    return Response.json({ access_token: `a${token}`, refresh_token: `${token}+`, expires_in: 900 })
  }
  const client = ({ refreshOnce }: Library) => {
    const send = refreshOnce(server, options)
    const post = (path: string, init: RequestInit) =>
      send(`https://auth.example/${path}`, { method: "POST", ...init })
    return {
      logOut: (token: string) => post("logout", { headers: { authorization: `Bearer ${token}` } }),
      /** Returns the new refresh token, or the error code. */
      async refresh(refresh_token: string) {
        const body = new URLSearchParams({ grant_type: "refresh_token", refresh_token })
        const fields = (await (await post("token", { body })).json()) as Record<string, string>
        return fields["error"] ?? fields["refresh_token"]
      },
    }
  }
  const first = randomUUID()
  const tokens = { first, second: `${first}+`, third: `${first}++` }
  return { ...tokens, old: client(released), sent, today: client(current) }
}

describe.each(["0.5.0", "0.6.0"] as const)("a suspected logout beside %s", (version) => {
  beforeEach(needsHistory)

  describe.each(version === "0.5.0" ? ["folder"] : ["folder", "store"])("in a %s", (backEnd) => {
    /** A login whose first token the old release has rotated. */
    async function rotatedLogin() {
      const library = join(releasedPackage(version).directory, "dist/lib/fetch.js")
      const login = sharedLogin(
        createRequire(import.meta.url)(library) as Library,
        backEnd === "folder" ? { folder: directory(), sender: false } : { store: "memory" },
      )
      await login.old.refresh(login.first)
      return login
    }

    test.each(["refresh", "access"])(
      "with the %s token withholds the old release's response, and keeps the login",
      async (kind) => {
        const { first, second, sent, third, today } = await rotatedLogin()

        await today.logOut(kind === "refresh" ? second : `a${first}`)

        expect(await today.refresh(first)).toBe(third)
        expect(sent).toEqual([first, second])
      },
    )

    test("lets only one of the versions send the marked token", async () => {
      const { first, old, second, sent, third, today } = await rotatedLogin()

      await today.logOut(second)

      // In a store, 0.6.0 reads the mark as it reads that of its own logouts.
      expect(await old.refresh(second)).toBe(backEnd === "store" ? "invalid_grant" : third)
      expect(await today.refresh(second)).toContain(third)
      expect(await old.refresh(first)).toContain(third)
      expect(sent).toEqual([...new Set(sent)])
    })

    test("with a rotated token lets neither version send it again", async () => {
      const { first, old, second, sent, today } = await rotatedLogin()

      await today.logOut(first)

      expect(await old.refresh(first)).toContain(second)
      expect(await today.refresh(first)).toContain(second)
      expect(sent).toEqual([...new Set(sent)])
    })
  })
})
