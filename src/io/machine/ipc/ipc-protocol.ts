/**
 * The frames between the primary process of a profile and its IPC clients, and the checks of
 * everything that arrives. The checks are written by hand, so that an IPC client doesn't have to
 * load zod. `primary-socket.ts` and `client-socket.ts` send the frames.
 *
 * Programs of different releases use one profile. So frames only grow: an older program ignores
 * fields and frames that it doesn't know, but ends the connection if a known field has an unknown
 * value (test/released/README.md).
 */

import {
  type ErrorCode,
  errorCodeOrNull,
  type ErrorKind,
  isQuorateError,
  QuorateError,
} from "../../../core/base/errors.ts"
import type { TokenTarget } from "../../../core/oauth/targets.ts"
import type { ProviderSettings } from "../../../core/oauth/types.ts"
import type { TakeOverPreview } from "../../../core/status/takeover-risk.ts"
import type {
  CommandReturnValue,
  CommandArgument,
  CommandName,
  ExportTarget,
  RecoverPreview,
} from "../../../core/ports/commands.ts"
import type {
  ClusterStatus,
  CoordinatorEvent,
  CurrentToken,
} from "../../../core/ports/coordinator.ts"
import type { BucketKeys } from "../../../core/ports/witness-storage.ts"
import { NETWORK_VARIABLES, type NetworkSettings } from "../caller-settings.ts"
import { FrameError } from "../../wire/errors.ts"
import {
  bytes,
  type Check,
  checkFromPredicate,
  count,
  checkIsObject,
  finite,
  flag,
  longText,
  maybe,
  oneOf,
  orNull,
  shape,
  shortText,
  text,
} from "../../wire/shape.ts"
import { status, INITIAL_CLUSTER_STATUS } from "../../wire/status-fields.ts"
import { packageVersion } from "../../package/version.ts"
import {
  attemptEventCheck,
  deletedLogin,
  knownProvider,
  loginTokens,
  memberEvent,
  newcomer,
  providerSettingsCheck,
  recoverPreview,
  takeOverPreview,
  tokenTargetCheck,
  token,
} from "./fields.ts"

/**
 * The number of the protocol. It must never change again, because programs of 0.1.0 reject every
 * other number.
 */
export const PROTOCOL = 5

/**
 * What this program can do beyond 0.1.0. The number grows with every new call.
 *
 * 1. Ignores frames of an unknown type.
 * 2. A login may have refresh parameters.
 * 3. The command `harden`.
 * 4. A login may have several targets.
 * 5. A login may name the earlier login that it must follow.
 * 6. A logout may name a successor (`heir`).
 * 7. A logout may be limited to a login that the server has rejected.
 * 8. A revocation may include a standby login.
 * 9. The command `witness-storage`.
 * 10. The calls `catch-up` and `confirm`.
 * 11. The command `witness-storage` may ask for a vote. The command `introduce`. Refresh parameters
 *     may name a client and a request format.
 * 12. An imported login may be repeated.
 */
export const LEVEL = 12
/**
 * The longest frame that an IPC client may send, in bytes. A login with its tokens is many times
 * shorter.
 */
export const CLIENT_FRAME_BYTES_MAX = 131_072

/** The length of an IPC client's challenge, and of the primary process's response to it. */
export const PROOF_BYTES = 32

const MESSAGE_MAX = 1_024

/** What an IPC client knows about the member. This doesn't include the refresh token. */
export interface PrimaryView {
  readonly token: CurrentToken | null
  readonly status: ClusterStatus
  readonly provider: ProviderSettings | null
}

/** A command together with the fields of its argument. */
type CommandCall<C extends CommandName> = C extends CommandName
  ? { readonly type: C } & CommandArgument<C>
  : never

/**
 * The calls that are not commands of the cluster, each with the {@link LEVEL} in which it was
 * added. `look` only asks for a response, which brings the newest view.
 */
const PLAIN_CALLS = { look: 0, suspend: 0, "catch-up": 10, confirm: 10 } as const

type PlainCall = keyof typeof PLAIN_CALLS

