/**
 * Remembers the metadata of authorization servers for a day, so that a refresh needn't ask first
 * where to go. If the server moves its token endpoint during that day, the old one may reject every
 * refresh. So after a rejection the metadata is fetched again before the rejection counts.
 * While only the document is unavailable, the saved one serves for up to 30 days.
 */

import type { AuthorizationServer } from "oauth4webapi"

import { isQuorateError } from "../../core/base/errors.ts"
import { findServer } from "../../core/oauth/servers/find.ts"
import { isJsonObject, asObjectOrEmpty, parseJson } from "../../core/oauth/json.ts"
import type { RequestFormat } from "../../core/oauth/types.ts"
import { checkMetadata, discover, type ServerMetadata } from "./metadata.ts"
import type { Log } from "../../core/ports/log.ts"
import { sendProbe } from "./try-connection.ts"
import { PROBE_TIMEOUT_MS } from "../../core/refresh/planner/resend-probe.ts"

/**
 * Where a profile keeps the metadata, as a text. If reading or writing fails, the metadata is
 * fetched again.
 */
export interface MetadataStore {
  read(): string | null
  write(text: string): void
}

export interface CachedMetadata {
  readonly metadata: ServerMetadata
  readonly foundAtMs: number
  /** When the token endpoint was found to have changed. 0 if it never was. */
  readonly movedAtMs: number
  /** When the document was last found to be unavailable. Absent if it has been fetched since. */
  readonly missedAtMs?: number
}

/** A working server may answer a `HEAD` request with this status. */
const NOT_IMPLEMENTED = 501
const DAY_MS = 24 * 3_600_000
/** Metadata of up to this age is used while the document is unavailable. */
const FALLBACK_MS = 30 * DAY_MS
/** One refresh asks for the metadata several times, and must not wait for a timeout each time. */
const RETRY_MS = 60_000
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

  /** Takes over the metadata that a login has fetched. @param text see {@link metadataText}. */
  adopt(text: string): void {
    const { asked } = asObjectOrEmpty(parseJson(text))
    const found = typeof asked === "string" ? this.#parse(asked, () => text) : null
    if (typeof asked !== "string" || found === null) return
    this.#found.set(asked, Promise.resolve(found))
    this.#keep(asked, found)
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
   * means that the server's address responds, but no longer has the metadata either.
   * `unconfirmed` means that the refresh relied on outdated metadata, and the document is still
   * unavailable. Null means that nothing has changed, or that it is unknown.
   *
   * @param isUrgent true to fetch the metadata again even if it was fresh when the refresh was
   *   sent.
   */
  async changeSince(
    issuer: string,
    sentAtMs: number,
    isUrgent: boolean,
    format?: RequestFormat,
  ): Promise<"moved" | "missing" | "unconfirmed" | null> {
    const found = (await this.#found.get(issuer)?.catch(() => null)) ?? this.#stored(issuer)
    if (found === null) return null
    if (found.movedAtMs > sentAtMs) return "moved"
    if (!isUrgent && sentAtMs - found.foundAtMs < FRESH_MS) return null
    const unknown = sentAtMs - found.foundAtMs > DAY_MS ? "unconfirmed" : null
    try {
      const { missedAtMs, movedAtMs } = await this.#fetch(issuer, found, format)
      if (missedAtMs !== undefined) return unknown
      return movedAtMs > sentAtMs ? "moved" : null
    } catch (error) {
      return isQuorateError(error) && error.statusCause === "no_metadata" ? "missing" : unknown
    }
  }

  #fetch(
    issuer: string,
    before: CachedMetadata | null,
    format: RequestFormat | undefined,
  ): Promise<CachedMetadata> {
    const fallback = (): Promise<ServerMetadata | null> => savedIfServerIsUp(before, format)
    const fetched = discover(issuer, { format, fallback }).then((metadata): CachedMetadata => {
      const foundAtMs = Date.now()
      if (metadata === before?.metadata) {
        this.#log?.debug?.("the server's metadata is unavailable; using the saved one")
        return { ...before, missedAtMs: foundAtMs }
      }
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

  #keep(asked: string, found: CachedMetadata): void {
    const text = metadataText(asked, found)
    if (text.length > TEXT_LENGTH_MAX) return
    try {
      this.#store?.write(text)
    } catch (error) {
      // The profile was closed, or its disk is full. The next process fetches the metadata.
      this.#log?.debug?.("cannot save the server's metadata", { error })
    }
  }

  /** Returns what the profile has for this issuer. */
  #stored(asked: string): CachedMetadata | null {
    return this.#parse(asked, () => this.#store?.read() ?? "")
  }

  /** The metadata is checked as if the server had just sent it. */
  #parse(asked: string, read: () => string): CachedMetadata | null {
    try {
      const kept = asObjectOrEmpty(parseJson(read()))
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

/**
 * If the token endpoint fails too, the whole server is in trouble. A refresh could then be processed
 * and lose its response, so it waits for the document.
 */
async function savedIfServerIsUp(
  saved: CachedMetadata | null,
  format: RequestFormat | undefined,
): Promise<ServerMetadata | null> {
  // The clock may have been set back.
  if (saved === null || Math.abs(Date.now() - saved.foundAtMs) >= FALLBACK_MS) return null
  const { metadata } = saved
  const signal = AbortSignal.timeout(PROBE_TIMEOUT_MS)
  const response = await sendProbe(metadata.tokenEndpoint, signal, format).catch(() => null)
  const isUp = response !== null && (response.status < 500 || response.status === NOT_IMPLEMENTED)
  return isUp ? metadata : null
}

/** Returns the form in which metadata is stored. @param asked the issuer in the settings. */
export function metadataText(
  asked: string,
  { foundAtMs, metadata, movedAtMs }: CachedMetadata,
): string {
  const { issuer, server } = metadata
  return JSON.stringify({ asked, issuer, server, foundAtMs, movedAtMs })
}

function isUsable({ foundAtMs, missedAtMs = -Infinity }: CachedMetadata): boolean {
  const isWithin = (atMs: number, ms: number): boolean =>
    Date.now() >= atMs && Date.now() < atMs + ms
  return isWithin(foundAtMs, DAY_MS) || isWithin(missedAtMs, RETRY_MS)
}
