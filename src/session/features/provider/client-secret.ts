/**
 * Offers an application's client secret to the cluster. The cluster's secret is used until the
 * server rejects it. So after the secret was changed at the provider, it is enough to update one
 * application. The member decides whether it takes the offer (`member/login/secret-offers.ts`).
 */

import { kindOfCode } from "../../../core/oauth/servers/refusals.ts"
import { isSameClient, type KnownProvider } from "../../../core/oauth/provider.ts"
import type { ProviderSettings } from "../../../core/oauth/types.ts"
import type { Clock } from "../../../core/ports/clock.ts"
import type { Coordinator } from "../../../core/ports/coordinator.ts"
import { reasonOf } from "../../../core/status/advice.ts"
import { permanentFailureOf } from "../../../core/status/fail-fast.ts"
import type { SecretAge } from "../../profile/setup/app-versions.ts"

/** A safety limit, so that two wrong secrets can't alternate forever. */
const OFFERS_MAX = 10
const OFFERS_WINDOW_MS = 600_000
/** A shorter wait is for an election or a proposal, and is not the backoff after a rejection. */
const DUE_MS = 15_000

interface OfferOptions {
  readonly clock: Clock
  /** The settings before the application's update. A joined profile may have none. */
  readonly first: ProviderSettings | null
  /** Both are absent in a fleet, whose processes know nothing of earlier versions. */
  readonly ageAtStart?: SecretAge
  readonly age?: () => SecretAge
}

/**
 * Makes one offer for each rejection. A secret that an update has replaced is offered only once,
 * in case the update was rolled back.
 *
 * @returns a function that tells whether the secret may still resolve a rejection with this cause.
 *   If so, callers keep waiting.
 */
export function offerSecret(
  coordinator: Coordinator,
  own: KnownProvider,
  options: OfferOptions,
): (cause: string) => boolean {
  const hadSecret = (options.first?.clientAuthentication ?? "none") !== "none"
  // Only an application that once had a secret can know that the client needs none any more.
  if (own.clientSecret === null && !hadSecret) return () => false
  const offer = new SecretOffer(coordinator, own, options)
  return (cause) => offer.mayResolve(cause)
}

class SecretOffer {
  readonly #coordinator: Coordinator
  readonly #own: KnownProvider
  readonly #options: OfferOptions
  /** `answered` lasts as long as the rejection for which the offer was made. */
  #phase: "open" | "offering" | "answered" = "open"
  #offeredAtMs: readonly number[] = []
  #hadQuorum = false
  readonly #isNew: boolean
  #hasForced = false

  constructor(coordinator: Coordinator, own: KnownProvider, options: OfferOptions) {
    this.#coordinator = coordinator
    this.#own = own
    this.#options = options
    this.#isNew = options.ageAtStart === "new"
    coordinator.subscribe((event) => {
      if (event.type === "attempt") this.#reopen()
      else if (event.type === "status" && this.#mayHelp(event.status.cause)) this.#lookSoon()
    })
    // A further rejection with the same cause has no event.
    coordinator.watchStatus(() => {
      if (this.#offeredAtMs.length > 0) this.#lookSoon()
    })
    this.#look()
  }

  mayResolve(cause: string): boolean {
    this.#lookSoon()
    return this.#phase !== "answered" && this.#mayHelp(cause)
  }

  #mayHelp(cause: string | null): boolean {
    if (cause === null) return false
    // Not every server says that it is the secret which it rejects.
    const isUnclear =
      permanentFailureOf(cause) === "refused" || reasonOf("connecting", cause) === "unclear_refusal"
    if (kindOfCode(cause) !== "client" && !(this.#isNew && isUnclear)) return false
    // The secret in the log goes to the server that the log names.
    const clients = [this.#coordinator.provider(), this.#coordinator.token()?.client]
    return clients.every((client) => client == null || isSameClient(client, this.#own.settings))
  }

  #reopen(): void {
    if (this.#phase === "answered") this.#phase = "open"
  }

  /** The status keeps the cause of a rejection while the next attempt is due or under way. */
  #isRejected(): boolean {
    const { cause, holder, inDoubtSince, nextAttemptAt } = this.#coordinator.status()
    const isLate = (nextAttemptAt ?? 0) > this.#options.clock.wallMs() + DUE_MS
    const isHeld = holder === null && (isLate || this.#offeredAtMs.length === 0)
    return (isHeld || inDoubtSince !== null) && this.#mayHelp(cause)
  }

  /** The member may be applying several entries, of which a later one corrects the settings. */
  #lookSoon(): void {
    queueMicrotask(() => this.#look())
  }

  #look(): void {
    const [{ quorum }, isRejected] = [this.#coordinator.status(), this.#isRejected()]
    if (!isRejected || (quorum && !this.#hadQuorum)) this.#reopen()
    this.#hadQuorum = quorum
    if (!isRejected || this.#phase !== "open") return
    this.#phase = "offering"
    const end = (): void => {
      this.#phase = "answered"
      this.#look()
    }
    // This fails without a quorum, or on a device that may not change settings. Then the status
    // keeps showing the problem.
    this.#offer().then(end, end)
  }

  async #offer(): Promise<void> {
    const { age, clock } = this.#options
    if (this.#offeredAtMs.length > 0 && age?.() === "former") return
    const recent = this.#offeredAtMs.filter((ms) => clock.nowMs() - ms < OFFERS_WINDOW_MS)
    if (recent.length >= OFFERS_MAX) return
    this.#offeredAtMs = [...recent, clock.nowMs()]
    await this.#configure()
    const [{ cause }, token] = [this.#coordinator.status(), this.#coordinator.token()]
    if (!this.#isNew || this.#hasForced || token === null || !this.#isRejected()) return
    if (permanentFailureOf(cause) === "refused") return
    this.#hasForced = true
    const { epoch, generation } = token
    this.#coordinator.demand({ epoch, generation, force: true, keepsToken: true })
    // A demand has no response, but an IPC client needs the status that follows it.
    await this.#configure()
  }

  #configure(): Promise<void> {
    const { clientSecret, settings: own } = this.#own
    const { clientAuthentication: method } = own
    const agreed = this.#coordinator.provider() ?? own
    const keepsMethod =
      method === this.#options.first?.clientAuthentication && agreed.clientAuthentication !== "none"
    const settings = keepsMethod ? agreed : { ...agreed, clientAuthentication: method }
    return this.#coordinator.run("configure", { settings, clientSecret, isOffer: true })
  }
}
