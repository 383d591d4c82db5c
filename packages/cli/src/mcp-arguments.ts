/**
 * Reads the arguments of `quorate mcp URL`. They are the same as those of mcp-remote 0.15.1, so
 * that users only replace one word in the configuration of their clients. This file decides which
 * arguments are accepted without effect, and which are rejected with an alternative.
 */

import { shownIfUrl, shownUrl, wholeUrlAdvice } from "#base/shown-url"
import { shellWord } from "#base/typed"
import { isJsonObject, parseJson } from "#oauth/json"
import { isLoopback } from "#oauth/loopback"
import type { ClientAuthentication } from "#oauth/types"
import type { RedirectChoice, RemoteLoginOptions } from "#mcp/log-in"
import type { OwnClient, RemoteLogin } from "#mcp/folders"
import { cliUsageError } from "./failure.ts"
import { parseNameValueOptions, readFile } from "./input.ts"
import { keyLocationOf } from "./terminal/key-text.ts"
import type { Output } from "./terminal/output.ts"

export interface McpCommandOptions {
  readonly account?: string
  readonly allowHttp?: boolean
  readonly authorizeParam?: readonly string[]
  readonly callbackPath?: string
  readonly clientMetadataUrl?: string
  readonly debug?: boolean
  readonly deviceCode?: boolean
  readonly disableCookies?: boolean
  readonly disableResourceParameter?: boolean
  readonly header?: readonly string[]
  readonly headerFile?: string
  readonly host?: string
  readonly ignoreTool?: readonly string[]
  readonly key?: string
  /** What the user is told about options that have no effect. */
  readonly needless?: readonly string[]
  readonly resource?: string
  readonly silent?: boolean
  readonly staticOauthClientInfo?: string
  readonly staticOauthClientMetadata?: string
  readonly transport?: string
}

export interface McpRemoteConfig {
  /**
   * Null if there is no login: either the user's own `Authorization` header goes with every
   * request, or the connection isn't encrypted.
   */
  readonly login: RemoteLoginOptions | null
  readonly url: URL
  readonly headers: readonly (readonly [name: string, value: string])[]
  readonly isIgnored: ((tool: string) => boolean) | undefined
  /** Notes for stderr. */
  readonly notes: readonly string[]
}

const NO_LIMIT = "a request waits as long as the client does"
const NO_PING = "if the server ends the session, a new one starts automatically"

/** Options of mcp-remote that are accepted without effect, and what quorate does instead. */
export const IGNORED_MCP_REMOTE_OPTIONS: Readonly<Record<string, string>> = {
  "--enable-proxy": "HTTPS_PROXY and NO_PROXY are always used",
  "--auth-timeout <seconds>": "you have five minutes to log in",
  "--keep-alive": NO_PING,
  "--ping-interval <seconds>": NO_PING,
  "--connect-timeout <seconds>": NO_LIMIT,
  "--headers-timeout <seconds>": NO_LIMIT,
  "--body-timeout <seconds>": NO_LIMIT,
  "--ipv4": "if IPv6 doesn't work, IPv4 is tried after a second",
  "--auth-success-url <url>": "the browser shows quorate's own page",
}

/** Options of mcp-remote that are rejected, and what to do instead. */
export const REJECTED_MCP_REMOTE_OPTIONS: Readonly<Record<string, string>> = {
  "--client-credentials": "quorate manages user logins; a service can request its own token",
  "--token-endpoint <url>": "it belongs to --client-credentials, which is not supported",
  "--use-id-token": "an MCP server needs the access token. To send another token, use --header",
  "--protocol <mode>": "messages pass unchanged, so use a client that speaks the server's protocol",
}

/** Where users find the URLs of a login, for `withUrlAdvice`. */
export const MCP_URL_PLACE: Readonly<Record<"given" | "stored", string>> = {
  given: "your MCP client's configuration",
  stored: "your MCP client's configuration, or from `quorate mcp list --json`",
}

/**
 * Returns the command for the same login. It contains no secrets: the user puts the client's into a
 * file, and completes the URLs.
 */
