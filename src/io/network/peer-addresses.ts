/**
 * Knows the addresses of each member: those that the member itself has reported, those at which
 * other members reached it, and those in the log. If a member answers at none of them, `seek` looks
 * for others. It does no harm if an address is wrong, because a member has to prove its key.
 */

import { isDeepStrictEqual } from "node:util"

import type { LastSeenAddresses } from "../wire/messages.ts"
import { ADDRESSES_MAX } from "../wire/schemas.ts"
import { isPlainTcpAddress } from "./tcp-address.ts"

/** The addresses that members have reported for themselves, by member key. */
export type ReportedAddresses = Readonly<Record<string, readonly string[]>>

export interface PeerAddressesOptions {
  /** The addresses that were stored in an earlier run. */
  readonly knownAddresses: ReportedAddresses
  /** Called when a member has new addresses, which should be stored for the next run. */
  readonly moved: (reported: ReportedAddresses) => void
  /**
   * Looks for a member that doesn't answer at any known address.
   *
   * @param failures how many attempts in a row have failed.
   */
  readonly seek: (key: string, failures: number) => Promise<readonly string[]>
}

/** Loopback addresses. On another machine they would lead to that machine's own programs. */
export const LOOPBACK: RegExp = /^\/(?:ip4\/127\.|ip6\/::1\/)/

function usable(addresses: readonly string[], isLocal: boolean): readonly string[] {
  return isLocal ? addresses : addresses.filter((one) => !LOOPBACK.test(one))
}

export class PeerAddresses {
  readonly #options: PeerAddressesOptions
  readonly #fromMember: Map<string, readonly string[]>
  readonly #fromOthers = new Map<string, readonly string[]>()

  constructor(options: PeerAddressesOptions) {
    this.#options = options
    this.#fromMember = new Map(Object.entries(options.knownAddresses))
  }

  /**
   * Returns all known addresses of a member, the most recent first.
   *
   * @param listed the addresses in the log, or in the file that the user provided.
   */
  find(key: string, listed: readonly string[]): readonly string[] {
    const reported = [this.#fromMember.get(key), this.#fromOthers.get(key)]
    return [...new Set([...reported.flatMap((all = []) => all), ...listed])]
  }

  /** Looks for new addresses of a member that doesn't answer at any known one. */
  async seek(key: string, failures: number): Promise<readonly string[]> {
    const found = await this.#options.seek(key, failures)
    return [...new Set(found.filter(isPlainTcpAddress))].slice(0, ADDRESSES_MAX)
  }

  /**
   * Remembers the addresses on which a member says that it listens.
   *
   * @param from the address from which the member is connected.
   * @returns true if these addresses are new.
   */
  learnFromMember(key: string, addresses: readonly string[], from: string): boolean {
    const reported = usable(addresses, LOOPBACK.test(from))
    // A member that only connects to others doesn't report any. Keep its old addresses, where it
    // may listen again later.
    if (reported.length === 0 || isDeepStrictEqual(this.#fromMember.get(key), reported))
      return false
    this.#fromMember.set(key, reported)
    this.#options.moved(Object.fromEntries(this.#fromMember))
    return true
  }

  /**
   * Remembers at which addresses another member has reached the member `key`.
   *
   * @returns true if one of these addresses is new.
   */
  learnFromOther({ addresses, key }: LastSeenAddresses): boolean {
    const known = this.find(key, [])
    this.#fromOthers.set(key, addresses)
    return addresses.some((address) => !known.includes(address))
  }

  /**
   * Returns the addresses that these members have reported, to be passed on to another member.
   *
   * @param isLocal true if that member is on this machine, so that it can use loopback addresses.
   */
  reportedAddresses(keys: readonly string[], isLocal = false): readonly LastSeenAddresses[] {
    return keys.flatMap((key) => {
      const addresses = usable(this.#fromMember.get(key) ?? [], isLocal)
      return addresses.length === 0 ? [] : [{ key, addresses }]
    })
  }

  forget(key: string): void {
    this.#fromMember.delete(key)
    this.#fromOthers.delete(key)
  }
}
