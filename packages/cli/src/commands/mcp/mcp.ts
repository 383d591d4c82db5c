/**
 * `mcp URL`: the program that an MCP client starts. Only MCP messages go to stdout. The user logs
 * in through a separate process, because clients end this one if the login takes long.
 */

import { isQuorateError, withErrorMessage } from "#base/errors"
import { withUrlAdvice } from "#base/shown-url"
import { bridge, HttpClient, SharedLogin, type TokenSource } from "#mcp"
import type { RemoteLoginOptions } from "#mcp/log-in"
import { type LoginFolder, loginFolderFor } from "#mcp/folders"
import type { Context } from "../../context.ts"
import {
  MCP_URL_PLACE,
  mcpLoginCommandText,
  type McpCommandOptions,
  parseMcpArguments,
} from "../../mcp-arguments.ts"
import { spawnDetached, tokenFromProcess } from "../../own-process.ts"
import { remedyFor } from "./remedies.ts"

export async function bridgeTo(
  { output, signal }: Context,
  address: string,
  port: string | undefined,
  options: McpCommandOptions,
): Promise<void> {
  const { headers, isIgnored, login, notes, url } = parseMcpArguments(address, port, options)
  const note = (text: string): void => {
    if (options.silent !== true) output.note(text)
  }
  notes.forEach(note)
  const folder = login === null ? undefined : loginFolderFor(login)
  const access = login && folder ? loginAt(folder, login, note, MCP_URL_PLACE.given) : NO_LOGIN
  const http = new HttpClient(url, access, headers, options.disableCookies !== true)
  const { stdin: input, stdout } = process
  if (input.isTTY) note(TYPED)
  const end = (): void => void input.destroy()
  signal.addEventListener("abort", end, { once: true })
  try {
    await bridge({ input, output: stdout, http, isIgnored, tellUser: note, folder })
  } finally {
    http.close()
  }
}

/** Shown to users who try the command in a terminal. */
const TYPED =
  "this command waits for an MCP client, which normally starts it. To log in first: quorate mcp login URL"

const NO_LOGIN: TokenSource = { token: async () => null, tokenAfterRefusal: async () => null }

/**
 * The login that this machine has for a remote server.
 *
 * @param urlPlace where the user finds the server's whole URL.
 */
export function loginAt(
  folder: LoginFolder,
  login: RemoteLoginOptions,
  note: (text: string) => void,
  urlPlace: string,
): SharedLogin {
  const command = mcpLoginCommandText("login", login)
  return new SharedLogin({
    folder,
    ask: (profile, requirement) =>
      tokenFromProcess(profile, requirement).catch((error: unknown) => {
        throw withLoginCommand(error, command, urlPlace)
      }),
    // These options may contain a client's secret, so they don't go into the arguments.
    startLogin: (wanted) => {
      const { directory } = folder
      return spawnDetached(
        ["mcp", "login", "-"],
        `${JSON.stringify({ ...login, ...wanted, directory })}\n`,
      ).pid
    },
    command: withUrlAdvice(command, urlPlace),
    tellUser: note,
  })
}

/** `quorate login` would address another login, so the hint names this server's command and options. */
function withLoginCommand(error: unknown, command: string, urlPlace: string): unknown {
  if (!isQuorateError(error)) return error
  const remedy = remedyFor(error)
  const usual = error.hint
    ?.split(/(?<=\.) /)
    .filter((sentence) => !sentence.includes("--refresh-parameter"))
    .join(" ")
    .replaceAll("quorate login", () => command)
  const hint = remedy === null ? usual : `run: ${command}\n${remedy}`
  return withErrorMessage(error, error.message, hint && withUrlAdvice(hint, urlPlace))
}
