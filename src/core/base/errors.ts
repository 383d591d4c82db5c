/**
 * The errors that applications receive, with their codes and kinds. Messages may change in any
 * release. The expected outcomes of a refresh are values, not errors
 * (`core/oauth/answers/outcome.ts`).
 */

/** What the caller should do about an error. The CLI has one exit code for each kind. */
export type ErrorKind =
  /** Fix the call or the configuration (exit code 2). */
  | "usage"
  /** The user has to log in, or the profile has to be set up first (3). */
  | "login"
  /** Nothing is lost; try again later (4). */
  | "retryable"
  /** The store, the key or the directory is unusable (5). */
  | "store"
  /**
   * The user, a member or the authorization server rejected the request, for example because of an
   * invalid ticket or an unknown client (6).
   */
  | "refused"
  /** A bug in quorate (1). */
  | "internal"

/**
 * Codes are stable across releases, so match on them and never on messages.
 * docs/reference/errors.md explains each.
 */
export type ErrorCode =
  | "USAGE" // The command or call is invalid.
  | "INVALID_OPTIONS" // One or more options are invalid. The message lists them.
  | "PROVIDER_MISMATCH" // The profile or cluster belongs to a different authorization server or client. Name that one in `provider.replaces`, or use another profile. Before its first login, a profile takes another provider once its other sessions are closed.
  | "ALREADY_INITIALIZED" // The profile was created with different settings, or already belongs to a cluster.
  | "NOT_INITIALIZED" // There is no profile yet. Pass `provider`, or join with a ticket (`quorate init`, `quorate join`).
  | "LOGIN_REQUIRED" // The user has to log in. The hint says why.
  | "NO_VALID_TOKEN" // There is no valid token, and none can be obtained now. The message says why. With `cached-only`, no refresh was attempted.
  | "NO_ID_TOKEN" // The login has no valid ID token. Log in again, with `openid` in the scope.
  | "TARGET_UNKNOWN" // That API or scope isn't a target of the login. Log in again, and list it in `targets`.
  | "TARGET_REFUSED" // The authorization server won't issue a token for that API or scope. The login itself is unaffected.
  | "PENDING_REFRESH" // `peekToken`: a refresh is in progress.
  | "TIMEOUT" // The operation timed out, or the next retry is due after the caller's deadline.
  | "NO_QUORUM" // A majority of the voters is unreachable. Start quorate on another device, then try again. No new login is needed.
  | "HOST_BUSY" // The profile's primary process runs another version or is overloaded, or this command needs a profile that isn't in use.
  | "RESTART_NEEDED" // quorate was updated while this application was running. Restart the application.
  | "CLOSED" // The session or file was closed.
  | "STORE_UNUSABLE" // The directory or a file is damaged, owned by another user, accessible to others, or shared with other machines. In a fleet: the spool or the store can't be used safely.
  | "STORE_FULL" // The disk is full. quorate resumes automatically when there is space.
  | "STORE_FOREIGN" // A file in the directory doesn't belong to quorate. It was not changed.
  | "STORE_FENCED" // Another process has taken over the profile.
  | "STORE_UNREACHABLE" // The fleet's store is unreachable, or rejects writes. quorate resumes automatically when it works again.
  | "OUTDATED" // The other members run a newer version of quorate. Update this one.
  | "UPDATE_NEEDED" // This operation needs a newer version of quorate on a device. The message says which.
  | "KEY_UNUSABLE" // The profile's key is missing, wrong, or accessible to other users.
  | "KEYCHAIN_LOCKED" // The keychain is locked, or didn't respond within 2 minutes (3 s without a display).
  | "KEYCHAIN_UNAVAILABLE" // There is no keychain, the key isn't in it, or another application holds the key. Services need `quorate init --key file`.
  | "NOT_A_MEMBER" // This device was removed, or there is no member with that name.
  | "HOLDS_TURN" // That member holds the refresh lock, and may be refreshing. Try again in a moment.
  | "LAST_VOTER" // No other member could take over as voter.
  | "CLIENT_REFUSED" // The authorization server rejects the client or its request. The message has the details.
  | "DECLINED" // The user declined, or this member isn't permitted to do that.
  | "BAD_TICKET" // The ticket or code is wrong, already used, or expired.
  | "PAIRING_LOCKED" // Pairing is locked after three wrong codes. Wait ten minutes, or use a ticket.
  | "DISCOVERY_FAILED" // The authorization server's metadata can't be read. Check the issuer and the network.
  | "LOGIN_FAILED" // The authorization server rejected the login, or the user didn't complete it.
  | "NO_BROWSER" // `login` couldn't open a browser, and had no way to show a URL or a code. The hint names one.
  | "AWS_REFUSED" // AWS rejected the request to assume the role. Check the role's ARN and trust policy.
  | "AWS_UNAVAILABLE" // AWS STS is unreachable.
  | "CANNOT_LISTEN" // The address of the gateway or of a login's `redirectUri` is in use or not permitted.
  | "GATEWAY_REFUSED" // The gateway rejected the secret or the origin.
  | "INTERNAL" // A bug in quorate. Please report it.

