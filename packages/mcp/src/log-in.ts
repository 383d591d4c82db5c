/**
 * Logs the user in to a remote MCP server. Finds the authorization server, and keeps the login
 * where every program of this machine finds it. This file decides whether a login is needed, what
 * it asks for, and what happens to the earlier login.
 */

import { isQuorateError } from "#base/errors"
import { findServer } from "#oauth/servers/find"
import { machineLock } from "#system/lock"
import { type KeepAccessToken, loginOrKeepAccessToken } from "#plugin/handover"
import { openSession } from "#api/open"
import { wasAdmitted } from "#plugin/inspect"
import type { ClusterStatus, LoginOptions, LoginStep, Session } from "#api/types"
import { findLogin, type FoundLogin } from "./find-login.ts"
import { finishJoin } from "./finish-join.ts"
import {
  type ChosenClient,
  earlierClient,
  type LoginNeeds,
  newClient,
  reuseOrReplaceClient,
} from "./own-client.ts"
import type { LoginProgress, LoginFolder, RemoteRecord } from "./login-folder.ts"
import type { RemoteLoginOptions } from "./login-options.ts"
import { loginIdentityOptions, redirectUris } from "./redirect-ports.ts"
import { resourceFor } from "./resource.ts"
import { deleteAccessOnlyLogin, saveAccessOnlyLogin, readAccessOnlyLogin } from "./short-login.ts"
import { isClientUnknown } from "./unknown-client.ts"
import { endUnusedLogins } from "./unused-logins.ts"

/** Gets each step of a login, and the session that takes a pasted redirect. */
export type Progress = (step: LoginStep, session: Pick<Session, "takeRedirect">) => void

export type LoginResult =
  | "done"
  /** The server asks for no login. */
  | "needless"
  /** Another process is logging in to the same server. */
  | "busy"

/** @throws QuorateError like `session.login`, and if the server can't be used. */
export async function logIn(
  folder: LoginFolder,
  options: RemoteLoginOptions,
  progress: Progress,
  signal: AbortSignal,
): Promise<LoginResult> {
  folder.create()
  const lock = machineLock(folder.lock)
  try {
    if (!lock.tryAcquire()) return "busy"
    folder.writeProgress({})
    const show: Progress = (step, session) => {
      const task = loginStepInstruction(step)
      const page = step.type === "page" ? step.url : undefined
      if (task !== null) folder.writeProgress({ task, page })
      progress(step, session)
    }
    const result = await makeLogin(folder, options, show, signal)
    folder.writeProgress(result === "done" ? { end: "done" } : { end: "failed", reason: NEEDLESS })
    // The programs that wait for the login already know how it ended.
    await endUnusedLogins(folder, signal)
    return result
  } catch (error) {
    folder.writeProgress(endAfterError(error, folder.progress(), options))
    throw error
  } finally {
    lock.close()
  }
}

/**
 * Creates this machine's standby login for the login in `profile`. It needs no lock, because it
 * changes nothing that other programs wait for.
 *
 * @returns the status afterwards.
 * @throws QuorateError like `session.login`.
 */
export async function logInStandby(
  profile: string,
  options: RemoteLoginOptions,
  progress: Progress,
  signal: AbortSignal,
): Promise<ClusterStatus> {
  const { openBrowser, parameters, way } = options
  const session = await openSession({ profile })
  const show = (step: LoginStep): void => progress(step, session)
  const asked = { standby: true, way, openBrowser, parameters, progress: show, signal }
  try {
    await atFreePort(redirectUris(options), (one) => session.login(one), asked)
    return session.status()
  } finally {
    await session.close()
  }
}

const NEEDLESS = "the server requires no login"

/** Returns what the user has to do now, in one line. Returns null if that hasn't changed. */
export function loginStepInstruction(step: LoginStep): string | null {
  if (step.type === "page") return `log in at ${step.url}`
  return step.type === "code" ? `open ${step.url} and enter the code ${step.userCode}` : null
}

/**
 * Describes why a login failed. If an error is unexpected, only its kind is named, because its text
 * may contain a secret.
 */
function endAfterError(
  error: unknown,
  before: LoginProgress | null,
  { remedyFor }: RemoteLoginOptions,
): Pick<LoginProgress, "end" | "reason"> {
  if (!isQuorateError(error))
    return { end: "failed", reason: `internal error (${(error as Error).name})` }
  const { code, message } = error
  // The user can only have declined if there was something to do. If there was nothing to do yet,
  // the server was too slow.
  const isDeclined = before?.task != null && (code === "DECLINED" || code === "TIMEOUT")
  const remedy = remedyFor?.(error) ?? null
  const reason = remedy === null ? message : `${message}. ${remedy}`
  return { end: isDeclined ? "declined" : "failed", reason }
}

async function makeLogin(
  folder: LoginFolder,
  options: RemoteLoginOptions,
  progress: Progress,
  signal: AbortSignal,
): Promise<LoginResult> {
  if (options.isRequested !== true && (await hasWorkingLogin(folder, options, signal)))
    return "done"
  const found = await findLogin(new URL(options.url), options, signal)
  if (found === null) return "needless"
  // This machine may share the login of another one since a `mcp join` that was killed. The user
  // needn't log in then.
  const wanted = { found, login: options, folder }
  if (folder.record() === null && (await finishJoin(wanted, wasAdmitted, signal))) return "done"
  const scopes = scopesFor(found, options.scope, folder.record())
  const needs: LoginNeeds = { found, options, folder, scopes, signal }
  const before = earlierClient(needs)
  const client = await (before === null ? newClient(needs) : reuseOrReplaceClient(before, needs))
  try {
    await logInAs(client, needs, progress)
  } catch (error) {
    const isForgotten = isQuorateError(error) && error.statusCause === "invalid_client"
    if (client !== before || options.client !== undefined || !isForgotten) throw error
    await logInAs(await newClient(needs), needs, progress)
  }
  return "done"
}

