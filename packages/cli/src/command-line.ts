/**
 * The command line: global options, parsing, and how a mistake is reported. Each folder in
 * `commands/` has the options and help of its commands. A command's own code is loaded when it
 * runs, so that `--help` and a cached token are fast.
 */

import { existsSync } from "node:fs"

import { Command, CommanderError, Option } from "commander"

import { hasHiddenPart, withUrlAdvice } from "#base/shown-url"
import { remoteLogins } from "#mcp/folders"
import { defaultProfileDirectory, loginDirectory, resolveUserPath } from "#profile"
import { expandProfilePath } from "#profile/path"
import { packageVersion } from "#internal/io/package/version"
import type { Context } from "./context.ts"
import { cliUsageError } from "./failure.ts"
import { MCP_URL_PLACE, mcpLoginCommandText, nameMcpLogin } from "./mcp-arguments.ts"
import type { Output } from "./terminal/output.ts"
import { wrapTerminalText } from "./terminal/text.ts"
import { addAdoptCommand, addGatewayCommand } from "./commands/gateway/options.ts"
import { addDeviceCommands } from "./commands/devices/options.ts"
import { addLoginCommands } from "./commands/login/options.ts"
import { addMcpCommand } from "./commands/mcp/options.ts"
import { addRepairCommands } from "./commands/repair/options.ts"
import { addShellCommands } from "./commands/shell/options.ts"
import { addReset, addUpAndDown } from "./commands/up/options.ts"
import { addBasicCommands } from "./commands/basic/options.ts"
import { shortHelp } from "./short-help.ts"
import { type StoreChoice, resolveFleetOptions } from "./store.ts"
import { commandNamed, usageErrorOf } from "./usage.ts"

/** Chats and word processors turn the two hyphens before an option into one long dash. */
function withHyphens(word: string): string {
  const [dashes = "", letters = ""] = /^[\u2010-\u2015\u2212]+-?(?=([a-z-]+))/.exec(word) ?? []
  return dashes === "" ? word : `${letters.length === 1 ? "-" : "--"}${word.slice(dashes.length)}`
}

/**
 * Runs one command line.
 *
 * @throws QuorateError kind `usage` for a mistake in it; the command's own errors.
 */
export async function runProgram(
  typed: readonly string[],
  output: Output,
  signal: AbortSignal,
): Promise<void> {
  const argv = typed.length === 0 ? ["--help"] : typed.map(withHyphens)
  const at = commandAt(argv)
  const isAll = argv[at] === "help" && argv[at + 1] === "all"
  if (isAll) argv.splice(at, 2, "--help")
  let help = ""
  const program = buildCommandParser(output, signal, (text) => void (help += text), !isAll)
  if (argv[at] === "help") {
    // `help mcp login` means `mcp login --help`. Commander's own `help` reads only one word.
    argv.splice(at, 1)
    const [topic = "-"] = argv.slice(at)
    // Without the option, commander says which command was probably meant.
    if (topic.startsWith("-") || commandNamed(topic, program) !== undefined) argv.push("--help")
  }
  try {
    await program.parseAsync(argv, { from: "user" })
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error
    if (error.exitCode === 0) {
      // Examples are indented. They aren't wrapped, because users copy them.
      const text = help
        .trimEnd()
        .replaceAll(/^\S.*(?:\n\S.*)*/gm, (paragraph) =>
          wrapTerminalText(output.prose(paragraph.replaceAll("\n", " ")), output.columns),
        )
      if (text !== "") output.answer({ text }, text)
      return
    }
    throw usageErrorOf(error, argv, program)
  }
}

/** Returns where the command begins, after the global options and their values. */
function commandAt(argv: readonly string[]): number {
  let at = 0
  while (argv[at]?.startsWith("--") === true)
    at += /^--(?:profile|account|store-file)$/.test(argv[at] ?? "") ? 2 : 1
  return at
}

/**
 * The command line as commander sees it.
 *
 * @param writeHelp - gets the help in pieces.
 * @param isShort - whether `--help` prints only the most important commands.
 */
export function buildCommandParser(
  output: Output,
  signal: AbortSignal,
  writeHelp: (text: string) => void,
  isShort: boolean = false,
): Command {
  const program = new Command("quorate").hook("preAction", (_, action) => {
    refuseShownUrls(action)
    refuseContentAsFile(action)
    trimUrls(action)
  })
  let command = ""
  const context = (): Context => {
    const options = program.opts<StoreChoice>()
    const store = resolveFleetOptions(options, command) ?? undefined
    const { account } = options
    const remote = remoteLogins().find(({ name }) => name === account)
    const profile = store === undefined ? (remote?.profile ?? profileOf(options)) : ""
    // A login at an MCP server has its own client and redirect address.
    if (remote !== undefined && command === "login") {
      const hint = `run: ${mcpLoginCommandText("login", remote.asked)}`
      throw cliUsageError(
        `${remote.shownName} is an MCP server`,
        withUrlAdvice(hint, MCP_URL_PLACE.stored),
      )
    }
    if (remote !== undefined) nameMcpLogin(output, remote)
    else if (account !== undefined) output.nameLogin(account)
    return { output, signal, store, profile, isAnyStore: ["status", "logout"].includes(command) }
  }
  program.hook("preAction", (_, action) => {
    const parent = action.parent === null || action.parent === program ? action : action.parent
    command = parent.name()
  })
  program
    .description("Share one OAuth login between applications and devices, and refresh it safely.")
    .usage("COMMAND [options]")
    .exitOverride()
    .configureHelp({
      showGlobalOptions: true,
      subcommandTerm: (command) => command.name(),
      minWidthToWrap: 20,
    })
    .configureOutput({
      getOutHelpWidth: () => output.columns,
      writeOut: writeHelp,
      // `main` prints errors, once, in their own form.
      writeErr: () => {},
      outputError: () => {},
    })
    .addOption(new Option("--profile <directory>", PROFILE_HELP))
    .option(
      "--account <name>",
      "name of the login, if you have several: one of `quorate logins`, or a new short name",
    )
    .option("--store-file <file>", "file with the store's URL, instead of QUORATE_STORE")
    .option(
      "--json",
      "print a JSON object as the last output on stdout; on failure it is {error: {code, message, hint, cause?}}",
    )
    .helpOption("-h, --help", "show help")
    .helpCommand("help [command]", "Show help for a command.")
  addVersion(program, output)
  addUpAndDown(program, context)
  addLoginCommands(program, context)
  addBasicCommands(program, context)
  addGatewayCommand(program, context)
  addAdoptCommand(program, context)
  addMcpCommand(program, context)
  addDeviceCommands(program, context)
  addReset(program, context)
  addRepairCommands(program, context)
  addShellCommands(program, output)
  // Do this last. Commands copy the settings of the help when they are added, so they keep their
  // own full help.
  if (isShort) program.configureHelp({ formatHelp: () => shortHelp(program, output.columns) })
  else program.addHelpText("after", DETAILS)
  return program
}

