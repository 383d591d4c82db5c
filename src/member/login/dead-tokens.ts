/**
 * An access token is dead once a caller has reported it as rejected, and the server has refused the
 * refresh permanently. Neither alone proves that: a 401 may be spurious, and an access token may
 * outlive its grant. A token is also dead if its login has ended in a log that this member can't
 * apply. A dead token counts as expired, so that no reader of a token serves it.
 */

import { tryOrNull } from "../../core/base/errors.ts"
import { asObjectOrEmpty, parseJson } from "../../core/oauth/json.ts"
import type { Clock } from "../../core/ports/clock.ts"
import { type CurrentToken, tokenFor } from "../../core/ports/coordinator.ts"
import type { Crypto } from "../../core/ports/crypto.ts"
import type { Demand } from "../../core/refresh/types.ts"
import type { MemberStore } from "../store.ts"

export interface DeadTokensOptions {
  readonly clock: Clock
  readonly crypto: Crypto
  /** Absent in a fleet, whose processes each remember their own callers' reports. */
  readonly storage?: MemberStore | undefined
  /** True if callers are told that the server has ended the login. */
  readonly isRefused: () => boolean
}

/** The clocks of two processes may differ a little, in ms. */
const MARGIN_MS = 1_000
/** Saved beside the hashes of the tokens whose login has ended on other devices. */
const ENDED = "ended"

export class DeadTokens {
  readonly #options: DeadTokensOptions
  /** The hash of each reported token, and whether it is dead. */
  readonly #reported: Map<string, boolean>
  #isUnsaved = false
  /** The last result of {@link DeadTokens.expire}, because callers compare objects. */
  #last: { readonly of: CurrentToken; readonly token: CurrentToken } | null = null

  constructor(options: DeadTokensOptions) {
    this.#options = options
    const bytes = tryOrNull(() => options.storage?.readBlob("rejected"))
    const saved = Object.entries(asObjectOrEmpty(parseJson(Buffer.from(bytes ?? []).toString())))
    this.#reported = new Map(saved.map(([hash, isDead]) => [hash, isDead === true]))
  }

  /** True if a reported token isn't known to be dead. */
  get hasOpenReport(): boolean {
    return this.#reported.size > 0 && [...this.#reported.values()].includes(false)
  }

  /** Notes the report in a demand, if that is about the current token of its target. */
  demanded(demand: Demand, newest: CurrentToken | null): void {
    const token = demand.isRejected === true ? tokenFor(newest, demand.target ?? null) : null
    if (token?.epoch !== demand.epoch || token.generation !== demand.generation) return
    if (this.#reported.has(this.#hashOf(token))) return
    this.#forgetAllBut(newest)
    this.#reported.set(this.#hashOf(token), false)
    this.#isUnsaved = true
  }

  /** Called when the token or the stage may have changed. */
  update(newest: CurrentToken | null): void {
    if (!this.hasOpenReport) return
    if (this.#isUnsaved) this.#forgetAllBut(newest)
    const open = this.#hashesOf(newest).filter((hash) => this.#reported.get(hash) === false)
    if (open.length === 0 || !this.#options.isRefused()) return
    for (const hash of open) this.#reported.set(hash, true)
    this.#last = null
    this.#save()
  }

  /** The login of these tokens has ended on other devices. */
  end(newest: CurrentToken | null): void {
    if (newest === null || this.hasEnded(newest)) return
    this.#reported.clear()
    for (const key of [ENDED, ...this.#hashesOf(newest)]) this.#reported.set(key, true)
    this.#last = null
    this.#save()
  }

  hasEnded(newest: CurrentToken | null): boolean {
    return newest !== null && this.#reported.has(ENDED) && this.#reported.has(this.#hashOf(newest))
  }

  /** A report is usually followed by a new token, so it is saved only if its process ends first. */
  close(): void {
    if (this.#isUnsaved && this.#reported.size > 0) this.#save()
  }

  /** Returns the same tokens, of which the dead ones have expired. */
  expire(newest: CurrentToken | null): CurrentToken | null {
    if (newest === null || this.#reported.size === 0) return newest
    if (this.#last?.of === newest) return this.#last.token
    const { clock } = this.#options
    const [expiresAtMs, endsAtUptimeMs] = [clock.wallMs() - MARGIN_MS, clock.uptimeMs() - MARGIN_MS]
    const end = { isDead: true, expiresAtMs, endsAtUptimeMs }
    const dead = this.#hashesOf(newest).map((hash) => this.#reported.get(hash) === true)
    const others = newest.others?.map((other, at) => (dead[at + 1] ? { ...other, ...end } : other))
    const expired = { ...newest, ...(dead[0] && end), ...(others && { others }) }
    this.#last = { of: newest, token: dead.includes(true) ? expired : newest }
    return this.#last.token
  }

  #forgetAllBut(newest: CurrentToken | null): void {
    const current = this.#hashesOf(newest)
    for (const hash of this.#reported.keys())
      if (!current.includes(hash)) this.#reported.delete(hash)
  }

  /** The first token's hash, then those of the other targets. */
  #hashesOf(newest: CurrentToken | null): readonly string[] {
    const targets = [null, ...(newest?.others ?? []).map(({ target }) => target)]
    return targets.flatMap((one) => tokenFor(newest, one) ?? []).map((one) => this.#hashOf(one))
  }

  /** The version counts, because a newer pair may have the same access token. */
  #hashOf({ accessToken, epoch, generation }: CurrentToken): string {
    return this.#options.crypto.digest(`${epoch} ${generation} ${accessToken}`)
  }

  #save(): void {
    this.#isUnsaved = false
    const text = JSON.stringify(Object.fromEntries(this.#reported))
    this.#options.storage?.writeBlobEventually("rejected", Buffer.from(text))
  }
}
