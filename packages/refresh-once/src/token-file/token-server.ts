/**
 * Finds the endpoint of a token file's authorization server, and builds the request to it.
 * `refresh.ts` sends it.
 */

import { QuorateError } from "../../../../src/core/base/errors.ts"
import { quoteUrl } from "../../../../src/core/base/shown-url.ts"
import { causeOfStatus, isOutage } from "../../../../src/core/oauth/answers/http-status.ts"
import { isJsonObject, type JsonObject, parseJson } from "../../../../src/core/oauth/json.ts"
import { formAsJson, formatHeaders, formatsFor } from "../../../../src/core/oauth/request-format.ts"
import type { ClientAuthentication, RequestFormat } from "../../../../src/core/oauth/types.ts"
import { basicAuthorization } from "../../../../src/io/http/headers.ts"
import { isEndpointAllowedForIssuer, parseTarget } from "../../../../src/io/http/target.ts"
import { isSameIssuer } from "../../../../src/io/oauth/issuer.ts"
import { documentAddresses } from "../../../../src/io/oauth/metadata-document.ts"
import { sendRequest } from "../shared/exchange.ts"
import type { HttpRequest } from "../shared/types.ts"
import { plainHttpError } from "./check-options.ts"
import { transportFor } from "./transport.ts"
import type { RefreshFileOptions } from "./types.ts"

interface Endpoint {
  readonly url: string
  readonly authentication: ClientAuthentication
}

const METADATA_MS = 10_000
const OR_ENDPOINT = ", or give `tokenEndpoint`"

/**
 * Builds the request that refreshes the login.
 *
 * @throws QuorateError `DISCOVERY_FAILED` if the server's metadata cannot be used, and
 *   `NO_VALID_TOKEN` if the server cannot be reached; `INVALID_OPTIONS` without TLS.
 */
export async function refreshRequest(
  server: RefreshFileOptions,
  refreshToken: string,
): Promise<HttpRequest> {
  const { clientId, clientSecret = "", refreshParameters = {} } = server
  const insecure = plainHttpError(server)
  if (insecure !== null) throw insecure
  const { authentication, url } = await findEndpoint(server)
  const isBasic = authentication === "client_secret_basic"
  const body = new URLSearchParams({
    grant_type: "refresh_token",
    refresh_token: refreshToken,
    ...refreshParameters,
    ...(!isBasic && { client_id: clientId }),
    ...(authentication === "client_secret_post" && { client_secret: clientSecret }),
  })
  const own = {
    accept: "application/json",
    "content-type": "application/x-www-form-urlencoded;charset=UTF-8",
    ...(isBasic && { authorization: basicAuthorization(clientId, clientSecret) }),
  }
  return {
    url,
    method: "POST",
    headers: Object.entries(formatHeaders(own, formatOf(server))),
    body: server.encoding === "json" ? formAsJson([...body]) : body.toString(),
  }
}

function formatOf({ encoding, headers = {} }: RefreshFileOptions): RequestFormat {
  return {
    encoding,
    headers: Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value]),
  }
}

async function findEndpoint(server: RefreshFileOptions): Promise<Endpoint> {
  const { clientAuthentication, clientSecret, issuer = "", tokenEndpoint } = server
  const usual = clientSecret === undefined ? "none" : "client_secret_basic"
  if (tokenEndpoint !== undefined)
    return { url: tokenEndpoint, authentication: clientAuthentication ?? usual }
  const metadata = await readMetadata(issuer, server)
  const { token_endpoint: url, token_endpoint_auth_methods_supported: methods } = metadata
  if (typeof url !== "string" || !isEndpointAllowedForIssuer(issuer, url))
    throw noEndpoint(issuer, "no_token_endpoint")
  const wantsPost =
    Array.isArray(methods) &&
    methods.includes("client_secret_post") &&
    !methods.includes("client_secret_basic")
  const wanted = usual !== "none" && wantsPost ? "client_secret_post" : usual
  return { url, authentication: clientAuthentication ?? wanted }
}

async function readMetadata(issuer: string, options: RefreshFileOptions): Promise<JsonObject> {
  if (typeof parseTarget(issuer) === "string") throw noEndpoint(issuer, "INSECURE_URL")
  let cause = "no_metadata"
  const statuses: string[] = []
  const requests = formatsFor("metadata", formatOf(options)).flatMap((format) => {
    const headers = Object.entries(formatHeaders({ accept: "application/json" }, format))
    return documentAddresses(new URL(issuer)).map((url) => ({ url, headers }))
  })
  for (const { headers, url } of requests) {
    const { fetch } = transportFor(url, options)
    const signal = AbortSignal.timeout(METADATA_MS)
    const answer = await sendRequest({ method: "GET", url, headers, body: null }, fetch, { signal })
    if (answer.status === 0) throw serverUnreachable(answer.error?.code ?? "UNKNOWN", OR_ENDPOINT)
    statuses.push(causeOfStatus(answer.status))
    const metadata = parseJson(answer.body)
    if (cause === "no_metadata" && [401, 403].includes(answer.status)) cause = "metadata_refused"
    if (answer.status !== 200 || !isJsonObject(metadata)) continue
    if (isSameIssuer(issuer, String(metadata["issuer"]))) return metadata
    cause = "wrong_issuer"
  }
  throw noEndpoint(issuer, cause, cause === "no_metadata" ? statuses.find(isOutage) : undefined)
}

/** Makes the error for a request that has not reached the server. */
export function serverUnreachable(cause: string, otherWay = ""): QuorateError {
  const message = `the server cannot be reached (${cause})`
  const suspect = cause.startsWith("PROXY_") ? "the proxy" : "the network"
  return new QuorateError("NO_VALID_TOKEN", "retryable", message, {
    hint: `check ${suspect}, then try again${otherWay}; the login is kept`,
    statusCause: cause,
  })
}

/** @param outage the server's status, if that says nothing about the issuer's URL. */
function noEndpoint(issuer: string, cause: string, outage?: string): QuorateError {
  const name = quoteUrl(issuer)
  const message = outage
    ? `${name} is not available at the moment (${outage})`
    : `the metadata of ${name} cannot be used (${cause})`
  return new QuorateError("DISCOVERY_FAILED", "retryable", message, {
    hint: outage
      ? `try again later${OR_ENDPOINT}; the login is kept`
      : "check `issuer` and `headers`, or give `tokenEndpoint`",
    statusCause: cause,
  })
}
