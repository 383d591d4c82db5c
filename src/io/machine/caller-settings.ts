/**
 * Lets a `quorate` command that runs for days follow its user to another network. It keeps its own
 * proxy and CA settings for as long as they work. When they don't, it tries those of the profile's
 * other processes, which were started later and elsewhere.
 */

import { resolve } from "node:path"
import { isDeepStrictEqual } from "node:util"

import { reasonOf } from "../../core/status/describe.ts"
import type { Reason } from "../../core/status/texts.ts"
import type { AttemptEvent } from "../../core/ports/coordinator.ts"
import { pickVariables } from "./child-environment.ts"

/** The values of those of {@link NETWORK_VARIABLES} that are set. */
export type NetworkSettings = Readonly<Record<string, string>>

const PROXY = ["HTTPS_PROXY", "ALL_PROXY", "NO_PROXY"].flatMap((name) => [name, name.toLowerCase()])
const CA_PATHS = ["NODE_EXTRA_CA_CERTS", "SSL_CERT_FILE"]
export const NETWORK_VARIABLES: readonly string[] = [...PROXY, ...CA_PATHS]

/** How many settings of other processes are remembered. */
const CALLERS_MAX = 3
/** Why a request wasn't sent, if other settings could help. */
const CONNECTION_FAILURES: ReadonlySet<Reason> = new Set([
  "unreachable",
  "untrusted",
  "other_host",
  "proxy",
  "proxy_away",
  "proxy_refused",
  "proxy_invalid",
] as const)

export function networkSettings(env: NodeJS.ProcessEnv = process.env): NetworkSettings {
  const paths = Object.entries(pickVariables(env, CA_PATHS))
  return {
    ...pickVariables(env, PROXY),
    ...Object.fromEntries(paths.map(([name, path]) => [name, resolve(path)])),
  }
}

export class CallerSettings {
  readonly #env: NodeJS.ProcessEnv
  readonly #own: NetworkSettings
  /** The most recent caller comes first. */
  #callers: readonly NetworkSettings[] = []
  #current: NetworkSettings
  /** The settings that have failed since the server was last reached, the latest failure last. */
  #failed: readonly NetworkSettings[] = []

  /** @param env is changed, because each request and each new refresh worker reads it. */
  constructor(env: NodeJS.ProcessEnv) {
    this.#env = env
    this.#current = this.#own = networkSettings(env)
  }

  /** Remembers a caller's settings. Returns true if they are in use now, and were not before. */
  offer(offered: NetworkSettings): boolean {
    const known = [this.#own, this.#current, ...this.#callers]
    const settings = known.find((one) => isDeepStrictEqual(one, offered)) ?? offered
    const others = this.#callers.filter((one) => one !== settings)
    this.#callers = [settings, ...others].slice(0, CALLERS_MAX)
    if (this.#failed.length === 0 || settings === this.#current) return false
    this.#use(settings)
    return true
  }

  /** Returns true if the attempt failed, and the next one has settings that haven't failed yet. */
  attempted({ cause, outcome }: Pick<AttemptEvent, "cause" | "outcome">): boolean {
    if (outcome !== "unspent") this.#failed = []
    if (outcome !== "unspent" || !CONNECTION_FAILURES.has(reasonOf("connecting", cause ?? "")))
      return false
    const all = [...this.#callers, this.#own]
    const earlier = this.#failed.filter((one) => one !== this.#current && all.includes(one))
    this.#failed = [...earlier, this.#current]
    const untried = all.find((one) => !this.#failed.includes(one))
    this.#use(untried ?? earlier[0] ?? this.#current)
    return untried !== undefined
  }

  #use(settings: NetworkSettings): void {
    if (settings === this.#current) return
    this.#current = settings
    for (const name of NETWORK_VARIABLES) Reflect.deleteProperty(this.#env, name)
    Object.assign(this.#env, settings)
  }
}
