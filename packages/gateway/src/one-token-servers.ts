/**
 * Finds out whether a refresh revokes a login's previous access token. The tokens usually say so,
 * but not if they were imported, or fetched by an older release. The server's metadata then tells.
 */

import { withTimeoutOrNull } from "#base/wait"
import { serverOfSettings } from "#oauth/servers/find"
import { systemClock } from "#system/clock"
import { discover } from "#internal/io/oauth/metadata"
import type { LoginFacts } from "#plugin/handover"

/** How long the first requests wait for the metadata, in ms. Most servers respond within it. */
const WAIT_MS = 500
/** The pause before a server without metadata, or an unreachable one, is asked again, in ms. */
const RETRY_MS = 60_000

interface Lookup {
  readonly hasOneToken: Promise<boolean>
  /** On the monotonic clock. Infinity unless the lookup has failed. */
  retryAtMs: number
  /** Null if the server has failed before. It would otherwise affect a request every minute. */
  readonly waitsUntilMs: number | null
}

export class OneTokenServers {
  readonly #byIssuer = new Map<string, Lookup>()

  /**
   * False if the server is of another kind, or its metadata can't be read. Null while the first
   * lookup is pending. Never rejects.
   */
  async includes({ format, hasOneToken, server }: LoginFacts): Promise<boolean | null> {
    if (hasOneToken === true) return true
    const known = server && serverOfSettings(server)
    if (known != null || server?.issuer == null) return known?.hasOneToken === true
    const lookup = this.#lookUp(server.issuer, format)
    const waitMs = Math.max((lookup.waitsUntilMs ?? 0) - systemClock.nowMs(), 0)
    const found = await withTimeoutOrNull(systemClock, waitMs, lookup.hasOneToken)
    return lookup.waitsUntilMs === null ? found === true : found
  }

  #lookUp(issuer: string, format: LoginFacts["format"]): Lookup {
    const earlier = this.#byIssuer.get(issuer)
    if (earlier !== undefined && systemClock.nowMs() < earlier.retryAtMs) return earlier
    const lookup: Lookup = {
      hasOneToken: discover(issuer, { format }).then(
        ({ known }) => known?.hasOneToken === true,
        () => {
          lookup.retryAtMs = systemClock.nowMs() + RETRY_MS
          return false
        },
      ),
      retryAtMs: Infinity,
      waitsUntilMs: earlier === undefined ? systemClock.nowMs() + WAIT_MS : null,
    }
    this.#byIssuer.set(issuer, lookup)
    return lookup
  }
}