export function mcpLoginCommandText(
  verb: "invite" | "join" | "login",
  login: RedirectChoice,
): string {
  const { account, callbackPath, client, host, metadataUrl, parameters = {}, port } = login
  const texts = {
    "--account": account,
    "--resource": login.resource,
    "--host": host,
    "--callback-path": callbackPath,
    "--client-metadata-url": metadataUrl,
  }
  const own =
    client?.clientSecret === undefined
      ? JSON.stringify({ client_id: shownIfUrl(client?.clientId ?? "") })
      : "@FILE"
  const words = [
    shownUrl(login.url),
    ...(port === undefined ? [] : [String(port)]),
    ...Object.entries(texts).flatMap(([option, text]) => (text ? [option, shownIfUrl(text)] : [])),
    ...(login.resource === null ? ["--disable-resource-parameter"] : []),
    ...Object.entries(parameters).flatMap(([name, value]) => [
      "--authorize-param",
      `${name}=${shownIfUrl(value)}`,
    ]),
    ...(client === undefined ? [] : ["--static-oauth-client-info", own]),
  ]
  return `quorate mcp ${verb} ${words.map(shellWord).join(" ")}`
}

/** Makes the messages of a command name the commands for this login. */
export function nameMcpLogin(output: Output, { asked, shownName }: RemoteLogin): void {
  const advice = wholeUrlAdvice(MCP_URL_PLACE.stored)
  output.nameLogin(shownName, { command: mcpLoginCommandText("login", asked), advice })
}

/** @throws QuorateError kind `usage` that names the argument. */
export function parseMcpArguments(
  address: string,
  port: string | undefined,
  typed: McpCommandOptions,
): McpRemoteConfig {
  const url = URL.parse(address)
  if (url === null || !/^https?:$/.test(url.protocol) || url.username !== "")
    throw cliUsageError(
      "the server must be an http(s) URL without a name or password in it",
      EXAMPLE,
    )
  if (/^sse-(?:only|first)$/.test(typed.transport ?? ""))
    throw cliUsageError(
      "--transport: MCP has deprecated SSE",
      "use the server's newer address, which often ends in /mcp",
    )
  if (!/^http-(?:only|first)$/.test(typed.transport ?? "http-only"))
    throw cliUsageError("--transport must be http-only or http-first")
  const isSafe = url.protocol === "https:" || isLoopback(url.hostname)
  if (!isSafe && typed.allowHttp !== true) {
    throw cliUsageError(
      `${shownUrl(address)} is not encrypted`,
      "use https:, or --allow-http with a --header",
    )
  }
  const headers = headersOf(typed)
  const isOwn = headers.some(([name]) => name === "authorization")
  const notes = [...(typed.needless ?? [])]
  if (!isSafe)
    notes.push(
      "the connection to this server isn't encrypted, so others can read it (--allow-http)",
    )
  const login = isSafe && !isOwn ? { ...loginOf(address, port, typed), headers } : null
  return { headers, isIgnored: ignored(typed.ignoreTool), login, notes, url }
}

/** @throws QuorateError kind `usage`, also if there is no login. */
export function parseMcpLoginArguments(
  ...typed: Parameters<typeof parseMcpArguments>
): RemoteLoginOptions {
  const { login } = parseMcpArguments(...typed)
  if (login !== null) return login
  throw cliUsageError("this server gets your own Authorization header, so it needs no login")
}

const EXAMPLE = "for instance: quorate mcp https://mcp.example/mcp"