const BRAND: unique symbol = Symbol.for("quorate.error")
/** Begins the last line of an error's stack. See {@link ErrorFacts}. */
const FACTS_PREFIX = "\n    quorate: "

/** The global `Response`, which this layer is compiled without. */
// oxlint-disable-next-line no-restricted-globals -- only its type is used
type FetchResponse = typeof globalThis extends { Response: { prototype: infer R } } ? R : unknown

export interface QuorateErrorOptions extends ErrorOptions {
  /** One sentence that tells the developer what to do next. */
  readonly hint?: string | undefined
  /** The `cause` of the status that led to this error. */
  readonly statusCause?: string | undefined
  /** See {@link QuorateError.problem}. */
  readonly problem?: string | undefined
  /** See {@link QuorateError.isOnlyDevice}. */
  readonly isOnlyDevice?: boolean | undefined
  /** See {@link QuorateError.login}. */
  readonly login?: string | undefined
  /** See {@link QuorateError.signOutRisks}. */
  readonly signOutRisks?: string | undefined
  /** See {@link QuorateError.ticketStorage}. */
  readonly ticketStorage?: string | undefined
}

/** The facts that are texts, and that an error may lack. */
const TEXT_FACTS = ["statusCause", "problem", "login", "signOutRisks", "ticketStorage"] as const

/**
 * The class of all errors that this package throws to applications. Messages may mention members,
 * files and fields, but never a token.
 */
export class QuorateError extends Error {
  /** The name of the class. */
  override readonly name: string = "QuorateError"
  /** Identifies the error. Codes stay the same between releases. */
  readonly code: ErrorCode
  /** What the caller should do, such as retry or log in. */
  readonly kind: ErrorKind
  /**
   * How to fix the problem, for developers: it may name a method or an option. Not every error has
   * one. Use `describeError` to get text for users.
   */
  readonly hint: string | undefined
  /** Why no token was available, as in `status().cause`: for example, `no_quorum`. */
  declare readonly statusCause?: string
  /**
   * What went wrong, where `code` covers several cases. For example `has_login`, `no_vote`, or a
   * value of `status().storageWitness` such as `not_found`.
   */
  declare readonly problem?: string
  /** True if `problem` is the storage's or `signed_out`, and the login has no other device. */
  declare readonly isOnlyDevice?: true
  /** For `describeError`: names the login that a button of this error would give up. */
  declare readonly login?: string
  /** For `describeError`: present if the action `sign-out` helps, with its known risks. */
  declare readonly signOutRisks?: string
  /** The URL in the ticket, if a join has failed without a storage. Use it only if the user agrees. */
  declare readonly ticketStorage?: string
  /** The API's 401 response, if `session.fetch` could not get a new token after it. */
  declare readonly response?: FetchResponse

