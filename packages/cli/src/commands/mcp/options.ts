/** Options and help of `mcp` and its own commands. */

import { type Command, Option } from "commander"

import { type Context, lazyCommandAction } from "../../context.ts"
import { collectRepeatedOption } from "../devices/options.ts"
import { cliUsageError } from "../../failure.ts"
import {
  type McpCommandOptions,
  IGNORED_MCP_REMOTE_OPTIONS,
  REJECTED_MCP_REMOTE_OPTIONS,
} from "../../mcp-arguments.ts"

export function addMcpCommand(program: Command, contextOf: () => Context): void {
  const context = (): Context => {
    // Here `--account` means an account at a remote server. Each of these logins has its own
    // profile, even if the environment names a store.
    const { account, profile } = program.opts<Readonly<Record<string, string | undefined>>>()
    program.setOptionValue("account", undefined).setOptionValue("profile", profile ?? ".")
    try {
      const own = contextOf()
      if (profile !== undefined && mcp.opts()["silent"] !== true) own.output.note(NO_PROFILE)
      return own
    } finally {
      program.setOptionValue("account", account).setOptionValue("profile", profile)
    }
  }
  const mcp = program
    .command("mcp")
    .description("Connect an MCP client to a remote server; all clients share one login.")
    .argument("[url]", "the remote server")
    .option(
      "--http",
      "serve all servers that have a login, or only this one, to clients that take a URL",
    )
    .option(
      "--listen <place>",
      "listen address for --http: PORT, HOST:PORT or unix:PATH (default: 127.0.0.1:7868)",
      collectRepeatedOption,
    )
  // Its own commands copy this when they are added.
  mcp.configureHelp({
    ...mcp.configureHelp(),
    visibleGlobalOptions: () => program.createHelp().visibleOptions(program).filter(isForMcp),
  })
  takeRemoteOptions(mcp)
  mcp.addHelpText("after", EXAMPLE)
  mcp.action(async (url: string | undefined, port: string | undefined, _: object, own: Command) => {
    const options = allOf(own)
    if (options.http === true) {
      const { serveAll } = await import("./mcp-http.ts")
      return serveAll(context(), url, options)
    }
    if (url === undefined)
      throw cliUsageError(
        "the server's URL is missing",
        "quorate mcp https://mcp.example.com/mcp, or for all servers: quorate mcp --http",
      )
    const { bridgeTo } = await import("./mcp.ts")
    return bridgeTo(context(), url, port, options)
  })
  addLogins(mcp, context)
}

const NO_PROFILE = "--profile has no effect: each MCP server's login has a directory of its own"

const isForMcp = ({ long }: Option): boolean => long !== "--profile" && long !== "--help"

function addLogins(mcp: Command, context: () => Context): void {
  // The code of these commands is a function with the same name.
  const addFor = <Name extends string>(
    name: Name,
    description: string,
    load: Parameters<typeof lazyCommandAction<Name>>[1],
    url = "the remote server",
  ): Command =>
    mcp
      .command(name)
      .description(description)
      .argument("<url>", url)
      .action((...typed: unknown[]) => {
        const own = typed.at(-1) as Command
        return lazyCommandAction(context, load, name)(...typed.slice(0, -2), allOf(own), own)
      })
  const url = "the remote server (- is used by the bridge itself)"
  takeRemoteOptions(
    addFor(
      "login",
      "Log in to a server, or replace its login.",
      () => import("./mcp-login.ts"),
      url,
    ).option(
      "--standby",
      "create a second login for this machine only, used while it can't reach the others",
    ),
  )
  addFor(
    "logout",
    "Log out of a server and revoke the grant.",
    () => import("./mcp-login.ts"),
  ).addOption(ACCOUNT)
  addFor("status", "Show the login for a server.", () => import("./mcp-login.ts")).addOption(
    ACCOUNT,
  )
  mcp
    .command("list")
    .description("List the servers that this machine has a login for.")
    .action(lazyCommandAction(context, () => import("./mcp-login.ts"), "list"))
  addFor(
    "invite",
    "Print a ticket that lets another machine share the login.",
    () => import("./mcp-share.ts"),
  )
    .addOption(ACCOUNT)
    .option("--listen <address>", "address to listen on", collectRepeatedOption)
    .option("--vote", "let a third or further computer join through the storage, and vote")
  takeRemoteOptions(
    addFor(
      "join",
      "Share the login of another machine. Prompts for the ticket.",
      () => import("./mcp-share.ts"),
    ),
  )
  mcp
    .command("secret")
    .description("Print the secret that clients send to --http.")
    .option("--revoke", "revoke the secret, for example after someone else has seen it")
    .action(lazyCommandAction(context, () => import("./mcp-http.ts"), "secret"))
}

