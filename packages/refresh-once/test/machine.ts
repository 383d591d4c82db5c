/** A server, a folder for its responses, and programs that share a login by them. */

import { mkdtempSync, readdirSync, statSync, utimesSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { type Mock, onTestFinished, vi } from "vitest"

import type { AuthorizationServerOptions } from "../../../cluster/authorization-server/start.ts"
import type { RefreshOnceOptions } from "../src/types.ts"
import { type WatchedServer, watchedServer } from "./watched-server.ts"
import { removeFolder } from "../../../test/helpers/folders.ts"

const DAY_SECONDS = 86_400

export type Answer = Readonly<Record<string, string | number>>

export interface Machine extends WatchedServer {
  readonly access_token: string
  /** The refresh token that all programs have at first. */
  readonly first: string
  readonly folder: string
  /** Starts a program, which knows nothing of what the others have got. */
  readonly start: (options?: RefreshOnceOptions, own?: typeof fetch) => Promise<typeof fetch>
  readonly refresh: (
    fetch: typeof globalThis.fetch,
    refresh_token?: unknown,
    more?: object,
    url?: string,
  ) => Promise<Answer>
  /** The code and the text of each warning so far. */
  readonly warnings: () => readonly string[]
  readonly records: () => readonly string[]
  /** Makes everything that is kept look some days older. */
  readonly age: (days: number) => void
}

/** Starts a server, and gives programs of one machine the same login. */
export async function machine(knobs: AuthorizationServerOptions = {}): Promise<Machine> {
  const { as, rotated } = await watchedServer(knobs)
  const folder = mkdtempSync(join(tmpdir(), "refresh-once-"))
  const warn = vi.spyOn(process, "emitWarning").mockReturnValue()
  onTestFinished(async () => {
    vi.unstubAllEnvs()
    vi.useRealTimers()
    warn.mockRestore()
    await as.close()
    await removeFolder(folder)
  })
  const { access_token, refresh_token: first } = await as.mint()
  const start: Machine["start"] = async (options = {}, own) => {
    vi.resetModules()
    const { refreshOnce } = await import("../src/index.ts")
    return refreshOnce(own, { folder, sender: false, ...options })
  }
  const refresh: Machine["refresh"] = async (
    fetch,
    refresh_token = first,
    more = {},
    url = as.tokenEndpoint,
  ) => {
    const form = { grant_type: "refresh_token", client_id: as.clientId, refresh_token, ...more }
    const body = new URLSearchParams(form as Record<string, string>)
    const response = await fetch(url, { method: "POST", body })
    return { ...((await response.json()) as Answer), status: response.status }
  }
  return {
    as,
    rotated,
    access_token,
    first,
    folder,
    start,
    refresh,
    warnings: () =>
      warn.mock.calls.map(
        ([text, options]) => `${(options as { code?: string }).code} ${String(text)}`,
      ),
    records: () => readdirSync(folder).filter((name) => !name.startsWith(".lock-")),
    age: (days) => {
      for (const path of readdirSync(folder).map((name) => join(folder, name))) {
        const then = statSync(path).mtimeMs / 1_000 - days * DAY_SECONDS
        utimesSync(path, then, then)
      }
    },
  }
}

/** A `fetch` that answers each request with new tokens, unless it is told otherwise. */
export function ownFetch(more: object = {}): Mock<typeof fetch> {
  let count = 0
  return vi.fn<typeof fetch>(async () => {
    count += 1
    const tokens = { access_token: `access-${count}`, refresh_token: `refresh-${count}` }
    return Response.json({ ...tokens, expires_in: 3_600, ...more })
  })
}
