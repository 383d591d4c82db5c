/**
 * What quorate knows about programs and their files don't say: which service a login is at, whether
 * the program reads its token URL from the file, and whether it saves a new refresh token.
 */

import { shownUrl } from "#base/shown-url"
import { shellWord } from "#base/typed"
import { asObjectOrEmpty, type JsonObject, parseJson } from "#oauth/json"
import { serverOfSettings } from "#oauth/servers/find"
import { documentOf, type FileLogin, ownTokenUrl, textAt } from "#gateway/adoption"
import { reconnectCommand } from "./reconnect-command.ts"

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

/** Returns the name of the program if it has no setting for the token URL of this entry. */
export function programWithFixedTokenUrl(text: string, { at }: FileLogin): string | null {
  return at === "/openai/refresh" && textAt(text, "/openai/type") === "oauth" ? "opencode" : null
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
  readonly issuer: string
}

const AT_GOOGLE: Service = { name: "Google", at: GOOGLE, issuer: "https://accounts.google.com" }
const AT_MICROSOFT: Service = {
  name: "Microsoft",
  at: /^https:\/\/(?:[\w-]+\.)*(?:microsoftonline\.(?:com|us|cn)|windows\.net|live\.com)\//,
  issuer: "https://login.microsoftonline.com/common/v2.0",
}
const AT_BOX: Service = {
  name: "Box",
  at: /^https:\/\/(?:[\w-]+\.)*box\.com\//,
  issuer: "https://account.box.com",
}
const AT_DROPBOX: Service = {
  name: "Dropbox",
  at: /^https:\/\/(?:[\w-]+\.)*dropbox(?:api)?\.com\//,
  issuer: "https://www.dropbox.com",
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
  ["box", AT_BOX],
  ["dropbox", AT_DROPBOX],
])

function serviceOf(text: string, { type }: FileLogin): Service | undefined {
  const { root } = documentOf(text)
  return isOfMutt(root) ? MUTT.get(root["registration"]) : RCLONE.get(type)
}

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
  const service = serviceOf(text, login)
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

function isOfCodex(text: string, { at }: FileLogin): boolean {
  const { root } = documentOf(text)
  return at === "/tokens/refresh_token" && ("OPENAI_API_KEY" in root || "auth_mode" in root)
}

/** Returns the program's client ID. Empty if it is built in, and null if it isn't known. */
export function clientOfProgram(text: string, login: FileLogin): string | null {
  if (!isOfCodex(text, login)) return login.clientId
  // A JWT access token names its client (RFC 9068 §2.2).
  const [, claims = ""] = textAt(text, "/tokens/access_token")?.split(".") ?? []
  const id = asObjectOrEmpty(parseJson(Buffer.from(claims, "base64url").toString()))["client_id"]
  return typeof id === "string" ? id : null
}

/** Returns the options of `init` for the program's login. Capitals stand for what isn't known. */
export function initOptionsFor(file: string, text: string, login: FileLogin): string {
  const own = ownTokenUrl(login)
  const issuer = isOfCodex(text, login) ? "https://auth.openai.com" : serviceOf(text, login)?.issuer
  const server = own === null ? ["--issuer", issuer ?? "URL"] : ["--token-endpoint", shownUrl(own)]
  const secret = login.hasSecret ? ["--client-secret-file", file] : []
  const words = [...server, "--client-id", clientOfProgram(text, login) || "ID", ...secret]
  return words.map(shellWord).join(" ")
}

/** Completes a hint with these options. Only metadata shows what kind a self-hosted server is. */
export function withIssuerAdvice(hint: string, login: FileLogin): string {
  const tokenEndpoint = ownTokenUrl(login)
  if (tokenEndpoint === null || serverOfSettings({ issuer: null, tokenEndpoint })) return hint
  return `${hint}. If the server publishes metadata, as a self-hosted GitLab does, use --issuer URL instead of --token-endpoint`
}

/** Returns the command that logs the program in at its own server, if it is known. */
export function loginCommandOf(file: string, text: string, login: FileLogin): string | undefined {
  if (isOfCodex(text, login)) return "codex login"
  if (login.type === undefined) return undefined
  // The file names the gateway, which can't finish a login. So the command has the real URL.
  return reconnectCommand(login.name.slice(1, -1), {
    file,
    tokenUrl: shownUrl(ownTokenUrl(login) ?? ""),
  })
}

/** Names the setting that the user has to change, if `adopt` doesn't write the token URL. */
export function tokenUrlSetting(text: string, login: FileLogin): string {
  if (isOfCodex(text, login)) return "the environment variable CODEX_REFRESH_TOKEN_URL_OVERRIDE"
  if (isOfMutt(documentOf(text).root)) return "`token_endpoint` in mutt_oauth2.py"
  if (programIgnoringRotation(login) === "offlineimap") return "`oauth2_request_url`"
  return "the program's token URL"
}