export type IpcCall = { readonly type: PlainCall } | CommandCall<CommandName>

/** The result of a call. Each call has its own field, and the other fields are null. */
export interface CallResult {
  readonly token: CurrentToken | null
  readonly cost: TakeOverPreview | null
  readonly admission: Uint8Array | null
  readonly ticket: string | null
  readonly recovery: RecoverPreview | null
  readonly revoked: boolean | null
}

export interface Greeting {
  readonly protocol: number
  /** The version of the package. Only used in messages. */
  readonly version: string
  /** The sender's {@link LEVEL}. 0.1.0 sends none, which counts as 0. */
  readonly level: number
}

export type IpcNotice =
  | {
      readonly type: "demand"
      readonly epoch: number
      readonly generation: number
      readonly force: boolean
      readonly keepsToken?: boolean | undefined
      /** Only sent if the primary process's view names this target. */
      readonly target?: TokenTarget | undefined
    }
  | { readonly type: "used"; readonly target?: TokenTarget | undefined }
  | { readonly type: "resume" }
  /**
   * The IPC client's proxy and CA settings. Not sent to 0.1.0, which would close the connection.
   */
  | { readonly type: "settings"; readonly settings: NetworkSettings }
  /**
   * This IPC client runs longer than one command, so it could host the profile next. The primary
   * process answers with `heir`.
   */
  | { readonly type: "stays" }

/** An IPC client's greeting. */
export interface Hello extends Greeting {
  /**
   * Random bytes, with which the primary process must compute a proof. They are sent where a socket
   * doesn't show who made it (`pipe.ts`). 0.1.0 doesn't send them.
   */
  readonly challenge?: Uint8Array | undefined
}

export type IpcClientFrame =
  | IpcNotice
  | ({ readonly type: "hello" } & Hello)
  | { readonly type: "request"; readonly id: number; readonly call: IpcCall }

export interface WireFailure {
  readonly code: ErrorCode
  readonly kind: ErrorKind
  readonly message: string
  readonly hint: string | null
  /** Absent if the error has none, or the primary process is of 0.7.0 or older. */
  readonly statusCause?: string | undefined
  /** Absent if the error has none, or the primary process is of 0.8.0 or older. */
  readonly problem?: string | undefined
}

/**
 * The events that are passed on to an IPC client. All other changes reach an IPC client as a new
 * view.
 */
export type PassedEvent = Extract<CoordinatorEvent, { type: "member" | "attempt" }>

interface WithProof {
  /** The primary process's response to the IPC client's challenge. */
  readonly proof?: Uint8Array | undefined
}

export type PrimaryFrame =
  | ({ readonly type: "welcome"; readonly view: PrimaryView } & Greeting & WithProof)
  | ({ readonly type: "refused"; readonly failure: WireFailure } & WithProof)
  | { readonly type: "view"; readonly view: PrimaryView }
  | PassedEvent
  /** Tells an IPC client whether it should host the profile next. */
  | { readonly type: "heir"; readonly isHeir: boolean }
  | ({ readonly type: "answer"; readonly id: number; readonly view: PrimaryView } & CallResult)
  | { readonly type: "failed"; readonly id: number; readonly failure: WireFailure }

/**
 * An error as it crosses the socket. A bug is reported without its text, which could contain
 * anything.
 */
export function failureToSend(error: unknown): WireFailure {
  if (!isQuorateError(error)) {
    // The message could quote a secret.
    const what = errorCodeOrNull(error) ?? (error instanceof Error ? error.name : "unknown")
    const message = `the primary process failed (${what})`.slice(0, MESSAGE_MAX)
    return { code: "INTERNAL", kind: "internal", message, hint: null }
  }
  const { code, kind, message, hint, problem, statusCause } = error
  const cause = statusCause === undefined ? {} : { statusCause: statusCause.slice(0, MESSAGE_MAX) }
  const known = { ...cause, ...(problem !== undefined && { problem }) }
  return { code, kind, message: message.slice(0, MESSAGE_MAX), hint: hint ?? null, ...known }
}

