/**
 * The simulator's strict server behind HTTP, with two accounts, the device flow and an API. The
 * user authorizes each login at once.
 */

import {
  refreshTokenOf,
  type ServerAnswer,
  type SimulatedServer,
  simulatedServer,
} from "../world/server.ts"
import { type Outside, SimulatedProcess } from "./system/process.ts"

export const ISSUER = "https://as.example"
export const API = "https://api.example"
export const CLIENT_ID = "app"
const LIFETIME_SECONDS = 3_600
const API_MS = 50

export interface ProviderHabits {
  /** True if ID tokens name the account. */
  readonly namesSubject: boolean
  /** True if a login ends the earlier ones of its account, and a revocation all of them. */
  readonly hasOneGrant: boolean
}

const METADATA = {
  issuer: ISSUER,
  token_endpoint: `${ISSUER}/token`,
  device_authorization_endpoint: `${ISSUER}/device`,
  revocation_endpoint: `${ISSUER}/revoke`,
}

export class Provider {
  readonly server: SimulatedServer = simulatedServer({
    policy: { type: "strict" },
    lifetimeSeconds: LIFETIME_SECONDS,
  })
  /** The account with which the user authorizes a login. */
  account = "ada"
  /** Called when a login has its grant. The response waits for the result. */
  granted: () => Promise<void> | void = () => {}
  /** The accounts as which each request has reached the API, by its URL. */
  readonly requests: Map<string, Set<string>> = new Map()
  readonly #accounts = new Map<number, string>()
  readonly #around: Pick<Outside, "scheduler" | "wallMs">
  readonly #habits: ProviderHabits

  constructor(around: Pick<Outside, "scheduler" | "wallMs">, habits: ProviderHabits) {
    this.#around = around
    this.#habits = habits
  }

  /** The number of the newest grant. */
  get grants(): number {
    return this.#accounts.size
  }

  /** Returns the grant of an access token, or null if it has ended. */
  liveGrantOf(accessToken: string): number | null {
    const grant = this.server.familyOf(refreshTokenOf(accessToken))
    return grant === null || this.server.isRevoked(grant) ? null : grant
  }

  revokeAll(account?: string): void {
    for (const [grant, owner] of this.#accounts)
      if (owner === (account ?? owner)) this.server.revoke(grant)
  }

  async respond(url: string, form?: URLSearchParams): Promise<ServerAnswer> {
    const answer = await this.#answer(new URL(url).pathname, form)
    const date = new Date(this.#around.wallMs).toUTCString()
    return { ...answer, headers: [...answer.headers, ["date", date]] }
  }

  async #answer(path: string, form?: URLSearchParams): Promise<ServerAnswer> {
    if (path.startsWith("/.well-known/")) return json(METADATA)
    if (form === undefined) return this.server.head()
    if (path === "/revoke") return this.#revoke(form.get("token") ?? "")
    if (path === "/device") {
      const code = { device_code: this.account, user_code: "CODE", verification_uri: ISSUER }
      return json({ ...code, expires_in: 600, interval: 1 })
    }
    const account = form.get("device_code")
    if (account !== null) return this.#logIn(account)
    const refreshToken = form.get("refresh_token") ?? ""
    const answer = this.server.post(refreshToken, this.#around.scheduler.nowMs)
    if (answer.status !== 200) return answer
    return json({ ...JSON.parse(answer.body), id_token: this.#idToken(refreshToken) })
  }

  async #logIn(account: string): Promise<ServerAnswer> {
    if (this.#habits.hasOneGrant) this.revokeAll(account)
    const { accessToken, family, refreshToken } = this.server.mint(this.#around.scheduler.nowMs)
    this.#accounts.set(family, account)
    await this.granted()
    return json({
      access_token: accessToken,
      token_type: "Bearer",
      expires_in: LIFETIME_SECONDS,
      refresh_token: refreshToken,
      id_token: this.#idToken(refreshToken),
    })
  }

  #revoke(token: string): ServerAnswer {
    const account = this.#accountOf(token)
    if (this.#habits.hasOneGrant && account !== undefined) this.revokeAll(account)
    else this.server.revokeToken(token)
    return json({})
  }

  #accountOf(refreshToken: string): string | undefined {
    return this.#accounts.get(this.server.familyOf(refreshToken) ?? 0)
  }

  #idToken(refreshToken: string): string | undefined {
    if (!this.#habits.namesSubject) return undefined
    const iat = Math.floor(this.#around.wallMs / 1_000)
    const sub = this.#accountOf(refreshToken)
    const claims = { iss: ISSUER, aud: CLIENT_ID, sub, iat, exp: iat + LIFETIME_SECONDS }
    const part = (value: object): string => Buffer.from(JSON.stringify(value)).toString("base64url")
    return `${part({ alg: "RS256" })}.${part(claims)}.c2lnbmF0dXJl`
  }

  /** Replaces `fetch`. */
  async api(...given: Parameters<typeof fetch>): Promise<Response> {
    const process = SimulatedProcess.current
    const { headers, url } = new Request(...given)
    await process.pause(API_MS)
    if (!process.machine.isOnline) {
      const cause = Object.assign(new Error("no network"), { code: "ENETUNREACH" })
      throw new TypeError("fetch failed", { cause })
    }
    const accessToken = headers.get("authorization")?.replace("Bearer ", "") ?? ""
    const account = this.#accountOf(refreshTokenOf(accessToken)) ?? "nobody"
    this.requests.set(url, (this.requests.get(url) ?? new Set<string>()).add(account))
    const isAccepted = this.server.accepts(accessToken, this.#around.scheduler.nowMs)
    return new Response(null, { status: isAccepted ? 200 : 401 })
  }
}

function json(body: object): ServerAnswer {
  const headers = [["content-type", "application/json"]] as const
  return { status: 200, headers, body: JSON.stringify(body), complete: true }
}