function loginOf(
  url: string,
  port: string | undefined,
  typed: McpCommandOptions,
): RemoteLoginOptions {
  const { account, callbackPath, clientMetadataUrl, host, resource } = typed
  if (resource !== undefined && typed.disableResourceParameter === true) {
    throw cliUsageError("--resource and --disable-resource-parameter cannot be combined")
  }
  if (port !== undefined && !(/^\d+$/.test(port) && +port > 0 && +port < 65_536)) {
    throw cliUsageError("the port must be a number from 1 to 65535", EXAMPLE)
  }
  if (host !== undefined && !isLoopback(host)) {
    throw cliUsageError("--host must be localhost, 127.0.0.1 or [::1]")
  }
  if (callbackPath !== undefined && !/^\/[\x21-\x7e]*$/.test(callbackPath)) {
    throw cliUsageError("--callback-path must begin with /")
  }
  return {
    url,
    account,
    callbackPath,
    client: clientOf(typed.staticOauthClientInfo),
    host,
    key: keyLocationOf(typed.key),
    metadata: objectOf("--static-oauth-client-metadata", typed.staticOauthClientMetadata),
    metadataUrl: clientMetadataUrl,
    parameters: parseNameValueOptions("--authorize-param", typed.authorizeParam),
    port: port === undefined ? undefined : Number(port),
    resource: typed.disableResourceParameter === true ? null : resource,
    way: typed.deviceCode === true ? "device" : undefined,
  }
}

function clientOf(text: string | undefined): OwnClient | undefined {
  const info = objectOf("--static-oauth-client-info", text)
  if (info === undefined) return undefined
  const { client_id: clientId, client_secret: secret, token_endpoint_auth_method: method } = info
  if (typeof clientId !== "string" || clientId === "") {
    throw cliUsageError("--static-oauth-client-info has no client_id")
  }
  const clientAuthentication = METHODS.find((name) => name === method)
  return typeof secret === "string"
    ? { clientAuthentication, clientId, clientSecret: secret }
    : { clientId }
}

const METHODS: readonly ClientAuthentication[] = ["client_secret_basic", "client_secret_post"]

/** Parses a JSON object, or `@FILE` if the object is in a file. */
function objectOf(
  option: string,
  text: string | undefined,
): Readonly<Record<string, unknown>> | undefined {
  if (text === undefined) return undefined
  const json = text.startsWith("@") ? readFile(option, text.slice(1)) : text
  const object = parseJson(expanded(json))
  if (isJsonObject(object)) return object
  throw cliUsageError(`${option} must be a JSON object, or @FILE with one`)
}

function headersOf({
  header = [],
  headerFile,
}: McpCommandOptions): readonly (readonly [string, string])[] {
  const lines = headerFile === undefined ? [] : readFile("--header-file", headerFile).split("\n")
  const named = lines.map((line) => line.trim()).filter((line) => line !== "" && line[0] !== "#")
  return [...named, ...header].map((line) => {
    const at = line.indexOf(":")
    const name = line.slice(0, at).trim().toLowerCase()
    const value = expanded(line.slice(at + 1).trim())
    const isHeader =
      /^[!#$%&'*+\-.^_`|~0-9a-z]+$/.test(name) && !/[^\t\x20-\x7e\x80-\xff]/.test(value)
    if (at > 0 && isHeader) return [name, value]
    throw cliUsageError('--header must be "Name: value", without line breaks')
  })
}

/** `${NAME}` stands for a variable of the environment, so that no secret is among the arguments. */
function expanded(text: string): string {
  return text.replaceAll(/\$\{(\w+)\}/g, (_, name: string) => {
    const value = process.env[name]
    if (value !== undefined) return value
    // Anything but short words in capitals may be the secret itself.
    const shown = /^[A-Z\d]{1,12}(?:_[A-Z\d]{1,12})*$/.test(name) ? name : "such variable"
    throw cliUsageError(`the environment has no ${shown}, but an argument uses it as \${...}`)
  })
}

/** Returns whether a tool is ignored. In a pattern, `*` stands for any text. */
function ignored(patterns: readonly string[] = []): ((tool: string) => boolean) | undefined {
  if (patterns.length === 0) return undefined
  const all = patterns.map((pattern) => {
    const parts = pattern.split("*").map((part) => part.replaceAll(/[^\w]/g, String.raw`\$&`))
    // The first occurrence of each middle part is final, so that a long name causes no
    // backtracking.
    const steps = parts.map((part, at) => {
      if (at === 0) return part
      return at === parts.length - 1 ? `.*${part}` : `(?=(.*?${part}))\\${at}`
    })
    return new RegExp(`^${steps.join("")}$`, "si")
  })
  return (tool) => all.some((pattern) => pattern.test(tool))
}