export function errorFromPrimary({
  code,
  hint,
  kind,
  message,
  problem,
  statusCause,
}: WireFailure): QuorateError {
  return new QuorateError(code, kind, message, { hint: hint ?? undefined, problem, statusCause })
}

/** Says which program must be updated, or returns null if both use the same protocol. */
export function versionProblem(primary: Greeting, ipcClient: Greeting): QuorateError | null {
  if (primary.protocol === ipcClient.protocol) return null
  const primaryIsOlder = primary.protocol < ipcClient.protocol
  const message =
    `the profile's primary process runs quorate ${primary.version} (protocol ` +
    `${primary.protocol}), but this process runs ${ipcClient.version} (protocol ` +
    `${ipcClient.protocol})`
  return new QuorateError("HOST_BUSY", "retryable", message, {
    hint: primaryIsOlder
      ? "Update the program that runs the primary process, or stop it."
      : "Update this program.",
    statusCause: "host_version",
  })
}

/**
 * Says why the primary process can't do what the IPC client asks for, or returns null if it can.
 */
export function callProblem(call: IpcCall, primary: Greeting): QuorateError | null {
  if (primary.level >= levelNeeded(call)) return null
  const message =
    "the profile's primary process runs quorate " +
    `${primary.version}, which does not support this operation`
  return new QuorateError("HOST_BUSY", "retryable", message, {
    hint: "Update the program that runs the primary process, or stop it.",
    statusCause: "host_version",
  })
}

/** Returns the {@link LEVEL} of the oldest host that can do all that the call asks for. */
function levelNeeded(call: IpcCall): number {
  if (isNoCommand(call.type)) return PLAIN_CALLS[call.type]
  if (call.type === "logout") {
    // An older primary process would log out even if the server has not rejected the login.
    if (call.refused === true) return 7
    // An older primary process would ignore the successor, which would then lose the login too.
    if (call.heir !== undefined) return 6
  }
  // An older primary process takes any tokens with `after` for new ones. But an application may
  // import the same file at each start, long after its refresh token was used.
  if (call.type === "login" && call.login.isRepeated === true && call.login.isOwn !== true)
    return 12
  // An older primary process would drop these, and send the token to the server in its log.
  const given =
    call.type === "login" ? call.login : call.type === "revoke" ? call.standby : undefined
  if ((given?.terms?.client ?? given?.terms?.format) !== undefined) return 11
  // An older primary process would report success without revoking it.
  if (call.type === "revoke" && call.standby !== undefined) return 8
  // An older primary process would save the URL, and never ask for the vote.
  if (call.type === "witness-storage" && call.vote === true) return 11
  if (call.type === "login") {
    const { after, targets, terms: refreshParameters } = call.login
    // An older primary process would accept a login that is tried again, although its refresh token
    // was already used by then.
    if (after !== undefined) return 5
    if (targets !== undefined) return 4
    // An older primary process would keep the login without its refresh parameters, and the server
    // would reject each refresh.
    if (refreshParameters !== undefined) return 2
  }
  // 0.1.0 would require the secret again if only the other settings change.
  const keepsSecret =
    call.type === "configure" &&
    call.clientSecret === null &&
    call.settings.clientAuthentication !== "none"
  return keepsSecret ? 2 : COMMANDS[call.type].level
}

/** What this program says about itself. */
export function ownGreeting(): Greeting {
  return { protocol: PROTOCOL, version: packageVersion(), level: LEVEL }
}

const GREETING = {
  protocol: count,
  version: shortText,
  level: (value: unknown = 0, where: string): number => count(value, where),
}

const proofBytes = maybe(
  checkFromPredicate<Uint8Array>(
    (value) => value instanceof Uint8Array && value.length === PROOF_BYTES,
  ),
)

export function isNoCommand(type: IpcCall["type"]): type is PlainCall {
  return Object.hasOwn(PLAIN_CALLS, type)
}

