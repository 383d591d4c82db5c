// An extension of an editor, bundled into one file. The editor ends its extension host within
// seconds, even during a refresh.

import { rmSync } from "node:fs"
import { dirname, join } from "node:path"

import { expect, onTestFinished, test, vi } from "vitest"

import { bundled, Window } from "../../../examples/without-vscode/window.ts"
import { readTokens } from "../../../src/core/oauth/answers/tokens.ts"
import { openSession } from "../../../src/session/process/open/open-profile.ts"
import type {
  AuthorizationServer,
  AuthorizationServerOptions,
} from "../../../cluster/authorization-server/start.ts"
import { startServer } from "./programs.ts"

interface Editor {
  readonly server: AuthorizationServer
  /** The profile of the extension's login. */
  readonly path: string
  readonly open: () => Window
}

/** An editor whose extension is logged in. */
async function editor(options: AuthorizationServerOptions = {}): Promise<Editor> {
  const { profile, provider, server } = await startServer(options)
  const storage = dirname(profile)
  const path = join(storage, "login")
  const extension = bundled(storage)
  const first = await openSession({ profile: path, provider, key: "file" })
  await first.login(readTokens({ ...(await server.mint()) }).tokens, Date.now())
  await first.close()
  // The first window then opens as the primary process, before any other program can.
  rmSync(join(path, "resting"), { force: true })
  const open = (): Window => {
    const window = new Window(extension, storage, server.issuer)
    onTestFinished(() => window.kill())
    return window
  }
  return { server, path, open }
}

test(
  "an extension's login survives a window that is reloaded and an extension host that crashes, even during a refresh",
  { tags: "long" },
  async () => {
    const { open, path, server } = await editor()
    let window = open()
    for (const end of ["reload", "kill"] as const) {
      const [before] = await window.getSessions()
      server.knobs.delayAfterCommitMs = Infinity
      // Another program of the profile asks the window for a new token.
      const tool = await openSession({ profile: path })
      tool.getToken({ mode: "force" }).catch(() => {})
      await vi.waitFor(() => expect(server.counters().inFlight).toBe(1))
      await tool.close()
      await window[end]()
      server.knobs.delayAfterCommitMs = 0
      window = open()
      expect(await window.getsOtherThan(before?.accessToken ?? "")).toBe(true)
    }

    expect(server.counters()).toMatchObject({ posts: 2, refreshes: 2, tokensSentTwice: 0 })
  },
)

test("if the server has ended the login of an extension, the editor is notified when the last token has expired", async () => {
  const { open, path, server } = await editor({ accessTokenTtlSeconds: 8 })
  const window = open()
  await vi.waitFor(() => expect(window.changes).not.toHaveLength(0))
  const refused = { status: 400, retryAfter: null, error: "invalid_grant" }
  server.knobs.turnAway = { ...refused, remaining: Infinity }
  const tool = await openSession({ profile: path })
  await expect(tool.getToken({ mode: "force" })).rejects.toThrow("invalid_grant")
  await tool.close()

  await vi.waitFor(() => expect(window.changes.at(-1)?.removed).toHaveLength(1))
})
