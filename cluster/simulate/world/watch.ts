/** The events of a simulated world, for code that checks it. */

import type { ProviderSettings } from "../../../src/core/oauth/types.ts"
import type { Write } from "../../../src/core/raft/types.ts"
import type { AttemptKey, MemberId } from "../../../src/core/refresh/types.ts"
import type { Newcomer } from "../../../src/core/ports/commands.ts"
import type { WireMessage } from "../../../src/core/ports/transport.ts"
import type { SavedLogin } from "../../../src/session/standby/types.ts"
import type { DiskImage } from "./disk.ts"
import type { MemberProgram } from "./member-program.ts"
import type { SimulatedCoordinator } from "./coordinator.ts"
import type { MemoryDisk } from "./storage.ts"

/** One profile. Its disk and keys outlive every process. */
export interface SimulatedMember {
  readonly id: MemberId
  /** Its place in {@link World.members}. */
  readonly at: number
  readonly disk: MemoryDisk
  /** Null while no process runs or the machine sleeps. */
  readonly coordinator: SimulatedCoordinator | null
  readonly running: boolean
  /** The program that it runs or ran last. Null if it never ran. */
  readonly program: MemberProgram | null
  /** True if it was let into the cluster or founded it. Before that there is nothing to start. */
  readonly enrolled: boolean
  readonly asleep: boolean
  /** Where it would send a refresh token, by what it was told last. */
  readonly provider: ProviderSettings | null
  /** True if its disk failed in this run. It does nothing more until it is started again. */
  readonly broken: boolean
  /** True while a courier of this profile sends a request or waits for its answer. */
  readonly carrying: boolean
  /** How far its wall clock is ahead of the world's time. */
  readonly clockErrorMs: number
  /** What another member must know to admit this one. */
  readonly newcomer: Newcomer
  /** The further key that a hardened cluster needs. */
  hybridKey(): Promise<Uint8Array>
  /**
   * Called after another member has admitted this one. It takes part from its next start on. Its
   * disk must be empty.
   */
  enter(admission: Uint8Array): void
  wallMs(): number
  /** The login on its disk. Null if it holds none. */
  savedLogin(): Promise<SavedLogin | null>
  /** With `isShortLived`, the process ends after it has answered a command. */
  start(isShortLived?: boolean): void
  /** The application dies at once. */
  crash(): void
  /**
   * The courier dies during a request. If it isn't a process of its own, the application dies too.
   */
  crashCourier(): void
  /** The machine dies, with everything that runs on it. */
  crashMachine(): void
  /**
   * The machine dies, and an older image of its disk is restored. With `isNoticed`, its next
   * programs know that the disk was restored, from what the machine notes outside of the profile.
   * With `isMoved`, they know that its files lie in another place than before.
   */
  restore(image: DiskImage, isNoticed?: boolean, isMoved?: boolean): void
  /** The machine sleeps and wakes. */
  sleep(): void
  wake(): void
  /**
   * Moves the wall clock by this time. `rightClock` undoes that, and so does a restart of the
   * machine.
   */
  jumpClock(ms: number): void
  rightClock(): void
  /** The network that its machine is in, as five letters or digits. It may change at any time. */
  place: string
  /** Calls `die` this long after the next request begins, unless the request has ended by then. */
  dieInNextPost(die: () => void, afterMs: number): void
  /** The application dies directly after its `nth` message from now. */
  dieAtSend(nth: number): void
}

/** One refresh request of a member, or of anything else that sends in a simulated world. */
export interface Sending<M = SimulatedMember> {
  readonly member: M
  readonly key: AttemptKey
  readonly refreshToken: string
  /** The API that the request asks for. Null or absent if it names none. */
  readonly api?: string | null
  /** The network from which it is sent. */
  readonly place?: string
}

/** How a request ended for its sender. */
export type SendingEnd =
  /** The claim or the connection failed, so no byte was sent. */
  | { readonly type: "unsent" }
  | {
      readonly type: "answered"
      readonly status: number
      readonly refreshToken: string | null
      readonly retryAfterSeconds: number | null
      /** The server refused, and the refresh token is as good as before. */
      readonly isKept?: boolean
    }
  | { readonly type: "no-answer" }

/** Called with what happens to each request. */
export interface SendingWatch<M = SimulatedMember> {
  /** A courier was told to send a request. */
  carries(sending: Sending<M>): void
  /** The request was claimed, and its first byte is sent now. */
  leaves(sending: Sending<M>): void
  /** The server handled the request, even if no process waits for the answer. */
  judged(sending: Sending<M>, status: number, isKept: boolean): void
  ends(sending: Sending<M>, end: SendingEnd): void
  /** The answer to the request is on the member's disk. */
  recorded(sending: Sending<M>, end: SendingEnd): void
}

export interface WorldWatch extends SendingWatch {
  /** A member has the server revoke the token and its family. */
  revokes(member: SimulatedMember, refreshToken: string): void
  /** A second use revoked a family. */
  revoked(family: number, current: string): void
  /** A member sends a message. */
  message(from: SimulatedMember, to: SimulatedMember, message: WireMessage): void
  /** The bytes of a message that was encoded. */
  bytes(bytes: Uint8Array): void
  /** A write is durable on the member's disk. */
  wrote(member: SimulatedMember, write: Write): void
  /** A process of the member was started, or died. */
  started(member: SimulatedMember): void
  died(member: SimulatedMember): void
}

/** Ignores all events. */
export const IGNORE_ALL: WorldWatch = {
  carries: () => {},
  leaves: () => {},
  judged: () => {},
  ends: () => {},
  recorded: () => {},
  revokes: () => {},
  revoked: () => {},
  message: () => {},
  bytes: () => {},
  wrote: () => {},
  started: () => {},
  died: () => {},
}

/** Passes each event to both. */
export function watchWithBoth(a: WorldWatch, b: WorldWatch): WorldWatch {
  return {
    carries: (sending) => (a.carries(sending), b.carries(sending)),
    leaves: (sending) => (a.leaves(sending), b.leaves(sending)),
    judged: (...about) => (a.judged(...about), b.judged(...about)),
    ends: (sending, end) => (a.ends(sending, end), b.ends(sending, end)),
    recorded: (sending, end) => (a.recorded(sending, end), b.recorded(sending, end)),
    revoked: (family, current) => (a.revoked(family, current), b.revoked(family, current)),
    revokes: (member, token) => (a.revokes(member, token), b.revokes(member, token)),
    message: (from, to, message) => (a.message(from, to, message), b.message(from, to, message)),
    bytes: (bytes) => (a.bytes(bytes), b.bytes(bytes)),
    wrote: (member, write) => (a.wrote(member, write), b.wrote(member, write)),
    started: (member) => (a.started(member), b.started(member)),
    died: (member) => (a.died(member), b.died(member)),
  }
}