function call(value: unknown, where: string): IpcCall {
  const from = checkIsObject(value, where)
  const type = oneOf(...CALLS)(from["type"], "call.type")
  if (isNoCommand(type)) return { type }
  return { type, ...COMMANDS[type].argument(from, type) } as IpcCall
}

/** The field of a response that contains a command's result, or null if the command has none. */
type AnswerField<C extends CommandName> =
  CommandReturnValue<C> extends void
    ? null
    : {
        [F in keyof CallResult]: CommandReturnValue<C> extends CallResult[F] ? F : never
      }[keyof CallResult]

/** How a command crosses the socket. */
interface CommandFormat<C extends CommandName> {
  /**
   * The {@link LEVEL} in which the command was added. A primary process of a lower level ends the
   * connection of an IPC client that sends it.
   */
  readonly level: number
  readonly argument: Check<CommandArgument<C>>
  readonly answer: AnswerField<C>
}

const nothing = shape<object>({})
const bucketKeys = shape<BucketKeys>({
  accessKeyId: text,
  secretAccessKey: text,
  sessionToken: maybe(longText),
})
const preview = shape<{ readonly preview: boolean }>({ preview: flag })

const COMMANDS: { readonly [C in CommandName]: CommandFormat<C> } = {
  configure: {
    level: 0,
    argument: shape({
      settings: providerSettingsCheck,
      clientSecret: orNull(longText),
      isOffer: maybe(flag),
      namesPolicy: maybe(flag),
    }),
    answer: null,
  },
  introduce: {
    level: 11,
    argument: shape({ provider: knownProvider, isChosen: maybe(flag) }),
    answer: null,
  },
  login: { level: 0, argument: shape({ login: loginTokens }), answer: "token" },
  logout: {
    level: 0,
    argument: shape({
      heir: maybe(
        shape<ExportTarget>({ file: longText, at: text, standIn: text, sealed: maybe(flag) }),
      ),
      refused: maybe(flag),
    }),
    answer: null,
  },
  "take-over": { level: 0, argument: preview, answer: "cost" },
  recover: {
    level: 0,
    argument: shape({ preview: flag, newLogin: maybe(flag) }),
    answer: "recovery",
  },
  admit: { level: 0, argument: shape({ newcomer }), answer: "admission" },
  "leave-ticket": { level: 0, argument: shape({ lifetimeMs: finite }), answer: "ticket" },
  harden: { level: 3, argument: preview, answer: null },
  "witness-storage": {
    level: 9,
    argument: shape({ url: longText, keys: maybe(bucketKeys), vote: maybe(flag) }),
    answer: null,
  },
  renounce: { level: 0, argument: nothing, answer: null },
  leave: { level: 0, argument: nothing, answer: null },
  remove: { level: 0, argument: shape({ member: text, holderIsGone: flag }), answer: "revoked" },
  revoke: { level: 0, argument: shape({ standby: maybe(deletedLogin) }), answer: "revoked" },
}
const CALLS = Object.keys({ ...PLAIN_CALLS, ...COMMANDS }) as IpcCall["type"][]

export const EMPTY_CALL_RESULT: CallResult = {
  token: null,
  cost: null,
  admission: null,
  ticket: null,
  recovery: null,
  revoked: null,
}

/** An IPC client's call for a command. */
export function commandToIpcCall<C extends CommandName>(
  command: C,
  argument: CommandArgument<C>,
): IpcCall {
  return { type: command, ...argument } as IpcCall
}

/** The primary process's response to a command. */
export function toCallResult<C extends CommandName>(
  command: C,
  answer: CommandReturnValue<C>,
): CallResult {
  const field = COMMANDS[command].answer
  return field === null ? EMPTY_CALL_RESULT : { ...EMPTY_CALL_RESULT, [field]: answer }
}

/**
 * Reads a command's result from the primary process's response.
 *
 * @throws QuorateError `INTERNAL` if it is missing.
 */
