/**
 * `credential`: gives a token to another program that asks for credentials. Decides what to do when
 * that program reports that a server rejected the token.
 */

import type { QuorateError } from "#base/errors"
import { refusesLogin } from "#internal/io/oauth/sts"
import { isDpopBound } from "#http/authorization"
import type { Context } from "../../context.ts"
import {
  type CredentialRequest,
  parseCredentialRequest,
  credentialOf,
  readGitCredentialRequest,
  credentialMinTtlMs,
  CREDENTIAL_MIN_TTL_MS,
  printAnswer,
  prepareCredentialResponse,
  wantsToken,
} from "../../credential-protocols.ts"
import { cliUsageError } from "../../failure.ts"
import type { Token } from "#api/types"
import { storedLogin, validIdToken, validToken } from "../../valid-token.ts"

export interface CredentialOptions {
  readonly idToken?: boolean
  readonly username?: string
}

/**
 * How long the server may take to give a token that lives longer than the current one, in ms. The
 * current one has to do after that.
 */
const SOON_MS = 5_000

export async function credential(
  context: Context,
  words: readonly string[],
  { idToken = false, username }: CredentialOptions = {},
): Promise<void> {
  const ask = parseCredentialRequest(words)
  if (ask === null) throw misunderstood(words[0] ?? "")
  if (username !== undefined) {
    if (!("host" in ask)) throw cliUsageError("--username is for git and docker")
    // The other program would read a second line as another field.
    if (!/^[^\s\p{Cc}]+$/u.test(username))
      throw cliUsageError("--username must be a name without spaces")
  }
  if (idToken && ask.tool !== "kubectl") throw cliUsageError("--id-token is for kubectl")
  if (!wantsToken(ask)) return handleReport(context, ask)
  const reply = prepareCredentialResponse(ask, username)
  // Answer before a token is fetched. A helper may be configured for every host, and most of them
  // get no token.
  if (typeof reply !== "function") return printAnswer(context.output, reply)
  const token = idToken
    ? credentialOf(await validIdToken(context, CREDENTIAL_MIN_TTL_MS))
    : await longToken(context, ask)
  const answer = await reply(token)
  if (answer !== null) return printAnswer(context.output, answer)
  const next = await validToken(context, {
    minTtlMs: CREDENTIAL_MIN_TTL_MS,
    rejected: token.accessToken,
  })
  const second = await reply(next)
  if (second === null) throw refusesLogin()
  printAnswer(context.output, second)
}

/**
 * Gets a token that lives long enough for the program's work, if the server gives one soon.
 *
 * @throws QuorateError kind `usage` if the program can't use this login's tokens.
 */
async function longToken(context: Context, ask: CredentialRequest): Promise<Token> {
  const minTtlMs = credentialMinTtlMs(ask, await storedLogin(context))
  const longLived =
    minTtlMs > CREDENTIAL_MIN_TTL_MS
      ? await validToken(context, { minTtlMs, timeoutMs: SOON_MS }).catch(() => null)
      : null
  const token = longLived ?? (await validToken(context, { minTtlMs: CREDENTIAL_MIN_TTL_MS }))
  if (!isDpopBound(token)) return token
  const message = `this login's tokens are bound to a key (DPoP), and ${ask.tool} can't use such tokens`
  throw cliUsageError(message, "log in without --dpop, if the server allows it")
}

const FORMS: Readonly<Record<string, string>> = {
  aws: "aws ROLE_ARN",
  docker: "docker HOST get",
  git: "git HOST get",
  kubectl: "kubectl",
}

function misunderstood(tool: string): QuorateError {
  const form = Object.hasOwn(FORMS, tool) ? FORMS[tool] : undefined
  const message =
    form === undefined
      ? `the programs are ${Object.keys(FORMS).join(", ")}`
      : `${tool} asks with \`quorate credential ${form}\``
  return cliUsageError(message, "`quorate credential --help` shows how each is configured")
}

/**
 * Handles the other program's wish to store or erase credentials. quorate keeps none for it, so
 * there is nothing to do, with one exception: git asks to erase a token after a server rejected it,
 * and then the token is replaced.
 */
async function handleReport(context: Context, ask: CredentialRequest): Promise<void> {
  if (ask.tool === "docker" && ask.action === "list") {
    return printAnswer(context.output, { value: {}, text: "{}" })
  }
  if (ask.tool !== "git" || ask.action !== "erase") return
  const { host, password } = readGitCredentialRequest()
  if (host?.toLowerCase() !== ask.host || password === undefined) return
  await validToken(context, { rejected: password })
}
