/**
 * Checks the fields of frames between host and IPC client, with one table for each object. The
 * table for the status is in `status-fields.ts`. The checks are written by hand, so that an IPC
 * client doesn't have to load zod. The frames themselves are in `ipc-protocol.ts`.
 */

import { isLoginRequest, type LoginRequest } from "../../../core/oauth/login-request.ts"
import { type ServerFields, serverFieldsIn } from "../../../core/oauth/answers/server-fields.ts"
import { isJsonObject } from "../../../core/oauth/json.ts"
import { isClientKey, isSigningKey } from "../../../core/oauth/signing-key.ts"
import { asSecondLoginRisk, type Endpoints } from "../../../core/oauth/servers/known-server.ts"
import type { TokenTarget } from "../../../core/oauth/targets.ts"
import type {
  ClientKey,
  RefreshParameters,
  ProviderSettings,
  ReplayPolicy,
  SigningKey,
  TokenResponse,
  ClientIdentity,
  RequestFormat,
} from "../../../core/oauth/types.ts"
import { isClientIdentity, type KnownProvider } from "../../../core/oauth/provider.ts"
import { isRequestFormat } from "../../../core/oauth/request-format.ts"
import type { TakeOverPreview } from "../../../core/status/takeover-risk.ts"
import type {
  DeletedLogin,
  LoginTokens,
  Newcomer,
  RecoverPreview,
  RespondingMember,
} from "../../../core/ports/commands.ts"
import type {
  AttemptEvent,
  CurrentToken,
  RefreshHoldTimes,
  CurrentIdToken,
  OtherTargetToken,
  RefusedTarget,
} from "../../../core/ports/coordinator.ts"
import { FrameError } from "../../wire/errors.ts"
import {
  bytes,
  type Check,
  checkFromPredicate,
  count,
  checkIsObject,
  finite,
  flag,
  listOf,
  longText,
  maybe,
  oneOf,
  orNull,
  shape,
  shortText,
  text,
} from "../../wire/shape.ts"
import { capability, ids, scopeText } from "../../wire/status-fields.ts"

/**
 * The device that an IPC client wants to admit. Only the format is checked here, and the primary
 * process's log rejects an invalid device.
 */
export const newcomer: Check<Newcomer> = shape<Newcomer>({
  key: shortText,
  name: shortText,
  encryptionKey: checkFromPredicate((value) => value instanceof Uint8Array && value.length === 32),
  hybridKey: maybe(bytes),
  capability,
  addresses: ids,
  level: maybe(count),
})

/** Leaves out fields that this release doesn't know. */
const serverFields: Check<ServerFields | undefined> = (value) =>
  isJsonObject(value) ? serverFieldsIn(value) : undefined

const tokenResponse = shape<TokenResponse>({
  accessToken: longText,
  tokenType: text,
  refreshToken: orNull(longText),
  expiresInSeconds: orNull(finite),
  scope: orNull(scopeText),
  refreshExpiresInSeconds: orNull(finite),
  subject: orNull(text),
  idToken: maybe(longText),
  serverFields,
})

const signingKey = checkFromPredicate<SigningKey>(isSigningKey)

/** The name and the value of a parameter. */
const parameter: Check<readonly [string, string]> = (value, where) => {
  const [name, content, ...more] = listOf(longText)(value, where)
  if (name !== undefined && content !== undefined && more.length === 0) return [name, content]
  throw new FrameError("invalid", where)
}

/** The API that a token is for. */
export const tokenTargetCheck: Check<TokenTarget> = shape({
  resource: maybe(longText),
  audience: maybe(longText),
  scope: maybe(longText),
})

const TARGET_FACTS = { target: maybe(tokenTargetCheck), targets: maybe(listOf(tokenTargetCheck)) }

const clientIdentity = checkFromPredicate<ClientIdentity>(isClientIdentity)
const requestFormat = checkFromPredicate<RequestFormat>(isRequestFormat)

const checkedRefreshParameters = shape<RefreshParameters>({
  parameters: listOf(parameter),
  dpopKey: maybe(signingKey),
  clientKey: maybe(checkFromPredicate<ClientKey>(isClientKey)),
  client: maybe(clientIdentity),
  format: maybe(requestFormat),
  // Leaves out this field, because the member adds it.
  idempotencySecret: () => undefined,
})

export const deletedLogin: Check<DeletedLogin> = shape({
  refreshToken: longText,
  terms: maybe(checkedRefreshParameters),
})

export const loginTokens: Check<LoginTokens> = shape({
  tokens: tokenResponse,
  issuedAtMs: finite,
  clockOffsetMs: maybe(finite),
  terms: maybe(checkedRefreshParameters),
  ...TARGET_FACTS,
  isOwn: maybe(flag),
  request: maybe(checkFromPredicate<LoginRequest>(isLoginRequest)),
  importedScope: maybe(scopeText),
  hasOneToken: maybe(flag),
  secondLogin: asSecondLoginRisk,
  metadata: maybe(longText),
  after: maybe(count),
  isRepeated: maybe(flag),
})

