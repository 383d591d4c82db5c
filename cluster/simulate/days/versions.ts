/** The versions of the application, which of them each device runs, and which made each login. */

import { type KnownProvider, withProvider } from "../../../src/core/oauth/provider.ts"
import type { ClusterCoordinatorOptions } from "../../../src/member/coordinator.ts"
import type { Device } from "../availability/device.ts"
import type { LoginRequest } from "../availability/login-requests.ts"
import type { Judge } from "../story/judge.ts"
import { providerSettings } from "../story/login.ts"
import { type Excuse, OUTDATED, REPLACED } from "./excuses.ts"

export type Version = "first" | "with a scope" | "with another server"

const FIRST = providerSettings({ type: "strict" })
const WITH_SCOPE = { ...FIRST, scope: "calendar" }

const PROVIDERS: Readonly<Record<Version, KnownProvider>> = {
  first: { settings: FIRST, clientSecret: null },
  "with a scope": { settings: WITH_SCOPE, clientSecret: null },
  "with another server": {
    settings: { ...WITH_SCOPE, issuer: "https://new.example" },
    clientSecret: null,
    replaces: [{ issuer: FIRST.issuer, tokenEndpoint: null, clientId: FIRST.clientId }],
  },
}

export class Versions {
  /** False if no version names a replay policy. */
  readonly declareStrict: boolean
  readonly #judge: Judge
  readonly #report: (wrong: string) => void
  readonly #installed = new Map<string, Version>()
  /** What each profile remembers of its applications. */
  readonly #saved = new Map<string, readonly KnownProvider[]>()
  /** Each server that a device has ever been given, after the device's name. */
  readonly #given = new Set<string>()
  readonly #logins = new Map<object, LoginRequest>()

  constructor(judge: Judge, report: (wrong: string) => void, declareStrict: boolean) {
    this.declareStrict = declareStrict
    this.#judge = judge
    this.#report = report
  }

  of(device: string): Version {
    return this.#installed.get(device) ?? "first"
  }

  /** Takes effect at the next start. */
  install(device: string, version: Version): void {
    this.#installed.set(device, version)
  }

  /** Called at each start of the application. @returns the provider in its options. */
  starts({ name }: Device): KnownProvider {
    const provider = { ...PROVIDERS[this.of(name)], isPolicyOpen: !this.declareStrict }
    this.#saved.set(name, withProvider(this.#saved.get(name) ?? [], provider))
    this.#given.add(`${name} ${provider.settings.issuer}`)
    return provider
  }

  /** Rule 5. A login goes to the server of its application, and requests that one's scope. */
  authorized(device: string, refreshToken: string, request: LoginRequest): void {
    this.#logins.set(this.#judge.loginOf(refreshToken), request)
    const { issuer } = PROVIDERS[this.of(device)].settings
    if (request.issuer !== issuer || this.missingScope(device, refreshToken) !== undefined)
      this.#report(`rule 5: the login on ${device} asks ${request.issuer} for ${request.scope}`)
  }

  /** Why the device's application can't use the login of this token. Null if it can. */
  mismatch(device: string, refreshToken: string): Excuse | null {
    const { issuer } = this.#requestOf(refreshToken)
    if (issuer === PROVIDERS[this.of(device)].settings.issuer) return null
    return issuer === FIRST.issuer ? REPLACED : OUTDATED
  }

  missingScope(device: string, refreshToken: string): string | undefined {
    const { scope } = PROVIDERS[this.of(device)].settings
    return scope === null || this.#requestOf(refreshToken).scope?.includes(scope)
      ? undefined
      : scope
  }

  #requestOf(refreshToken: string): LoginRequest {
    return this.#logins.get(this.#judge.loginOf(refreshToken)) ?? FIRST
  }

  /** Rule 6. A token goes only to its own server, and only from a device that was given that. */
  adapt({ name }: Device, options: ClusterCoordinatorOptions): ClusterCoordinatorOptions {
    return {
      ...options,
      providers: { saved: this.#saved.get(name) ?? [], save: (all) => this.#saved.set(name, all) },
      endpoint: (settings, ...rest) => {
        const [endpoint, { issuer }] = [options.endpoint(settings, ...rest), settings]
        const checked = (refreshToken: string): string => {
          const isKnown = issuer === FIRST.issuer || this.#given.has(`${name} ${issuer}`)
          if (!isKnown || this.#requestOf(refreshToken).issuer !== issuer)
            this.#report(`rule 6: ${name} sends ${refreshToken} to ${issuer}`)
          return refreshToken
        }
        return {
          ...endpoint,
          prepare: (token, ...given) => endpoint.prepare(checked(token), ...given),
          revoke: async (token, ...given) =>
            (await endpoint.revoke?.(checked(token), ...given)) ?? null,
        }
      },
    }
  }
}