  /** Creates an error, for example for a test of your application. */
  constructor(
    code: ErrorCode,
    kind: ErrorKind,
    message: string,
    options: QuorateErrorOptions = {},
  ) {
    super(message, options)
    this.code = code
    this.kind = kind
    this.hint = options.hint
    for (const fact of TEXT_FACTS)
      if (options[fact] !== undefined) Object.assign(this, { [fact]: options[fact] })
    if (options.isOnlyDevice === true) this.isOnlyDevice = true
    Object.defineProperty(this, BRAND, { value: true })
    this.stack += FACTS_PREFIX + JSON.stringify(factsOf(this))
  }
}

/** Returns the same error with another message and hint. */
export function withErrorMessage(
  error: QuorateError,
  message: string,
  hint?: string,
): QuorateError {
  return changedError(error, { hint }, message)
}

/** Returns the same error with other facts, or another hint. */
export function changedError(
  error: QuorateError,
  changes: QuorateErrorOptions,
  message: string = error.message,
): QuorateError {
  const options = { ...factsOf(error), cause: error, hint: error.hint, ...changes }
  return new QuorateError(error.code, error.kind, message, options)
}

type MakeError = (code: ErrorCode, message: string, hint?: string) => QuorateError

const errorOfKind =
  (kind: ErrorKind): MakeError =>
  (code, message, hint) =>
    new QuorateError(code, kind, message, { hint })

// One function for each kind. An error with a cause is made with the class itself.
export const usageError: MakeError = errorOfKind("usage")
export const loginError: MakeError = errorOfKind("login")
export const retryableError: MakeError = errorOfKind("retryable")
export const storeError: MakeError = errorOfKind("store")
export const refusedError: MakeError = errorOfKind("refused")

/** True for a {@link QuorateError}, even one from another copy of this package. */
export function isQuorateError(error: unknown): error is QuorateError {
  return error instanceof Error && Object.hasOwn(error, BRAND)
}

/**
 * What identifies an error of this package after it was copied, for example to a window's process.
 * JSON keeps an error's own fields. `structuredClone` drops them and keeps its stack, so the last
 * line of the stack repeats them.
 */
export interface ErrorFacts {
  readonly code: string
  readonly kind: string
  readonly statusCause?: string | undefined
  readonly problem?: string | undefined
  readonly isOnlyDevice?: boolean | undefined
  readonly login?: string | undefined
  readonly signOutRisks?: string | undefined
  readonly ticketStorage?: string | undefined
}

/** Returns null for an error that isn't this package's, or a copy of one. */
export function factsOf(error: unknown): ErrorFacts | null {
  const { name, stack } = Object(error) as Record<string, unknown>
  const isOwn = name === "QuorateError" || name === "PendingRefreshError"
  const fields = Object(isOwn ? error : lastLineOf(stack)) as Record<string, unknown>
  const [code, kind, statusCause, problem, login, signOutRisks, ticketStorage] = [
    "code",
    "kind",
    ...TEXT_FACTS,
  ].map((field) => (typeof fields[field] === "string" ? fields[field] : undefined))
  if (code === undefined || kind === undefined) return null
  const isOnlyDevice = fields["isOnlyDevice"] === true || undefined
  return { code, kind, statusCause, problem, isOnlyDevice, login, signOutRisks, ticketStorage }
}

function lastLineOf(stack: unknown): unknown {
  if (typeof stack !== "string" || !stack.includes(FACTS_PREFIX)) return null
  const line = stack.slice(stack.lastIndexOf(FACTS_PREFIX) + FACTS_PREFIX.length)
  return tryOrNull((): unknown => JSON.parse(line))
}

/**
 * The error for every call on a device that was removed, because no other member would accept its
 * tokens.
 */
