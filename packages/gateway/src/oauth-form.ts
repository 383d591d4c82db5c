/**
 * Reads what programs send to the token endpoint. RFC 6749 wants a form in the body. Some servers
 * also take JSON, `multipart/form-data` or parameters in the URL, so there are programs that send
 * those.
 */

import { tryOrNull } from "#base/errors"
import { isJsonObject, parseForm, parseJson } from "#oauth/json"

export type OAuthForm = Readonly<Record<string, unknown>>

/**
 * Returns the parameters of a request. A parameter in the body takes precedence over one in the
 * URL.
 *
 * @param type the `Content-Type` header.
 * @param query the parameters in the URL.
 * @returns null if the body is neither a form nor JSON.
 */
export async function readForm(
  body: string,
  type: string,
  query: OAuthForm = {},
): Promise<OAuthForm | null> {
  const sent = body.trim() === "" ? {} : await bodyForm(body, type)
  return sent && { ...query, ...sent }
}

async function bodyForm(body: string, type: string): Promise<OAuthForm | null> {
  if (/json/i.test(type)) {
    const json = parseJson(body)
    return isJsonObject(json) ? json : null
  }
  if (!/^multipart\/form-data/i.test(type)) return parseForm(body)
  const response = tryOrNull(() => new Response(body, { headers: { "content-type": type } }))
  const data = await response?.formData().catch(() => null)
  return data ? Object.fromEntries(data) : null
}

/**
 * Returns the placeholder. Programs may put it in several places, and the first one that isn't
 * empty counts. If that text is wrong, no other place is tried, because many requests also contain
 * a client's own secret.
 *
 * @param authorization the header.
 */
export function placeholderOf(form: OAuthForm, authorization = ""): string {
  const [, basic = ""] = /^basic +([\w+/=-]+) *$/i.exec(authorization) ?? []
  const password = Buffer.from(basic, "base64").toString().split(":").slice(1).join(":")
  const places = [form["refresh_token"], form["token"], password, form["client_secret"]]
  return places.filter((place) => typeof place === "string").find((place) => place !== "") ?? ""
}

const LOGINS: ReadonlySet<unknown> = new Set([
  "authorization_code",
  "password",
  "urn:ietf:params:oauth:grant-type:device_code",
])

/** True if the program wants to log in by itself. */
export function isLoginGrantRequest(form: OAuthForm): boolean {
  return LOGINS.has(form["grant_type"])
}
