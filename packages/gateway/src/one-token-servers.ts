/**
 * Finds out whether a refresh revokes a login's previous access token. The tokens usually say so,
 * but not if they were imported, or fetched by an older release. The server's metadata then tells.
 */

import { withTimeoutOrNull } from "#base/wait"
import { serverOfSettings } from "#oauth/servers/find"
import { systemClock } from "#internal/io/machine/clock"
import { discover } from "#internal/io/oauth/metadata"
import type { LoginFacts } from "#plugin/handover"

/** How long a program's request waits for the metadata, in ms. */
const WAIT_MS = 4_000
/** The pause before a server without metadata, or an unreachable one, is asked again, in ms. */
const RETRY_MS = 60_000

interface Lookup {
  readonly hasOneToken: Promise<boolean>
  /** On the monotonic clock. Infinity unless the lookup has failed. */
  retryAtMs: number
  readonly waitsUntilMs: number
}

export class OneTokenServers {
  readonly #byIssuer = new Map<string, Lookup>()

  /** False if the server is of another kind, or if that isn't known yet. Never rejects. */
  async includes({ format, hasOneToken, server }: LoginFacts): Promise<boolean> {
    if (hasOneToken === true) return true
    const known = server && serverOfSettings(server)
    if (known != null || server?.issuer == null) return known?.hasOneToken === true
    const lookup = this.#lookUp(server.issuer, format)
    const waitMs = Math.max(lookup.waitsUntilMs - systemClock.nowMs(), 0)
    return (await withTimeoutOrNull(systemClock, waitMs, lookup.hasOneToken)) === true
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
      // A server that has failed once would delay a request every minute.
      waitsUntilMs: systemClock.nowMs() + (earlier === undefined ? WAIT_MS : 0),
    }
    this.#byIssuer.set(issuer, lookup)
    return lookup
  }
}
