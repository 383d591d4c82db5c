/**
 * The rules of an account's life cycle. The judge sees what the provider has received, what the
 * user has done and confirmed, and what the applications show.
 *
 * 1. No refresh token reaches the server twice, unless the user has confirmed that risk.
 * 2. One request is never sent as two accounts.
 * 3. A confirmed sign-out ends. The computer then has no token until it logs in or joins, and its
 *    keys open no working refresh token.
 * 4. No button without a warning costs a login on a computer that this one is or was linked with.
 *    The exception is a separate login that the user has made despite its warning, if this computer
 *    still lists other devices: it can't tell that login from a revocation or an expiry.
 *    No button costs its own computer a login that is newer than the button.
 * 5. No text blames the network between the devices while the storage works.
 * 6. Every call ends, and no exception escapes from the library.
 * 7. In the end, a few presses get every computer linked and refreshing alone (`ending.ts`). That
 *    takes a login only if the user or the server has ended the last one.
 */

import type { StageAction } from "../../../src/core/status/actions.ts"
import type { StageDescription } from "../../../src/core/status/describe.ts"
import type { Computer, Outcome } from "./computer.ts"
import { readableTokens } from "./readable-tokens.ts"
import type { Surroundings } from "./surroundings.ts"

/** Ends a sequence. */
export class Violation extends Error {}

const BLAMES_NETWORK = /firewall|VPN|(?:one|same) network|until it has met/
const RISKS_LOGIN = /log in again|new login|lose the login/

/** What the story knows of a computer, also while its application is closed. */
interface Known {
  accessToken: string | null
  id: string | undefined
  isSignedOut: boolean
  /** The computers that it is or was linked with. */
  readonly links: Set<Computer>
}

export class Judge {
  /** True once the user or the server has ended a login, or the user has accepted to lose it. */
  mayNeedLogin = false
  readonly #around: Surroundings
  readonly #computers: readonly Computer[]
  readonly #known = new Map<Computer, Known>()
  /** The IDs that the user has removed. */
  readonly #removed = new Set<string | undefined>()
  /** The logins that the user has made despite a warning. */
  readonly #separateGrants = new Set<number | null>()
  #mayReuse = false

  constructor(around: Surroundings, computers: readonly Computer[]) {
    this.#around = around
    this.#computers = computers
    for (const computer of computers)
      this.#known.set(computer, {
        accessToken: null,
        id: undefined,
        isSignedOut: false,
        links: new Set(),
      })
  }

  #of(computer: Computer): Known {
    return this.#known.get(computer) as Known
  }

  /** The working grant that the computer was last seen with, unless the user has removed it. */
  grantOf(computer: Computer): number | null {
    const { accessToken, id } = this.#of(computer)
    if (accessToken === null || this.#removed.has(id)) return null
    return this.#around.provider.liveGrantOf(accessToken)
  }

  /** Call this after each call and each pause. */
  check(): void {
    const { requests, server } = this.#around.provider
    if (server.counts.sentTwice > 0 && !this.#mayReuse)
      throw new Violation("rule 1: a refresh token was sent twice")
    for (const accounts of requests.values())
      if (accounts.size > 1)
        throw new Violation(`rule 2: one request was sent as ${[...accounts].join(" and ")}`)
    for (const computer of this.#computers.filter(({ isOpen }) => isOpen)) {
      const known = this.#of(computer)
      known.accessToken = computer.accessToken
      known.id = computer.screen.devices.find(({ self }) => self)?.id ?? known.id
      if (known.isSignedOut && known.accessToken !== null)
        throw new Violation(`rule 3: ${computer.name} has a token after its sign-out`)
    }
  }

  /** @param hasWorked true if the storage has worked for all computers while the text arose. */
  shown({ name }: Computer, { advice, text }: StageDescription, hasWorked: boolean): void {
    const blame = [text, advice?.text ?? ""].find((one) => BLAMES_NETWORK.test(one))
    if (hasWorked && blame !== undefined)
      throw new Violation(`rule 5: ${name} blames the network while the storage works: ${blame}`)
  }

  /** The user begins a login or a join. */
  signsIn(computer: Computer): void {
    this.#of(computer).isSignedOut = false
  }

  linked(one: Computer, other: Computer): void {
    const all = [one, other, ...this.#of(one).links]
    for (const computer of all)
      for (const link of all) if (link !== computer) this.#of(computer).links.add(link)
  }

  /** The last computer of a login takes it along. */
  signsOut(computer: Computer): void {
    const { devices } = computer.screen
    const stays = (other: Computer): boolean =>
      other !== computer &&
      this.grantOf(other) !== null &&
      devices.some(({ id }) => id === this.#of(other).id)
    if (!this.#computers.some(stays)) this.mayNeedLogin = true
  }

  async signedOut(computer: Computer): Promise<void> {
    const { objects, provider } = this.#around
    this.#of(computer).isSignedOut = true
    this.check()
    const stored = [...objects.values()].map(({ bytes }) => bytes)
    const tokens = await computer.inspect(() => readableTokens(computer.profile, stored))
    if (tokens.some((token) => provider.server.isCurrent(token)))
      throw new Violation(`rule 3: the keys of ${computer.name} still open a working refresh token`)
  }

  /**
   * Call this before the press.
   *
   * @param grants how many logins there had been when the button was last shown.
   * @returns a function to call after it.
   */
  presses(computer: Computer, action: StageAction, grants: number): (outcome: Outcome) => void {
    const { label, members = [], risks, type, warning } = action
    const own = this.grantOf(computer)
    const hasOthers = computer.screen.devices.length > 1
    const working = [...this.#of(computer).links].filter((one) => {
      const grant = this.grantOf(one)
      return grant !== null && !(hasOthers && this.#separateGrants.has(grant))
    })
    if (RISKS_LOGIN.test(warning ?? "")) this.mayNeedLogin = true
    if (type === "take-over" || type === "recover" || (type === "remove" && risks !== undefined))
      this.#mayReuse = true
    return (outcome) => {
      if (outcome.type === "done") for (const id of members) this.#removed.add(id)
      // After a kill, nobody knows yet whether the login that the user has given up is gone.
      if (outcome.type === "killed" && warning !== undefined) this.#of(computer).accessToken = null
      if (!computer.isOpen) return
      if (type === "login" && warning !== undefined)
        this.#separateGrants.add(this.grantOf(computer))
      const button = `"${label}" on ${computer.name}`
      const isReplaced = type === "login" || (type === "join" && action.discardLogin !== true)
      if (own !== null && own > grants && !isReplaced && this.grantOf(computer) !== own)
        throw new Violation(`rule 4: an old ${button} has cost a later login`)
      // A computer of the same cluster gets the new login.
      const listed = computer.screen.devices.map(({ id }) => id)
      const loser = working.find(
        (one) => this.grantOf(one) === null && !listed.includes(this.#of(one).id ?? ""),
      )
      if (warning === undefined && loser !== undefined)
        throw new Violation(`rule 4: ${button} has no warning, and has signed ${loser.name} out`)
    }
  }
}
