/** An application with a mocked authorization server, whose user agrees to every login at once. */

import type { LoginOptions, Session } from "../../../../src/index.ts"
import type { MockedServer } from "../../../helpers/mocked-server.ts"
import { directory, open } from "../../profiles.ts"

const REDIRECT = "com.example.app:/callback"

export async function app(as: MockedServer, profile: string = directory()): Promise<Session> {
  return open({ profile, provider: { issuer: as.issuer, clientId: "app" } })
}

/**
 * Logs in with the browser, and the user agrees at once. @returns the address of the login page.
 */
export async function inBrowser(session: Session, options: LoginOptions = {}): Promise<URL> {
  let page = new URL("about:blank")
  await session.login({
    way: "browser",
    redirectUri: REDIRECT,
    openBrowser(url) {
      page = new URL(url)
      session.takeRedirect(`${REDIRECT}?code=c&state=${page.searchParams.get("state") ?? ""}`)
    },
    ...options,
  })
  return page
}