/**
 * True if there is a login that works. Another process may have logged in while this one was
 * starting. If the client was rejected, that may have been a proxy, or a server that was just
 * starting. So this refreshes once more: if that succeeds, the login works.
 */
async function hasWorkingLogin(
  folder: LoginFolder,
  { isClientRefused = false, rejected, scope }: RemoteLoginOptions,
  signal: AbortSignal,
): Promise<boolean> {
  const known = folder.record()
  const missing = scopeWords(scope).filter((word) => !known?.scopes.includes(word))
  if (known === null || missing.length > 0) return false
  const short = await readAccessOnlyLogin(folder, known.profile, rejected)
  if (short !== null) return short.isUsable
  const session = await openSession({ profile: folder.profile(known.profile) })
  try {
    // An access token can outlive the secret of its client, but can't be refreshed then.
    const hasClientExpired = (known.clientEndsAt ?? Infinity) <= Date.now()
    const mode = isClientRefused || hasClientExpired ? "force" : undefined
    await session.getToken({ mode, rejected, signal, timeoutMs: GET_TOKEN_MS })
    return true
  } catch (error) {
    if (!isQuorateError(error)) throw error
    if (error.code === "LOGIN_REQUIRED" || isClientUnknown(error)) return false
    throw error
  } finally {
    await session.close()
  }
}

/**
 * The scopes in the server's challenge take precedence over those in its metadata. The scopes of
 * the previous login are requested again (MCP, "Scope Selection Strategy").
 */
function scopesFor(
  { api, challenge, server }: FoundLogin,
  wanted: string | undefined,
  previous: RemoteRecord | null,
): readonly string[] {
  const asked = scopeWords(challenge?.scope)
  const usual = asked.length > 0 ? asked : api.scopes
  const lasting = server.scopes_supported?.includes("offline_access") ? ["offline_access"] : []
  return [...new Set([...(previous?.scopes ?? []), ...usual, ...scopeWords(wanted), ...lasting])]
}

async function logInAs(
  { clientAuthentication, clientId, clientSecret, endsAtMs, profile }: ChosenClient,
  { found, folder, options, scopes, signal }: LoginNeeds,
  progress: Progress,
): Promise<void> {
  const { account = null, key, openBrowser, parameters, url, way } = options
  const { api, endpoints, issuer, server } = found
  // A profile that was used before knows its provider, with the client's secret. The same provider
  // without the secret would count as a public client.
  const isComplete = folder.record()?.profile === profile && clientSecret === undefined
  const provider = { clientAuthentication, clientId, clientSecret, issuer, ...endpoints }
  const session = await openSession({
    key,
    profile: folder.profile(profile),
    provider: isComplete ? undefined : provider,
  })
  // The browser may still be logged in with the account that the user wants to leave.
  const wantsChoice = account !== null || (options.isRequested === true && folder.record() !== null)
  let isShort = false
  // Called if the server gives an access token without a refresh token. The token is kept beside
  // the profile, and `login` still throws.
  const keepAccessToken: KeepAccessToken = async (tokens) => {
    await saveAccessOnlyLogin(folder, profile, tokens)
    isShort = true
  }
  // A token that is bound to a key is useless without the session, which has the key.
  const login = (asked: LoginOptions): Promise<unknown> =>
    api.isBound ? session.login(asked) : loginOrKeepAccessToken(session, asked, keepAccessToken)
  try {
    await atFreePort(redirectUris(options), login, {
      way,
      openBrowser,
      dpop: api.isBound,
      resource: resourceFor(found, options) ?? undefined,
      scope: scopes.join(" ") || undefined,
      parameters: { ...(wantsChoice && accountPrompt(server, scopes)), ...parameters },
      progress: (step) => progress(step, session),
      signal,
    })
  } catch (error) {
    if (!isShort) throw error
  } finally {
    await session.close()
  }
  if (!isShort) deleteAccessOnlyLogin(folder)
  const record = { url, account, profile, issuer, clientId, clientEndsAt: endsAtMs, scopes }
  folder.writeRecord({ ...record, asked: loginIdentityOptions(options) })
}

/** Servers compare the whole address, so this takes the first registered port that is free. */
async function atFreePort(
  uris: readonly string[],
  login: (options: LoginOptions) => Promise<unknown>,
  options: LoginOptions,
): Promise<void> {
  for (const [at, redirectUri] of uris.entries()) {
    try {
      await login({ ...options, redirectUri })
      return
    } catch (error) {
      const isTaken = isQuorateError(error) && error.code === "CANNOT_LISTEN"
      if (!isTaken || at === uris.length - 1) throw error
    }
  }
}

/**
 * Lets the user choose an account if the server supports that, because the browser may be logged in
 * with another one (OpenID Connect Core §3.1.2.1).
 */
function accountPrompt(
  server: FoundLogin["server"],
  scopes: readonly string[],
): Readonly<Record<string, string>> {
  const known = findServer(server.issuer)?.accountPrompt
  if (known !== undefined) return { prompt: known }
  const listed = server["prompt_values_supported"]
  const usual = server.scopes_supported?.includes("openid") === true ? ["login"] : []
  const supported = Array.isArray(listed) ? listed : usual
  const first = ["select_account", "login"].find((value) => supported.includes(value))
  if (first === undefined) return {}
  return { prompt: scopes.includes("offline_access") ? `${first} consent` : first }
}

/** How long an existing login may take to return its token, in ms. */
const GET_TOKEN_MS = 10_000

const scopeWords = (scope: string | null | undefined): readonly string[] =>
  (scope ?? "").split(" ").filter((word) => word !== "")
