/**
 * Remembers the metadata of authorization servers for a day, so that a refresh needn't ask first
 * where to go. If the server moves its token endpoint during that day, the old one may reject every
 * refresh. So after a rejection the metadata is fetched again before the rejection counts.
 */

import type { AuthorizationServer } from "oauth4webapi"

import { isQuorateError } from "../../core/base/errors.ts"
import { findServer } from "../../core/oauth/servers/find.ts"
import { isJsonObject, asObjectOrEmpty, parseJson } from "../../core/oauth/json.ts"
import type { RequestFormat } from "../../core/oauth/types.ts"
import { checkMetadata, discover, type ServerMetadata } from "./metadata.ts"
import type { Log } from "../../core/ports/log.ts"

/**
 * Where a profile keeps the metadata, as a text. If reading or writing fails, the metadata is
 * fetched again.
 */
export interface MetadataStore {
  read(): string | null
  write(text: string): void
}

interface CachedMetadata {
  readonly metadata: ServerMetadata
  readonly foundAtMs: number
  /** When the token endpoint was found to have changed. 0 if it never was. */
  readonly movedAtMs: number
}

const DAY_MS = 24 * 3_600_000
/**
 * Metadata that was younger than this when a refresh was sent isn't fetched again after a
 * rejection.
 */
const FRESH_MS = 60_000
/** The longest text that is stored, in characters. No server needs a longer document. */
const TEXT_LENGTH_MAX = 65_536

export class MetadataCache {
  readonly #store: MetadataStore | undefined
  readonly #log: Log | null | undefined
  readonly #found = new Map<string, Promise<CachedMetadata>>()

  constructor({ log, store }: { readonly log?: Log | null; readonly store?: MetadataStore } = {}) {
    this.#log = log
    this.#store = store
  }

  /**
   * Returns the issuer's metadata, and fetches it if it is missing or older than a day. A failure
   * isn't remembered, so the next call tries again.
   *
   * @throws QuorateError `DISCOVERY_FAILED`.
   */
  async get(issuer: string, format?: RequestFormat): Promise<ServerMetadata> {
    const found = await (this.#found.get(issuer) ?? this.#first(issuer, format))
    return isUsable(found) ? found.metadata : (await this.#fetch(issuer, found, format)).metadata
  }

  #first(issuer: string, format: RequestFormat | undefined): Promise<CachedMetadata> {
    const stored = this.#stored(issuer)
    if (stored === null || !isUsable(stored)) return this.#fetch(issuer, stored, format)
    const found = Promise.resolve(stored)
    this.#found.set(issuer, found)
    return found
  }

  /**
   * Finds out what has happened to the token endpoint since a refresh was sent there. `missing`
   * means that the server's address responds, but no longer has the metadata either. Null means
   * that nothing has changed, or that it is unknown.
   *
   * @param isUrgent true to fetch the metadata again even if it was fresh when the refresh was
   *   sent.
   */
  async changeSince(
    issuer: string,
    sentAtMs: number,
    isUrgent: boolean,
    format?: RequestFormat,
  ): Promise<"moved" | "missing" | null> {
    const found = (await this.#found.get(issuer)?.catch(() => null)) ?? this.#stored(issuer)
    if (found === null) return null
    if (found.movedAtMs > sentAtMs) return "moved"
    if (!isUrgent && sentAtMs - found.foundAtMs < FRESH_MS) return null
    try {
      return (await this.#fetch(issuer, found, format)).movedAtMs > sentAtMs ? "moved" : null
    } catch (error) {
      return isQuorateError(error) && error.statusCause === "no_metadata" ? "missing" : null
    }
  }

  #fetch(
    issuer: string,
    before: CachedMetadata | null,
    format: RequestFormat | undefined,
  ): Promise<CachedMetadata> {
    const fetched = discover(issuer, { format }).then((metadata) => {
      const foundAtMs = Date.now()
      const isMoved = before !== null && before.metadata.tokenEndpoint !== metadata.tokenEndpoint
      const found = {
        metadata,
        foundAtMs,
        movedAtMs: isMoved ? foundAtMs : (before?.movedAtMs ?? 0),
      }
      this.#keep(issuer, found)
      return found
    })
    this.#found.set(issuer, fetched)
    fetched.catch((error: unknown) => {
      this.#log?.debug?.("cannot fetch the server's metadata", { error })
      if (before === null) this.#found.delete(issuer)
      else this.#found.set(issuer, Promise.resolve(before))
    })
    return fetched
  }

  #keep(asked: string, { foundAtMs, metadata, movedAtMs }: CachedMetadata): void {
    const { issuer, server } = metadata
    const text = JSON.stringify({ asked, issuer, server, foundAtMs, movedAtMs })
    if (text.length > TEXT_LENGTH_MAX) return
    try {
      this.#store?.write(text)
    } catch (error) {
      // The profile was closed, or its disk is full. The next process fetches the metadata.
      this.#log?.debug?.("cannot save the server's metadata", { error })
    }
  }

  /**
   * Returns what the profile has for this issuer. It is checked as if the server had just sent it.
   */
  #stored(asked: string): CachedMetadata | null {
    try {
      const kept = asObjectOrEmpty(parseJson(this.#store?.read() ?? ""))
      const { foundAtMs, issuer, movedAtMs, server: document } = kept
      if (kept["asked"] !== asked || !isJsonObject(document)) return null
      if (typeof issuer !== "string" || typeof foundAtMs !== "number") return null
      const server = document as unknown as AuthorizationServer
      const metadata = checkMetadata(issuer, server, findServer(issuer, server))
      return { metadata, foundAtMs, movedAtMs: typeof movedAtMs === "number" ? movedAtMs : 0 }
    } catch (error) {
      this.#log?.debug?.("cannot read the saved metadata", { error })
      return null
    }
  }
}

function isUsable({ foundAtMs }: CachedMetadata): boolean {
  const ageMs = Date.now() - foundAtMs
  return ageMs >= 0 && ageMs < DAY_MS
}
