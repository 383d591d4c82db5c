/**
 * What quorate knows about programs and their files don't say: which service a login is at, whether
 * the program reads its token URL from the file, and whether it saves a new refresh token.
 */

import type { JsonObject } from "#oauth/json"
import { documentOf, type FileLogin, ownTokenUrl } from "#gateway/adoption"

const GOOGLE = /^https:\/\/(?:[\w-]+\.)*google(?:apis)?\.com\//

/**
 * True for the files of Google's Python library. It has its token URL in its code, and ignores the
 * one in the file.
 */
export function ignoresTokenUrl(text: string, { urlAt }: FileLogin): boolean {
  const { root } = documentOf(text)
  const { client_id: client, token_uri: url } = root
  const isOfGoogle = typeof client === "string" && !isOfOldLibrary(root)
  return isOfGoogle && typeof url === "string" && GOOGLE.test(url) && urlAt === "/token_uri"
}

/** The file was written by oauth2client, which does read the URL from its file. */
const isOfOldLibrary = (root: JsonObject): boolean => "token_response" in root || "_class" in root

/**
 * Says which programs can go on with a file of oauth2client. Newer versions still read such a file,
 * but with the library that always asks Google. Returns an empty text for any other file.
 */
export function programsWithOldLibrary(text: string): string {
  return isOfOldLibrary(documentOf(text).root)
    ? "\nWith this file only older programs can use quorate: lieer up to 1.4, gcalcli up to 4.3. Newer ones stop working until `quorate release`."
    : ""
}

interface Service {
  readonly name: string
  readonly at: RegExp
}

const AT_GOOGLE: Service = { name: "Google", at: GOOGLE }
const AT_MICROSOFT: Service = {
  name: "Microsoft",
  at: /^https:\/\/(?:[\w-]+\.)*(?:microsoftonline\.(?:com|us|cn)|windows\.net|live\.com)\//,
}

/** The services that `registration` names in a file of `mutt_oauth2.py`. */
const MUTT: ReadonlyMap<unknown, Service> = new Map([
  ["google", AT_GOOGLE],
  ["microsoft", AT_MICROSOFT],
])
/** The services of rclone's remotes, by their type. */
const RCLONE: ReadonlyMap<unknown, Service> = new Map([
  ["drive", AT_GOOGLE],
  ["google cloud storage", AT_GOOGLE],
  ["google photos", AT_GOOGLE],
  ["onedrive", AT_MICROSOFT],
  ["box", { name: "Box", at: /^https:\/\/(?:[\w-]+\.)*box\.com\// }],
  ["dropbox", { name: "Dropbox", at: /^https:\/\/(?:[\w-]+\.)*dropbox(?:api)?\.com\// }],
])

/**
 * Returns the service of the program's login if `server` belongs to another one. Only for a file
 * that has no address, but names the service.
 *
 * @param server the issuer or the token endpoint of quorate's login.
 */
export function findMismatchedService(
  text: string,
  login: FileLogin,
  server: string,
): string | null {
  if (ownTokenUrl(login) !== null) return null
  const { root } = documentOf(text)
  const service = isOfMutt(root) ? MUTT.get(root["registration"]) : RCLONE.get(login.type)
  return service === undefined || service.at.test(`${server}/`) ? null : service.name
}

/**
 * Returns the name of the program if it never saves a new refresh token. A login of its own then
 * ends soon on a server that accepts each refresh token only once.
 */
export function programIgnoringRotation({ at }: FileLogin): string | null {
  return /^\/Repository [^/]+\/oauth2_refresh_token$/.test(at) ? "offlineimap" : null
}

const isOfMutt = (root: JsonObject): boolean =>
  "access_token_expiration" in root && ("authflow" in root || "registration" in root)

/**
 * Says what the user has to change in the program itself, because its file doesn't name the token
 * URL.
 */
export function whereToSetTokenUrl(text: string, gateway: string): string {
  return isOfMutt(documentOf(text).root)
    ? `Now set \`token_endpoint\` in mutt_oauth2.py to ${gateway}. Until then the script gets no new token.`
    : `Now set the program's token URL to ${gateway}. Until then the program gets no new token.`
}