const replayPolicy: Check<ReplayPolicy> = (value, where) => {
  const { type } = checkIsObject(value, where)
  if (type !== "grace")
    return { type: oneOf("strict", "reject", "multi-use", "confirm", "idempotent")(type, where) }
  return shape<Extract<ReplayPolicy, { type: "grace" }>>({
    type: oneOf("grace"),
    windowSeconds: finite,
    answers: oneOf("same", "new"),
  })(value, where)
}

export const providerSettingsCheck: Check<ProviderSettings> = shape({
  issuer: orNull(text),
  tokenEndpoint: orNull(text),
  clientId: text,
  clientAuthentication: oneOf("none", "client_secret_basic", "client_secret_post"),
  scope: orNull(scopeText),
  replayPolicy,
})

export const knownProvider: Check<KnownProvider> = shape<KnownProvider>({
  settings: providerSettingsCheck,
  clientSecret: orNull(longText),
  isPolicyOpen: maybe(flag),
  endpoints: maybe(
    checkFromPredicate<Endpoints>(
      (value) =>
        isJsonObject(value) && Object.values(value).every((url) => typeof url === "string"),
    ),
  ),
  format: maybe(requestFormat),
  replaces: maybe(listOf(clientIdentity)),
})

const held = maybe(shape<RefreshHoldTimes>({ forLifeMs: finite, onDemandMs: finite }))
const idToken = orNull(
  shape<CurrentIdToken>({ text: longText, expiresAtMs: finite, endsAtUptimeMs: finite }),
)
const ACCESS_TOKEN = {
  accessToken: longText,
  tokenType: text,
  expiresAtMs: finite,
  endsAtUptimeMs: finite,
  isDead: maybe(flag),
  scope: orNull(scopeText),
  held,
}

export const token: Check<CurrentToken> = shape({
  ...ACCESS_TOKEN,
  ...TARGET_FACTS,
  generation: count,
  epoch: count,
  refreshedHere: flag,
  subject: maybe(longText),
  issuer: maybe(text),
  client: maybe(clientIdentity),
  isUnconfigured: maybe(flag),
  requestedScope: maybe(scopeText),
  isOwn: maybe(flag),
  dpopKey: maybe(signingKey),
  // Null if the login has no ID token.
  idToken: (value, where) => (value === undefined ? value : idToken(value, where)),
  since: maybe(count),
  others: maybe(
    listOf(
      shape<OtherTargetToken>({
        ...ACCESS_TOKEN,
        target: tokenTargetCheck,
        since: count,
        lifetimeMs: finite,
      }),
    ),
  ),
  refused: maybe(listOf(shape<RefusedTarget>({ target: tokenTargetCheck, cause: shortText }))),
  serverFields,
  hasOneToken: maybe(flag),
  secondLogin: asSecondLoginRisk,
  earlyRefreshMs: maybe(finite),
  lifetimeMs: maybe(finite),
  // Leaves out these fields, because an IPC client reads them in the status or in the profile.
  account: () => undefined,
  lostScope: () => undefined,
  halfLifeMs: () => undefined,
})

export const memberEvent: Check<{ readonly id: string; readonly connected: boolean }> = shape({
  id: text,
  connected: flag,
})

export const attemptEventCheck: Check<AttemptEvent> = shape({
  type: oneOf("attempt"),
  outcome: oneOf("granted", "unspent", "retry-later", "rejected", "in-doubt", "misconfigured"),
  cause: orNull(text),
  epoch: count,
  generation: count,
  durationMs: orNull(finite),
  waitedMs: orNull(finite),
  // Leaves out this field, because each session adds it.
  standby: () => undefined,
})

const takeOverRisk = shape<Extract<TakeOverPreview, { type: "risky" }>>({
  type: oneOf("risky"),
  because: oneOf("in_doubt", "open_turn", "no_quorum", "refused"),
  holder: orNull(text),
})

export const takeOverPreview: Check<TakeOverPreview> = (value, where) => {
  const type = oneOf("hopeless", "safe", "risky")(checkIsObject(value, where)["type"], where)
  return type === "risky" ? takeOverRisk(value, where) : { type }
}

export const recoverPreview: Check<RecoverPreview> = shape({
  type: oneOf("possible", "needless", "elsewhere", "incapable"),
  survivors: listOf(
    shape<RespondingMember>({
      id: text,
      term: count,
      index: count,
      epoch: count,
      generation: count,
    }),
  ),
  best: text,
  holder: orNull(text),
})
