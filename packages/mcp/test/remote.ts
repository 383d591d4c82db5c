/** The programs of one machine that use a remote MCP server, and the user who logs in. */

import { onTestFinished, vi } from "vitest"

import { HttpClient } from "../src/http-client.ts"
import { logIn } from "../src/log-in.ts"
import type { RemoteLoginOptions } from "../src/login-options.ts"
import type { LoginFolder } from "../src/login-folder.ts"
import { SharedLogin, type LoginRequirements } from "../src/shared-login.ts"
import { openSession } from "../../../src/index.ts"
import { visit } from "../../../test/process/cli/person.ts"
import { directory } from "../../../test/session/profiles.ts"
import { type RemoteServer, startRemoteServer } from "./remote-server.ts"

/** Gives each test its own logins, wherever the system keeps them. */
export function ownHome(): void {
  const home = directory()
  for (const name of ["HOME", "LOCALAPPDATA", "USERPROFILE", "XDG_STATE_HOME"])
    vi.stubEnv(name, home)
}

/** The server ends together with the test. */
export async function remoteServer(): Promise<RemoteServer> {
  const remote = await startRemoteServer()
  onTestFinished(() => remote.close())
  return remote
}

export interface Person {
  /** How many pages were shown to the user. */
  readonly pages: { count: number }
  /** Logs in within this process. Normally a separate process does that. */
  readonly start: (wanted: LoginRequirements) => undefined
}

export function person(folder: LoginFolder, options: RemoteLoginOptions, answer = "allow"): Person {
  const pages = { count: 0 }
  const openBrowser = (url: string): void => {
    pages.count += 1
    void visit(url, { answer }).catch(() => {})
  }
  const closed = new AbortController()
  onTestFinished(() => closed.abort())
  const start = (wanted: LoginRequirements): undefined => {
    const all = { ...options, ...wanted, way: "browser", openBrowser } as const
    logIn(folder, all, () => {}, closed.signal).catch(() => {})
  }
  return { pages, start }
}

/** Returns the client of another program on the same machine each time. */
export function client(folder: LoginFolder, url: string, someone: Person): HttpClient {
  const login = sharedLogin(folder, someone)
  const http = new HttpClient(new URL(url), login, [])
  onTestFinished(() => http.close())
  return http
}

export function sharedLogin(folder: LoginFolder, { start }: Person): SharedLogin {
  return new SharedLogin({
    folder,
    async ask(profile, requirement) {
      const session = await openSession({ profile })
      try {
        return await session.getToken(requirement)
      } finally {
        await session.close()
      }
    },
    startLogin: start,
    command: "log in",
    tellUser: () => {},
  })
}
