/**
 * Gets AWS credentials for an access token. It uses STS `AssumeRoleWithWebIdentity` (API version
 * 2011-06-15), which needs no signature. This file decides after which errors to try again with a
 * new token, because each attempt costs a refresh.
 */

import {
  errorCodeOrNull,
  QuorateError,
  refusedError,
  retryableError,
  usageError,
} from "../../core/base/errors.ts"
import { isCauseCode } from "../../core/oauth/cause.ts"
import { awsEndpoint } from "../http/aws-endpoint.ts"
import { sendSmallRequest } from "../http/small-request.ts"
import { parseTarget } from "../http/target.ts"
import { withConnectionHint } from "../http/proxy.ts"

export interface Role {
  /** The ARN of the IAM role to assume. */
  readonly roleArn: string
  /** The role session name, which appears in AWS's logs. @defaultValue "quorate" */
  readonly sessionName?: string | undefined
  /**
   * The STS endpoint.
   *
   * @defaultValue the endpoint of the region in `AWS_REGION` or `AWS_DEFAULT_REGION`, otherwise
   * "https://sts.amazonaws.com"
   */
  readonly endpoint?: string | undefined
}

/** The same fields as the AWS SDK's `AwsCredentialIdentity`. */
export interface RoleCredentials {
  /** The ID of the temporary access key. */
  readonly accessKeyId: string
  /** The secret of that key. */
  readonly secretAccessKey: string
  /** The session token that belongs to that key. */
  readonly sessionToken: string
  /** When the credentials expire. */
  readonly expiration: Date
}

const TIMEOUT_MS = 20_000
const ANSWER_BYTES_MAX = 65_536
/** Temporary errors, although AWS sends them with status 400 like a rejection. */
const TRANSIENT: ReadonlySet<string> = new Set(["IDPCommunicationError", "Throttling"])

/**
 * Sends one request.
 *
 * @returns null if the access token has expired.
 * @throws QuorateError `AWS_REFUSED` or `AWS_UNAVAILABLE`, or `USAGE` if the endpoint has no TLS.
 */
export async function assumeRole(role: Role, token: string): Promise<RoleCredentials | null> {
  const { endpoint = endpointOfRegion(), roleArn, sessionName = "quorate" } = role
  if (typeof parseTarget(endpoint) === "string") {
    throw usageError("USAGE", "the endpoint of AWS STS must be an https URL")
  }
  const form = new URLSearchParams({
    Action: "AssumeRoleWithWebIdentity",
    Version: "2011-06-15",
    RoleArn: roleArn,
    RoleSessionName: sessionName,
    WebIdentityToken: token,
  })
  const signal = AbortSignal.timeout(TIMEOUT_MS)
  try {
    const sent = { form, bytesMax: ANSWER_BYTES_MAX, proxied: true }
    const response = await sendSmallRequest(endpoint, {}, signal, sent)
    return parseAnswer(response.status, await response.text())
  } catch (error) {
    if (error instanceof QuorateError) throw error
    const code = errorCodeOrNull(error)
    const hint = withConnectionHint("Check the network.", code ?? "TIMEOUT")
    throw stsUnavailable(code !== null && isCauseCode(code) ? code : "no answer", hint)
  }
}

/**
 * Credentials from the global endpoint are rejected in the regions that an account has to turn on.
 * China, GovCloud and the European cloud don't accept them either.
 */
export function endpointOfRegion(): string {
  const { AWS_DEFAULT_REGION: usual = "", AWS_REGION: region = usual } = process.env
  const isRegion = /^[a-z]+(?:-[a-z]+)+-\d+$/.test(region)
  return isRegion ? awsEndpoint("sts", region) : "https://sts.amazonaws.com"
}

function parseAnswer(status: number, text: string): RoleCredentials | null {
  const accessKeyId = elementOf(text, "AccessKeyId")
  const secretAccessKey = elementOf(text, "SecretAccessKey")
  const sessionToken = elementOf(text, "SessionToken")
  const expiration = elementOf(text, "Expiration")
  if (status === 200 && accessKeyId && secretAccessKey && sessionToken && expiration) {
    return { accessKeyId, secretAccessKey, sessionToken, expiration: new Date(expiration) }
  }
  const code = elementOf(text, "Code") ?? `HTTP ${status}`
  // A new token may help after these two errors, because AWS sends IDPRejectedClaim even for a
  // token that has expired or was revoked. InvalidIdentityToken isn't among them: AWS also sends it
  // if the role's account doesn't know the issuer or the audience, and then a new token doesn't
  // help.
  if (code === "ExpiredTokenException" || code === "IDPRejectedClaim") return null
  if (status < 400 || status >= 500 || status === 429 || TRANSIENT.has(code)) {
    throw stsUnavailable(code)
  }
  throw refusedError(
    "AWS_REFUSED",
    `AWS STS rejected the role (${code})`,
    "Check the role's ARN, and whether the role trusts the issuer and the client.",
  )
}

/** Returns the text of an XML element. The elements that are read here contain only text. */
function elementOf(xml: string, name: string): string | undefined {
  return new RegExp(`<${name}>([\\w+/=.:-]+)</${name}>`).exec(xml)?.[1]
}

/** Makes the error for a role that has rejected the new token as well. */
export function refusesLogin(): QuorateError {
  return refusedError(
    "AWS_REFUSED",
    "AWS STS reports that every access token has expired, or rejects the token's claims",
    "Check the role's conditions, and the token lifetime and the clock of the authorization server.",
  )
}

function stsUnavailable(why: string, hint?: string): QuorateError {
  return retryableError("AWS_UNAVAILABLE", `AWS STS is not available at the moment (${why})`, hint)
}