/** Lets a command take the same arguments after the URL as mcp-remote. */
function takeRemoteOptions(command: Command): Command {
  for (const option of OPTIONS) command.addOption(option)
  return command.argument("[port]", "the port of the redirect URI, if you registered one")
}

interface McpAction extends McpCommandOptions {
  readonly http?: boolean
  readonly listen?: readonly string[]
}

const ACCOUNT = new Option(
  "--account <name>",
  "a name that you choose, for a second login at the same server",
)

const several = (flags: string, description: string): Option =>
  new Option(flags, description).argParser<readonly string[]>(collectRepeatedOption)

const OPTIONS: readonly Option[] = [
  ACCOUNT,
  several(
    "--header <header>",
    '"Name: value" for every request; ${NAME} is taken from the environment',
  ),
  new Option("--header-file <file>", "file with headers, one per line"),
  new Option(
    "--resource <uri>",
    "the resource to request tokens for, if not the server's own name",
  ),
  new Option("--disable-resource-parameter", "send no resource, for a server that rejects it"),
  several("--authorize-param <name=value>", "an extra parameter for the authorization request"),
  new Option("--static-oauth-client-info <json>", "a registered client: JSON or @FILE"),
  new Option(
    "--static-oauth-client-metadata <json>",
    "extra fields for the registration: JSON or @FILE",
  ),
  new Option("--client-metadata-url <url>", "a client ID metadata document of your own"),
  new Option("--host <name>", "localhost or 127.0.0.1, as registered"),
  new Option("--callback-path <path>", "path of the redirect URI, as registered"),
  new Option("--device-code", "log in with a code on another device"),
  several("--ignore-tool <pattern>", "hide tools from the client, such as delete*"),
  new Option("--key <place>", "where to store the encryption key: keychain, file or helper:/PATH"),
  new Option("--allow-http", "allow a server without TLS; needs a --header"),
  new Option("--transport <strategy>", "http-only or http-first; both do the same"),
  new Option(
    "--disable-cookies",
    "don't send cookies back to the server; a load balancer may need them",
  ),
  new Option("--debug", "write debug logs to stderr, without secrets"),
  new Option("--silent", "write nothing to stderr"),
  ...[...Object.keys(IGNORED_MCP_REMOTE_OPTIONS), ...Object.keys(REJECTED_MCP_REMOTE_OPTIONS)].map(
    (flags) => new Option(flags).hideHelp(),
  ),
]

/**
 * Returns all options of a command, and a note for each that has no effect. Turns on the log for
 * `--debug`.
 *
 * @throws QuorateError kind `usage` for an option of mcp-remote that quorate doesn't have.
 */
function allOf(own: Command): McpAction {
  // If a parent command has the same option, commander gives the value to the parent, because it
  // reads the line from the left.
  const options = own.optsWithGlobals<McpAction>()
  for (const [flags, hint] of Object.entries(REJECTED_MCP_REMOTE_OPTIONS)) {
    const option = new Option(flags)
    if (option.attributeName() in options)
      throw cliUsageError(`${option.long} is not supported`, hint)
  }
  if (options.debug === true) process.env["QUORATE_LOG"] ??= "debug"
  const needless = Object.entries(IGNORED_MCP_REMOTE_OPTIONS).flatMap(([flags, instead]) => {
    const option = new Option(flags)
    return option.attributeName() in options ? [`${option.long} has no effect: ${instead}`] : []
  })
  return { ...options, needless }
}

const EXAMPLE = `
Use it instead of mcp-remote in the configuration of a client, with the same arguments:
  { "mcpServers": { "example": { "command": "quorate", "args": ["mcp", "https://mcp.example/mcp"] } } }

The first client that starts opens the login page, and the others wait for that login. You can finish it even after the client was closed.`
