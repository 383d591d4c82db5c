/**
 * Finds members whose addresses have changed: through files that members of one machine leave for
 * each other and, with `cluster.mdns`, by asking the local network. Names on the network are hashes
 * that change every day, so observers learn neither the cluster nor the member, and cannot
 * recognise either on another day.
 */

import { createHmac } from "node:crypto"

import { tryOrNull } from "../../../core/base/errors.ts"
import { atRest } from "../../../io/crypto/at-rest.ts"
import { isLoopbackAddress, type Ticket } from "../../../io/crypto/ticket.ts"
import { type Rendezvous, rendezvous } from "../../../io/machine/local-addresses.ts"
import type { MdnsResponder } from "../../../io/network/mdns.ts"
import type { ReportedAddresses, PeerAddressesOptions } from "../../../io/network/peer-addresses.ts"
import type { Storage } from "../../../core/ports/storage.ts"
import { blobText } from "../../profile/setup/blob-text.ts"

export interface Discovery {
  readonly whereabouts: PeerAddressesOptions
  /**
   * Tells others where the member listens now.
   *
   * @returns a function that withdraws these addresses.
   */
  readonly announce: (addresses: () => readonly string[]) => () => void
}

export interface DiscoveryOptions {
  /** The public key of this member. */
  readonly key: string
  /** Only the cluster's members know this ID. */
  readonly clusterId: string
  readonly storage: Storage
  /** Lets members of one local network find each other. Null if `cluster.mdns` is off. */
  readonly lan: Lan | null
  /** @defaultValue the user's own */
  readonly folder?: Rendezvous
}

/** `io/network/mdns.ts` */
export interface Lan {
  readonly ask: (names: readonly string[], forMs: number) => Promise<readonly Uint8Array[]>
  readonly answer: (textFor: (name: string) => Uint8Array | null) => MdnsResponder
}

const BLOB = "whereabouts"
const DAY_MS = 86_400_000
const ANSWER_MS = 500
/**
 * After this many failed attempts, a member stops asking the network for a missing one. The missing
 * member asks for the other members itself when it comes back.
 */
const QUESTIONS = 6

/** How members of one cluster find each other in the local network and on one machine. */
export interface LocalDiscovery {
  /** Asks the local network where the member listens. */
  readonly ask: (member: string) => Promise<readonly string[]>
  /** Responds to members that ask for this member. */
  readonly answer: (member: string, addresses: () => readonly string[]) => MdnsResponder | undefined
  /** Returns the addresses that were left on this machine for a member. */
  readonly find: (member: string) => readonly string[]
  /**
   * Saves a member's addresses on this machine. Other members of the cluster on this machine try
   * them when they can't reach that member.
   */
  readonly keep: (member: string, addresses: readonly string[]) => void
  readonly remove: (member: string) => void
}

export function localDiscovery({
  clusterId,
  lan,
  folder = rendezvous(),
}: Pick<DiscoveryOptions, "clusterId" | "folder" | "lan">): LocalDiscovery {
  const digest = (text: string): Buffer => createHmac("sha256", clusterId).update(text).digest()
  const nameOf = (text: string): string => digest(text).toString("hex").slice(0, 32)
  const today = (member: string, days = 0): string =>
    nameOf(`${Math.floor(Date.now() / DAY_MS) + days} ${member}`)
  const sealed = atRest(new Uint8Array(digest("whereabouts")))
  return {
    async ask(member) {
      const name = today(member)
      const texts = (await lan?.ask([name], ANSWER_MS)) ?? []
      const read = (text: Uint8Array): string =>
        Buffer.from(sealed.open(text, name)).toString("utf8")
      return texts.flatMap((text) => nonEmptyLines(tryOrNull(() => read(text)) ?? ""))
    },
    answer: (member, addresses) =>
      lan?.answer((name) => {
        // The asking member's clock may be a day ahead or behind.
        if (![-1, 0, 1].some((days) => today(member, days) === name)) return null
        const text = addresses().filter((one) => !isLoopbackAddress(one))
        return sealed.seal(Buffer.from(text.join("\n"), "utf8"), name)
      }),
    find: (member) => nonEmptyLines(folder.read(nameOf(member)) ?? ""),
    keep: (member, addresses) => void folder.write(nameOf(member), addresses.join("\n")),
    remove: (member) => folder.remove(nameOf(member)),
  }
}

export function discovery(options: DiscoveryOptions): Discovery {
  const { key, storage } = options
  const near = localDiscovery(options)
  let answering: MdnsResponder | undefined
  return {
    whereabouts: {
      knownAddresses: JSON.parse(blobText(storage, BLOB) ?? "{}"),
      moved: (reported) => saveAddresses(storage, reported),
      async seek(member, failures) {
        // This member may have moved to another network itself, so it starts to respond there too.
        answering?.listen()
        const here = near.find(member)
        return failures < QUESTIONS ? [...here, ...(await near.ask(member))] : here
      },
    },
    announce(addresses) {
      near.keep(key, addresses())
      answering = near.answer(key, addresses)
      return () => {
        near.remove(key)
        answering?.end()
      }
    },
  }
}

/**
 * Returns the addresses of the device that made the ticket. The ticket has the device's current IP
 * addresses or names, but its ports are open only for the ticket. The device keeps its own port
 * when it moves, so the ports come from what this member knows.
 */
export function inviterAddresses(
  { addresses, inviter }: Ticket,
  known: string | null,
): readonly string[] {
  const reported: ReportedAddresses = JSON.parse(known ?? "{}")
  const ports = new Set((reported[inviter] ?? []).map((address) => address.split("/").at(-1)))
  const hosts = addresses.filter((address) => !isLoopbackAddress(address))
  return hosts.flatMap((address) => [...ports].map((port) => address.replace(/\d+$/, port ?? "")))
}

const nonEmptyLines = (text: string): readonly string[] =>
  text.split("\n").filter((line) => line !== "")

/**
 * Ignores errors. A store that has failed stops the member at its next write, not in the middle of
 * a greeting.
 */
function saveAddresses(storage: Storage, reported: ReportedAddresses): void {
  try {
    storage.writeBlob(BLOB, Buffer.from(JSON.stringify(reported), "utf8"))
  } catch {
    // The next greeting sends the addresses again.
  }
}
