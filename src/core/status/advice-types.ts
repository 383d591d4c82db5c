/** What `advise` reads and returns. */

import type { Capability, Epoch, MemberId } from "../refresh/types.ts"
import type { Stage } from "./stage.ts"
import type { Reason } from "./texts.ts"

/** The parts of a status that describe its stage. Any `ClusterStatus` fits. */
export interface StageStatus {
  /** Whether callers get tokens. `describeStage` turns it into a text for users. */
  readonly stage: Stage
  /** A code for what keeps the login from being refreshed. Null if nothing does. */
  readonly cause: string | null
  /** The IDs of the members that may have used the refresh token. */
  readonly suspects: readonly MemberId[]
  /** When the login entered this stage, in ms since 1970. @defaultValue unknown */
  readonly since?: number | undefined
  /** See `ClusterStatus`. */
  readonly stopsAt?: number | undefined
  /** See `ClusterStatus`. */
  readonly waitLength?: string | undefined
  /** See `ClusterStatus`. */
  readonly takeoverAdvised?: boolean | undefined
  /** See `ClusterStatus`. */
  readonly copied?: boolean | undefined
  /** See `ClusterStatus`. */
  readonly hasLeft?: boolean | undefined
  /** See `ClusterStatus`. */
  readonly standby?: string | undefined
  /** See `ClusterStatus`. */
  readonly standbyRisk?: string | undefined
  /** See `ClusterStatus`. */
  readonly fallbackAdvice?: string | undefined
  /** See `ClusterStatus`. */
  readonly storageWitness?: string | undefined
  /** See `ClusterStatus`. */
  readonly storageWitnessDetail?: string | undefined
  /** @defaultValue none */
  readonly outdated?: readonly MemberId[] | undefined
  /** All members of the cluster, including this one. */
  readonly members: readonly {
    readonly id: MemberId
    readonly name: string
    readonly connected: boolean
    readonly self: boolean
    /** @defaultValue "full" */
    readonly capability?: Capability | undefined
    /** @defaultValue "voter" */
    readonly role?: "voter" | "learner" | undefined
    /** @defaultValue 1 */
    readonly votes?: number | undefined
  }[]
}

type StageMember = StageStatus["members"][number]

export interface AdviceMember extends StageMember {
  readonly generation?: number | null | undefined
  readonly lastSeen?: number | null | undefined
  readonly neverMet?: boolean | undefined
  readonly invitedBy?: MemberId | undefined
  readonly turnedAway?: string | undefined
  readonly isRestored?: boolean | undefined
}

/** Any `ClusterStatus` fits, and documents these fields. A browser tab has only a `StageStatus`. */
export interface AdviceStatus extends StageStatus {
  readonly members: readonly AdviceMember[]
  readonly epoch?: Epoch | undefined
  readonly wasLinked?: boolean | undefined
  readonly storageWitnessEndorsed?: boolean | undefined
  readonly formerId?: MemberId | undefined
  readonly unendedSince?: number | undefined
  readonly quorum?: boolean | undefined
  readonly leader?: MemberId | null | undefined
  readonly holder?: MemberId | null | undefined
  readonly callers?: readonly MemberId[] | undefined
  readonly distrusted?: readonly MemberId[] | undefined
  readonly missingScope?: string | undefined
  readonly singleGrant?: boolean | undefined
  readonly restoredFrom?: number | undefined
  readonly ifClosed?: { readonly successors: readonly MemberId[] } | undefined
  readonly inDoubtSince?: number | null | undefined
  readonly nextAttemptAt?: number | null | undefined
}

/** What a status doesn't say. */
export interface Circumstances {
  /**
   * True if this device has a login, and nothing that would refresh it without the other devices.
   *
   * @defaultValue true if the status has `fallbackAdvice`
   */
  readonly lacksFallback?: boolean
  /** True if a device is about to join through this one. */
  readonly isInviting?: boolean
  /** True if this device refreshes the shared login even without a quorum. */
  readonly refreshesWithoutQuorum?: boolean
}

/** Something that the user can do now. `devices` are names, of which any one will do. */
export type Step =
  | {
      readonly type:
        | "open-holder" // it may have the only valid refresh token
        | "recover-lost" // only if `devices` are permanently lost
        | "recover-lost-with-storage" // only if the storage is lost, too
        | "recover-elsewhere" // on `devices`, if waiting doesn't help
        | "recover-for-restored" // `devices` were restored, and this one may continue
        | "recover-on-restored" // the same, but this one may not refresh
        | "remove-stolen"
      readonly devices: readonly string[]
    }
  /** That would restore the quorum, or bring a restored profile up to date. */
  | { readonly type: "open"; readonly devices: readonly string[]; readonly needsAll?: boolean }
  /** On one of `devices`, or here if there are none. It may need an earlier step first. */
  | { readonly type: "log-in"; readonly devices: readonly string[]; readonly needsQuorum: boolean }
  | { readonly type: "fix-storage"; readonly problem: string }
  /** Only if no device has used the login since. */
  | { readonly type: "take-over-unused"; readonly sinceMs: number }
  | {
      readonly type:
        | "usual-action" // the text that `actions` has for the reason
        | "standby-login"
        | "meet" // with any other device, even one that this device doesn't know
        | "get-vote" // beside the storage, once another device is on
        | "wait-for-caller"
        | "find-devices"
        | "join-network"
        | "retry"
        | "take-over"
        | "log-in-if-alone"
        | "recover-last-used" // every device was restored
        | "recover-without-peer" // no other device may refresh
        | "recover-lost-storage" // only if the storage is permanently lost. No other device is left
        | "join-again"
        | "invite-copy"
    }

/** Something to do while the login works, so that it also works when the devices are apart. */
export type Precaution =
  /** A witness, or else a standby login if `allowsStandby`. */
  | { readonly type: "add-fallback"; readonly allowsStandby: boolean }
  /** Only `devices` have a vote beside the storage. This one needs one too, or a standby login. */
  | {
      readonly type: "stay-near"
      readonly devices: readonly string[]
      readonly allowsStandby: boolean
    }
  /** A new login, because the application wants permissions that this one didn't request. */
  | { readonly type: "grant-scope"; readonly scope: string }
  /** Only if the user confirms that this device replaces `devices`, as after a reinstall. */
  | {
      readonly type: "remove-replaced"
      readonly devices: readonly string[]
      readonly ids: readonly MemberId[]
    }
  | { readonly type: "fix-storage"; readonly problem: string }
  /**
   * `devices` don't know the new device, and reject what it writes to the storage. If there are only
   * two, the other one can join again instead.
   */
  | { readonly type: "meet"; readonly devices: readonly string[]; readonly isPair?: boolean }
  | {
      readonly type:
        | "stay-on" // only this device may resend an in-doubt refresh
        | "invite" // the storage witness needs a second device
        | "finish-setup" // `devices` need the URL, and have to be on until the storage votes
        | "prepare-inviter" // this device will need a fallback
        | "prepare-newcomer" // the new device will need the URL
      readonly devices: readonly string[]
    }

export interface Advice {
  /** Which sentence explains the status. Null if there is nothing to explain. */
  readonly reason: Reason | null
  /** The problem of the storage witness, if that is what costs the quorum. */
  readonly storageProblem: string | null
  /** The safest first. Empty if all is well, or if quorate continues by itself. */
  readonly steps: readonly Step[]
  /** The most urgent first. */
  readonly precautions: readonly Precaution[]
}
