/** Versions of an application, and servers that notice a token or a secret of another server. */

import { expect, onTestFinished } from "vitest"

import type { LoginOptions, ProviderOptions, ServerTokens, Session } from "../../../../src/index.ts"
import {
  type MockedServer,
  mockedServer,
  type ReceivedRequest,
} from "../../../helpers/mocked-server.ts"
import { directory, open } from "../../profiles.ts"

type Rejection = readonly [number, object, Record<string, string>?] | false

export interface NamedServer extends MockedServer {
  /** Settings for this server, which don't use its metadata. */
  readonly provider: ProviderOptions
  /** Returns the tokens of a new grant. */
  mint(): ServerTokens
  /** The tokens whose revocation it has confirmed. */
  readonly revoked: readonly string[]
  /** Returns a rejection in place of the usual response, or false. */
  rejects: (request: ReceivedRequest) => Rejection | Promise<Rejection>
}

/**
 * Starts a server that rotates refresh tokens. Its tokens and secrets begin with `of-NAME-`. The
 * test fails if it receives one of another server, or a refresh token for the second time.
 */
export async function namedServer(name: string): Promise<NamedServer> {
  const [revoked, spent]: [string[], string[]] = [[], []]
  let count = 0
  const mint = (): ServerTokens => ({
    access_token: `of-${name}-at${++count}`,
    refresh_token: `of-${name}-rt${count}`,
    token_type: "Bearer",
    expires_in: 3_600,
  })
  const mocked = await mockedServer(async (request) => {
    const rejection = await server.rejects(request)
    if (rejection) return rejection
    const isRevocation = request.path.includes("revoke")
    const list = isRevocation ? revoked : spent
    list.push(...(request.body.match(/of-\w+-rt\d+/) ?? []))
    return [200, isRevocation ? {} : mint()]
  })
  const provider = {
    tokenEndpoint: `${mocked.issuer}/token`,
    authorizationEndpoint: `${mocked.issuer}/authorize`,
    revocationEndpoint: `${mocked.issuer}/revoke`,
    clientId: "app",
    clientSecret: `of-${name}-secret`,
    clientAuthentication: "client_secret_post",
  } as const
  const server: NamedServer = { ...mocked, provider, mint, revoked, rejects: () => false }
  onTestFinished(() => {
    const owners = JSON.stringify(mocked.asked).match(/\bof-\w+-/g) ?? []
    expect(owners.filter((owner) => owner !== `of-${name}-`)).toEqual([])
    expect(spent).toEqual([...new Set(spent)])
  })
  return server
}

/** Two servers, and an application whose second version moves from one to the other. */
export async function movingApplication(): Promise<
  Record<"a" | "b", NamedServer> & Record<"v1" | "v2", ProviderOptions>
> {
  const [a, b] = [await namedServer("a"), await namedServer("b")]
  return { a, b, v1: a.provider, v2: { ...b.provider, replaces: a.provider } }
}

const LOOPBACK = { listen: ["/ip4/127.0.0.1/tcp/0"] }

/** A computer on which one version of the application runs at a time. */
export class Computer {
  readonly profile: string = directory()
  #session: Session | null = null

  /** Quits the running version, and starts this one. Without a provider it is like the CLI. */
  async start(
    provider?: ProviderOptions,
    { ticket, using = open }: { ticket?: string; using?: typeof open } = {},
  ): Promise<Session> {
    await this.#session?.close()
    this.#session = await using({ profile: this.profile, provider, ticket, cluster: LOOPBACK })
    return this.#session
  }
}

export async function refreshed(session: Session): Promise<string> {
  return (await session.getToken({ mode: "force" })).accessToken
}

/** Calls `ensureLogin` for a user who agrees at once. @returns the pages that were opened. */
export async function ensured(
  session: Session,
  options: LoginOptions = {},
): Promise<readonly URL[]> {
  const [pages, redirectUri]: [URL[], string] = [[], "com.example.app:/callback"]
  const openBrowser = (url: string): void => {
    pages.push(new URL(url))
    session.takeRedirect(`${redirectUri}?code=c&state=${new URL(url).searchParams.get("state")}`)
  }
  await session.ensureLogin({ way: "browser", redirectUri, openBrowser, ...options })
  return pages
}