export function fromCallResult<C extends CommandName>(
  command: C,
  result: CallResult,
): CommandReturnValue<C> {
  const field = COMMANDS[command].answer
  const answer = field === null ? undefined : result[field]
  // For a ticket, null is a valid answer: the IPC client must serve the ticket itself. Up to
  // 0.10.0, a removal has no result.
  if (answer !== null || field === "ticket" || command === "remove")
    return answer as CommandReturnValue<C>
  throw new QuorateError(
    "INTERNAL",
    "internal",
    `the primary process's response to "${command}" has no result`,
  )
}

export const NO_VIEW: PrimaryView = { token: null, status: INITIAL_CLUSTER_STATUS, provider: null }

const view = shape<PrimaryView>({
  token: orNull(token),
  status,
  provider: orNull(providerSettingsCheck),
})

const CALL_RESULT = {
  token: orNull(token),
  cost: orNull(takeOverPreview),
  admission: orNull(bytes),
  ticket: orNull(longText),
  recovery: orNull(recoverPreview),
  revoked: orNull(flag),
}

const failure = shape<WireFailure>({
  // A newer primary process may know codes that this release doesn't. Callers only compare codes
  // that they know.
  code: (value, where) => {
    if (/^[A-Z_]+$/.test(shortText(value, where))) return value as ErrorCode
    throw new FrameError("invalid", where)
  },
  kind: oneOf("usage", "login", "retryable", "store", "refused", "internal"),
  statusCause: maybe(text),
  problem: maybe(text),
  message: text,
  hint: orNull(text),
})

/** Checks all fields of each type of frame. */
type FrameChecks<F extends { readonly type: string }> = {
  readonly [T in F["type"]]: Check<Omit<Extract<F, { readonly type: T }>, "type">>
}

/** Drops all other variables. */
const networkSettings = shape<Partial<NetworkSettings>>(
  Object.fromEntries(NETWORK_VARIABLES.map((name) => [name, maybe(longText)])),
) as Check<NetworkSettings>

const CLIENT_FRAMES: FrameChecks<IpcClientFrame> = {
  hello: shape({ ...GREETING, challenge: proofBytes }),
  demand: shape({
    epoch: count,
    generation: count,
    force: flag,
    keepsToken: maybe(flag),
    target: maybe(tokenTargetCheck),
  }),
  used: shape({ target: maybe(tokenTargetCheck) }),
  resume: nothing,
  settings: shape({ settings: networkSettings }),
  stays: nothing,
  request: shape({ id: count, call }),
}

const welcome = shape<Greeting & WithProof>({ ...GREETING, proof: proofBytes })

const PRIMARY_FRAMES: FrameChecks<PrimaryFrame> = {
  welcome(frame, where) {
    const sender = welcome(frame, where)
    // A primary process with another protocol may send a view of any shape, so only its greeting is
    // read.
    const isKnown = sender.protocol === PROTOCOL
    return {
      ...sender,
      view: isKnown ? view(checkIsObject(frame, where)["view"], "view") : NO_VIEW,
    }
  },
  refused: shape({ failure, proof: proofBytes }),
  view: shape({ view }),
  member: memberEvent,
  attempt: attemptEventCheck,
  heir: shape({ isHeir: flag }),
  answer: shape({ id: count, view, ...CALL_RESULT }),
  failed: shape({ id: count, failure }),
}

/**
 * Returns null for a frame of a later release, which is ignored.
 *
 * @throws FrameError `invalid` for anything that can't be an IPC client's frame. The error names
 *   the field.
 */
export function parseIpcClientFrame(value: unknown): IpcClientFrame | null {
  return parseFrame(CLIENT_FRAMES, value)
}

/** Does the same as {@link parseIpcClientFrame} for a primary process's frames. */
export function parsePrimaryFrame(value: unknown): PrimaryFrame | null {
  return parseFrame(PRIMARY_FRAMES, value)
}

function parseFrame<F extends { readonly type: string }>(
  checks: FrameChecks<F>,
  value: unknown,
): F | null {
  const frame = checkIsObject(value, "frame")
  const type = shortText(frame["type"], "type")
  if (!Object.hasOwn(checks, type)) return null
  const checkFields: Check<object> = checks[type as F["type"]]
  return { type, ...checkFields(frame, type) } as unknown as F
}