const PROFILE_HELP = "profile directory (QUORATE_PROFILE; default: the user's state directory)"

const DETAILS = `
Example:
  quorate up --issuer https://login.example --client-id my-cli
  quorate token --header | curl -H @- https://api.example/me

Environment variables:
  QUORATE_PROFILE        the profile directory
  QUORATE_STORE          URL of the store that holds the login; may contain a password
  QUORATE_KEY            the key for that store, or file:/PATH or command:/PATH
  QUORATE_PREFIX, QUORATE_SPOOL, QUORATE_REPLICAS, QUORATE_LISTEN: the store's other options
  QUORATE_ACCEPT_DATA_LOSS  1 uses a Redis that may lose the login
  QUORATE_LOG            log level, info or debug; logs go to stderr
  QUORATE_DEBUG          1 prints the stack trace of an internal error
  HTTPS_PROXY, NO_PROXY  http://USER:PASSWORD@HOST:PORT; hosts that bypass the proxy
  NO_COLOR               disables colours

Exit codes: 0 success; 1 internal error, or \`doctor\`, \`conformance\` or \`audit\` found a problem; 2 usage error; 3 login or init needed;
4 try again later; 5 the profile's files or key cannot be used; 6 refused; 129, 130 and 143 terminated by a signal.`

function addVersion(program: Command, output: Output): void {
  program.option("--version", "show the version").on("option:version", () => {
    const version = packageVersion()
    output.answer({ version }, version)
    throw new CommanderError(0, "commander.version", version)
  })
}

function profileOf(options: StoreChoice): string {
  const { account } = options
  if (account !== undefined) {
    const named = loginDirectory(account)
    if (named !== null) return named
    throw cliUsageError(
      "--account must be a short name (letters, digits and - _ . @) or the name of a login that exists",
      "see: quorate logins",
    )
  }
  const environment = process.env["QUORATE_PROFILE"] ?? ""
  const path = options.profile ?? (environment === "" ? defaultProfileDirectory() : environment)
  if (path === "") throw cliUsageError("--profile must be the path of a directory")
  if (path.includes("://"))
    throw cliUsageError(
      "--profile and QUORATE_PROFILE take the path of a directory, not a URL",
      "pass a store's URL in QUORATE_STORE or with --store-file",
    )
  return resolveUserPath(expandProfilePath(path))
}

/** A URL that was copied from a message would name another server or login than the real one. */
function refuseShownUrls(command: Command): void {
  const values = [...command.args, ...Object.values(command.optsWithGlobals())].flat().map(String)
  if (!values.some((value) => value.includes("://") && hasHiddenPart(value))) return
  throw cliUsageError(
    "a URL has `...` in place of its query or user part, which quorate doesn't print",
    "use the whole URL, as in your program's configuration",
  )
}

/** Errors show the path of a token file, so its content or a URL must not get that far. */
function refuseContentAsFile({ args: [file = ""], registeredArguments: [first] }: Command): void {
  if (first?.name() !== "file") return
  if (/\{\s*"|\n|:\/\//.test(file))
    throw cliUsageError("FILE must be the path of a file, not its content or a URL")
  if (looksLikeToken(file))
    throw cliUsageError(
      "FILE must be the path of a file, not a token",
      "if it is a path, begin it with ./",
    )
}

/**
 * A token may contain dots and slashes (RFC 6750 §2.1). Unlike a path, it has a long run of other
 * characters with a digit or a capital, has no extension, and starts at nothing that exists.
 */
function looksLikeToken(text: string): boolean {
  const [start = ""] = text.split(/[/\\]/)
  const runs = text.match(/[^./\\\s]{16,}/g) ?? []
  const isPath = /^["']?(?:[./\\~]|[a-z]:[/\\])|\.[a-z]{1,5}\d?["'\s]*$/i.test(text)
  return !isPath && runs.some((run) => /[\dA-Z]/.test(run)) && !existsSync(start)
}

/** A URL that is pasted between quotes often brings a space or a line break along. */
function trimUrls(command: Command): void {
  for (const option of command.options.filter(({ flags }) => flags.endsWith("<url>"))) {
    const value: unknown = command.getOptionValue(option.attributeName())
    if (typeof value === "string" && value !== value.trim())
      command.setOptionValueWithSource(option.attributeName(), value.trim(), "cli")
  }
  command.processedArgs = command.processedArgs.map((value: unknown, at) =>
    typeof value === "string" && command.registeredArguments[at]?.name() === "url"
      ? value.trim()
      : value,
  )
}
