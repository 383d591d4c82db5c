/**
 * Decides whether two texts name the same issuer. RFC 8414 §3.3 and OpenID Connect Core §3.1.3.7
 * compare issuers letter by letter. That is too strict: users leave out a slash, and Entra ID names
 * a tenant by its ID even if the request contained its domain, or was for all tenants.
 *
 * A new login gets that tenant exception only for an issuer that looks like Entra ID's. A stored
 * login gets it for any issuer, because it may depend on it.
 */

import { unverifiedJwtClaims } from "../../core/oauth/answers/lifetime.ts"
import { ENTRA_HOST } from "../../core/oauth/servers/entra.ts"

const TENANT = /\/([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})(?:\/|$)/i
/**
 * The placeholder `{tenantid}` as it appears in a URL. Entra ID's metadata for all tenants contains
 * it.
 */
const ANY_TENANT = /\/%7Btenantid%7D(?:\/|$)/i
/** The issuer in tokens from the older endpoints of Entra ID. */
const ENTRA_ISSUER = "https://sts.windows.net"
/** The first segment of a path at Entra ID: a word for several tenants, B2C's `tfp`, or a domain. */
const TENANT_ALIAS = /^(?:common|organizations|consumers|tfp|(?:[a-z\d-]+\.)+[a-z][a-z\d-]+)$/i

export function isEntra(hostname: string): boolean {
  return ENTRA_HOST.test(hostname)
}

/** True on Entra ID's hosts, and for its forms of a path, which custom domains have too. */
export function looksLikeEntra(configuredIssuer: string): boolean {
  const { hostname = "", pathname = "" } = URL.parse(configuredIssuer) ?? {}
  const [, first = ""] = pathname.split("/")
  return isEntra(hostname) || TENANT_ALIAS.test(first) || TENANT.test(`/${first}`)
}

/**
 * @param knownIssuer the issuer from the settings, or from the server's metadata.
 * @param mayNameTenant whether the tenant exception applies.
 */
export function isSameIssuer(knownIssuer: string, claimed: string, mayNameTenant = true): boolean {
  const [mine, its] = [URL.parse(knownIssuer), URL.parse(claimed)]
  if (mine === null || its === null) return knownIssuer === claimed
  if (withoutSlash(mine) === withoutSlash(its)) return true
  if (!mayNameTenant) return false
  const isOlder = its.origin === ENTRA_ISSUER && isEntra(mine.hostname)
  if (its.origin !== mine.origin && !isOlder) return false
  if (ANY_TENANT.test(its.pathname)) return true
  const [own, number] = [mine, its].map(({ pathname }) => TENANT.exec(pathname)?.[1]?.toLowerCase())
  return number !== undefined && (own === undefined || own === number)
}

function withoutSlash({ href }: URL): string {
  return href.replace(/\/$/, "")
}

/**
 * Returns the issuer that an ID token must contain. If the token's issuer is the same server as
 * `knownIssuer`, returns it in the token's spelling. Otherwise returns `knownIssuer`.
 */
export function expectedIdTokenIssuer(
  knownIssuer: string,
  idToken: unknown,
  mayNameTenant = true,
): string {
  const claimed = issuerInIdToken(idToken)
  return claimed !== null && isSameIssuer(knownIssuer, claimed, mayNameTenant)
    ? claimed
    : knownIssuer
}

/** Returns the issuer in an ID token, or null if there is none. */
export function issuerInIdToken(idToken: unknown): string | null {
  const { iss: issuer } = unverifiedJwtClaims(idToken)
  return typeof issuer === "string" ? issuer : null
}
