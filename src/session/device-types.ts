/** The types for adding and removing devices: invitations, joining, removal and recovery. */

import type { Capability } from "../core/refresh/types.ts"
import type { SessionOptions } from "../io/wire/options/session.ts"
import type { JoinRefusal } from "../io/wire/pairing.ts"

/**
 * The device that asks to join. It proves the key behind `did` and `fingerprint`, but can choose
 * its name and platform freely.
 */
export interface Joiner {
  readonly name: string
  /** For example `darwin`. */
  readonly platform: string
  /** `did:key:z6Mk...` */
  readonly did: string
  /** The joining device shows the same fingerprint: twenty hexadecimal digits in groups of four. */
  readonly fingerprint: string
}

/** What happens to an invitation, for applications that show it. */
export type PairingAttempt =
  | { readonly type: "asked"; readonly joiner: Joiner }
  | { readonly type: "joined"; readonly joiner: Joiner }
  | { readonly type: "refused"; readonly joiner: Joiner; readonly reason: JoinRefusal }
  /** A device without the ticket tried to join. */
  | { readonly type: "stranger" }
  /** A device tried a wrong code. The code no longer works, but the ticket does. */
  | { readonly type: "wrong-code" }

export type InvitationEnd =
  | { readonly type: "joined"; readonly joiner: Joiner }
  | { readonly type: "declined"; readonly joiner: Joiner }
  | { readonly type: "expired" }
  | { readonly type: "withdrawn" }

/**
 * The device that invited this one. Its key is proven by the ticket, but it can choose its name
 * freely.
 */
export interface Inviter {
  readonly name: string
  readonly did: string
  readonly fingerprint: string
}

export interface InviteOptions {
  /** How long the ticket is valid: a second to a day. @defaultValue 600_000 */
  readonly expiresInMs?: number | undefined
  /**
   * Also makes a short code, which one user can read out to another. It stops working after one
   * wrong guess.
   *
   * @defaultValue false
   */
  readonly code?: boolean | undefined
  /**
   * The new device's address, as `HOST:PORT`, for an inviter that the new device can't reach, such
   * as a laptop behind NAT. The inviter dials it until the invitation ends. The ticket tells the new
   * device to listen on that port, which it keeps, and all members learn the address. The new
   * device needs 0.6.0 or later. Can't be combined with `code`.
   *
   * @defaultValue only the new device dials
   */
  readonly dial?: string | undefined
  /**
   * What the new device may use. `full`: the whole login, so it can refresh. `owner-only`: access
   * tokens only. `witness`: nothing. It votes and passes on encrypted tokens.
   *
   * @defaultValue "full"
   */
  readonly capability?: Capability | undefined
  /**
   * Asks the user, who compares the fingerprint with the one on the joining device's screen.
   * @defaultValue any device that has the ticket may join
   */
  readonly confirm?: ((joiner: Joiner) => boolean | Promise<boolean>) | undefined
  /** Called for each device that tries to join. */
  readonly attempted?: ((attempt: PairingAttempt) => void) | undefined
}

export interface JoinClusterOptions {
  /** The directory of a profile that has no cluster yet. */
  readonly profile: string
  /** The ticket or code that `invite` returned on the other device. */
  readonly ticket: string
  /**
   * Where to listen: a port (on all addresses), `HOST:PORT`, or a multiaddr.
   *
   * @defaultValue the port that the inviter dials, or else a free one, on all addresses
   */
  readonly listen?: readonly string[] | undefined
  /** The name that users of the other devices see. @defaultValue the host name */
  readonly name?: string | undefined
  /** See {@link SessionOptions.key}. */
  readonly key?: SessionOptions["key"]
  /** See {@link SessionOptions.asking}. */
  readonly asking?: SessionOptions["asking"]
  /**
   * Called while a user on the inviting device is asked. That user sees `fingerprint`, which
   * belongs to this device.
   */
  readonly waiting?: ((inviter: Inviter, fingerprint: string) => void) | undefined
  readonly signal?: AbortSignal | undefined
}

export interface Joined {
  /** The ID of this profile's member. */
  readonly id: string
  readonly fingerprint: string
  readonly inviter: Inviter
}

/** An open invitation for one device. It ends when this session closes. */
export interface OpenInvitation {
  /** One word of capital letters and digits. Any device that has it may join. */
  readonly ticket: string
  /** `XXXX-XXXX-XXXX-XXXX`. Null if no code was asked for. */
  readonly code: string | null
  /** Milliseconds since 1970. */
  readonly expiresAt: number
  /** This member's fingerprint, which the joining device shows. */
  readonly fingerprint: string
  /**
   * `machine` means that this member only listens on the loopback address, so only another profile
   * on the same machine can join.
   */
  readonly reach: "machine" | "network"
  readonly ended: Promise<InvitationEnd>
  /** Ends the invitation. No device can join with it any more. */
  withdraw(): Promise<void>
}

export interface RemovalOptions {
  /**
   * The user confirms that the device won't come back. Required if it may be using the refresh
   * token right now.
   */
  readonly holderIsGone?: boolean | undefined
  /**
   * Someone else may have copied what is on the device. The login is ended everywhere, here and at
   * the server, and the user has to log in again.
   *
   * @defaultValue false
   */
  readonly compromised?: boolean | undefined
  /**
   * Also removes the devices that the removed device had invited, directly or through others, but
   * never this device. After a theft the thief's own device may be among them.
   *
   * @defaultValue the same as `compromised`
   */
  readonly withInvited?: boolean | undefined
  /**
   * The IDs of invited members that stay, together with the members that they invited.
   * @defaultValue none
   */
  readonly keep?: readonly string[] | undefined
}

/** A member that the removed device had invited, directly or through others. */
export interface InvitedMember {
  readonly id: string
  readonly name: string
  /** False if it is still in the cluster. */
  readonly removed: boolean
}

export interface Removal {
  /**
   * True if the server confirmed that the login has ended. If false, the user has to end it at the
   * provider. Null if the server wasn't asked.
   */
  readonly revoked: boolean | null
  /**
   * True if the removed device knows the client's secret. Change the secret at the provider, then
   * give the new one to the cluster with `setProvider`.
   */
  readonly knowsClientSecret?: boolean | undefined
  /**
   * The members that the removed device had invited, as far as the log remembers. Absent if there
   * are none, or if an older program hosts this member.
   */
  readonly invited?: readonly InvitedMember[] | undefined
  /**
   * Only after a theft: members that are still there, although the log doesn't say who invited
   * them. They founded the cluster, or joined long ago. Ask the user to recognise each of them
   * before the next login, because a thief's device would get that login too. Absent if there are
   * none.
   */
  readonly unclear?: readonly Pick<InvitedMember, "id" | "name">[] | undefined
}

export interface RecoverOptions {
  /** Only reports what a recovery would mean. @defaultValue false */
  readonly preview?: boolean | undefined
  /**
   * The user will log in again. Until then no device refreshes, and the current access token can be
   * used until it expires.
   *
   * @defaultValue false
   */
  readonly newLogin?: boolean | undefined
}