export function deviceRemovedError(hasLeft = false, isOnlyDevice = false): QuorateError {
  const what = hasLeft ? "has signed out" : "was removed"
  const message = `this device ${what}: it no longer belongs to the devices that share the login`
  return new QuorateError("NOT_A_MEMBER", "refused", message, {
    hint: `invite it again from another device, and join with that ticket${hasLeft ? ". Or call `login()`" : ""}`,
    isOnlyDevice,
    problem: hasLeft ? "signed_out" : undefined,
    statusCause: "removed",
  })
}

/** @throws QuorateError `INVALID_OPTIONS`. */
export function assertOptionsObject(options: unknown): void {
  if (typeof options === "object" && options !== null) return
  throw new QuorateError("INVALID_OPTIONS", "usage", "the options must be an object")
}

/** The code that the system or a package gave the error, such as `ENOENT`. Null if it has none. */
export function errorCodeOrNull(error: unknown): string | null {
  const code = typeof error === "object" && error !== null && "code" in error ? error.code : null
  return typeof code === "string" ? code : null
}

/**
 * Returns the error and everything that has caused it. `fetch` has the system's error in the
 * `cause` of its own error, and an attempt at several addresses has one error for each.
 */
export function errorCauseChain(error: unknown, depth = 0): readonly Error[] {
  if (!(error instanceof Error) || depth > 4) return []
  const inner = error instanceof AggregateError ? error.errors : []
  return [error, ...[...inner, error.cause].flatMap((cause) => errorCauseChain(cause, depth + 1))]
}

/** Returns the result of `work`, or null if it throws. For work whose errors all mean the same. */
export function tryOrNull<T>(work: () => T): T | null {
  try {
    return work()
  } catch {
    return null
  }
}

/**
 * Thrown by `peekToken` if there is no valid token and a refresh is in progress or was just
 * requested.
 */
export class PendingRefreshError extends QuorateError {
  /** The name of the class. */
  override readonly name: string = "PendingRefreshError"

  /** Creates the error, for example for a test of your application. */
  constructor(message = "no valid token is available; a refresh is pending") {
    super("PENDING_REFRESH", "retryable", message)
  }
}

/**
 * Makes text from outside safe to show: in quotation marks, so that it can't imitate a log line,
 * and at most `max` characters long. Never pass a response body, because that may hold tokens.
 */
export function quote(text: string, max = 200): string {
  return JSON.stringify(text.length > max ? `${text.slice(0, max)}...` : text)
}

/** Returns the {@link quote}d names of devices, for a sentence. */
export function quotedNames(devices: readonly { readonly name: string }[]): string {
  return devices.map(({ name }) => quote(name)).join(", ")
}

/**
 * Makes text from outside safe within one line: without line breaks, cursor movements or colours.
 */
export function sanitizeLine(text: string): string {
  return text.replaceAll(/\p{C}/gu, "?")
}

export function sessionClosed(): QuorateError {
  return new QuorateError("CLOSED", "retryable", "the session was closed")
}

/**
 * The error for a package of the application that is too old for the part of quorate that uses it.
 * package.json allows every version, because npm would refuse to install quorate otherwise.
 */
export function oldPackageError(name: string, needed: string): QuorateError {
  const message = `the installed ${name} is too old: version ${needed} or newer is needed here`
  return new QuorateError("INVALID_OPTIONS", "usage", message, {
    hint: `run: npm install ${name}@latest`,
  })
}

/** The login belongs to a server or a client that this application doesn't know. */
export function appOutdatedError(): QuorateError {
  const message =
    "the login belongs to an authorization server or client that this application doesn't know"
  return new QuorateError("UPDATE_NEEDED", "retryable", message, {
    hint: "update the application. If this device has none, give it the new settings with `setProvider()`. To return to the earlier ones, call `logout()` and then `login()`",
    statusCause: "app_outdated",
  })
}
