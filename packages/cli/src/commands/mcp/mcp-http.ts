/**
 * `mcp --http` and `mcp secret`: one local address for all remote MCP servers that this machine has
 * a login for.
 */

import { basename, join } from "node:path"

import { shownUrl } from "#base/shown-url"
import {
  DEFAULT_CLIENT,
  parseListenAddress,
  readOrCreateClientSecret,
  refuseClearText,
  revokeClient,
} from "#gateway/clients"
import { type RemoteMcpServer, serveMcpServers } from "#gateway/mcp"
import { HttpBridge, HttpClient } from "#mcp"
import { type RemoteLogin, remoteLogins, remotesDirectory } from "#mcp/folders"
import { waitForAbort, type Context } from "../../context.ts"
import { cliUsageError } from "../../failure.ts"
import {
  MCP_URL_PLACE,
  type McpCommandOptions,
  type McpRemoteConfig,
  parseMcpArguments,
} from "../../mcp-arguments.ts"
import { reloadAtHangup } from "../../run-command.ts"
import { loginAt } from "./mcp.ts"
import { loginsAt } from "./mcp-login.ts"

/** The port is QUOR on a telephone's keys, plus one. */
const LISTEN_DEFAULT = "127.0.0.1:7868"

interface ServeOptions extends McpCommandOptions {
  readonly listen?: readonly string[]
}

/** The options that say how a login is made. The servers here have their logins already. */
const OF_LOGINS: readonly (keyof McpCommandOptions)[] = [
  "allowHttp",
  "authorizeParam",
  "callbackPath",
  "clientMetadataUrl",
  "deviceCode",
  "disableResourceParameter",
  "host",
  "key",
  "resource",
  "staticOauthClientInfo",
  "staticOauthClientMetadata",
]

/**
 * Serves the remote servers that this machine has a login for until a signal: all of them, or the
 * one at `address`.
 */
export async function serveAll(
  { output, signal }: Context,
  address: string | undefined,
  options: ServeOptions,
): Promise<void> {
  const { account, listen = [] } = options
  const place = parseListenAddress(listen.at(-1) ?? LISTEN_DEFAULT)
  if (place === null) throw cliUsageError("--listen must be PORT, HOST:PORT or unix:PATH")
  refuseClearText(place, null)
  const own = ownOptions(address, options)
  const logins = (): readonly RemoteLogin[] =>
    address === undefined
      ? remoteLogins().filter(({ record }) => account === undefined || record.account === account)
      : loginsAt(address, account)
  // Fails now if there is no login for the address.
  const known = logins()
  const note = (text: string): void => {
    if (options.silent !== true) output.note(text)
  }
  own.notes.forEach(note)
  readOrCreateClientSecret(clientsFolder(), DEFAULT_CLIENT)
  const remote = (name: string): RemoteMcpServer | null => {
    const found = logins().find((login) => nameOf(login) === name)
    if (found === undefined) return null
    const access = loginAt(found.folder, found.asked, note, MCP_URL_PLACE.stored)
    const hasCookies = options.disableCookies !== true
    const http = new HttpClient(new URL(found.asked.url), access, own.headers, hasCookies)
    return new HttpBridge(http, own.isIgnored)
  }
  const served = await serveMcpServers({ place, clients: clientsFolder(), remote })
  const { url } = served
  reloadAtHangup()
  try {
    const servers = known.map((login) => {
      const { record } = login
      return { at: `${url}/${nameOf(login)}`, url: record.url, account: record.account }
    })
    const lines = servers.map((one) =>
      `${one.at}  ${shownUrl(one.url)} ${one.account ?? ""}`.trim(),
    )
    output.answer(
      { event: "listening", url, servers },
      [`listening at ${url}`, ...lines].join("\n"),
    )
    await waitForAbort(signal)
  } finally {
    served.close()
  }
}

const nameOf = ({ folder }: RemoteLogin): string => basename(folder.directory)

/**
 * Returns the options that apply to requests to the servers.
 * @throws QuorateError kind `usage` for one that can't be honoured.
 */
function ownOptions(
  address: string | undefined,
  options: McpCommandOptions,
): Pick<McpRemoteConfig, "headers" | "isIgnored" | "notes"> {
  const login = OF_LOGINS.find((name) => options[name] !== undefined)
  if (login !== undefined) {
    const flag = login.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)
    throw cliUsageError(
      `--${flag} only matters when you log in, and --http uses the logins that exist`,
      "pass it to `quorate mcp login`",
    )
  }
  const hasHeaders = options.header !== undefined || options.headerFile !== undefined
  if (address === undefined && hasHeaders) {
    throw cliUsageError(
      "every server would get the --header",
      "specify a single server: mcp --http URL",
    )
  }
  // Without an address, only `--ignore-tool` matters, so any address will do.
  const remote = parseMcpArguments(address ?? "https://localhost", undefined, options)
  if (remote.login !== null) return remote
  throw cliUsageError(
    "a server with an Authorization header needs no --http",
    "the client can send it",
  )
}

/** Prints the secret that clients send to {@link serveAll}, or revokes it. */
export async function secret(
  { output }: Context,
  { revoke = false }: { readonly revoke?: boolean },
): Promise<void> {
  if (revoke) {
    revokeClient(clientsFolder(), DEFAULT_CLIENT)
    const text = "The secret is revoked. For a new one: quorate mcp secret"
    return output.answer({ revoked: true }, text)
  }
  const value = readOrCreateClientSecret(clientsFolder(), DEFAULT_CLIENT)
  output.answer({ secret: value }, value)
}

const clientsFolder = (): string => join(remotesDirectory(), "clients")
