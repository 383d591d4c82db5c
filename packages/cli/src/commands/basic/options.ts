/**
 * Options and help of the basic commands: `token`, `refresh`, `credential`, `run`, `service`,
 * `status`, `devices` and `logins`.
 */

import { type Command, Option } from "commander"

import { type Context, loadedAction } from "../../context.ts"
import { DAY_MS, durationBetween } from "../../terminal/seconds.ts"

export function addUseCommands(program: Command, context: () => Context): void {
  program
    .command("token")
    .description("Print a valid access token. Refreshes it if necessary.")
    .option(
      "--min-ttl <time>",
      "how long it must still be valid: seconds, or 5m",
      durationBetween(0, 366 * DAY_MS),
    )
    .option(
      "--rejected <token>",
      "a token that the server refused: the token, its sha256:HEX, or - for stdin",
    )
    .option("--cached-only", "never refresh")
    .option("--force", "refresh, even if the current token is valid")
    .option("--timeout <time>", "longest wait (default: 30)", durationBetween(0, DAY_MS))
    .option("--header", "print it as an Authorization header")
    .option("--resource <uri>", "for this API (RFC 8707), if the login is for several")
    .option("--audience <name>", "the same, for servers that call it an audience")
    .option("--scope <scopes>", "with only these scopes, if the login allows it")
    .addHelpText("after", TOKEN_EXAMPLE)
    .action(loadedAction(context, () => import("./token.ts"), "token"))
  addForPrograms(program, context)
  addKeeping(program, context)
  program
    .command("status")
    .description(
      "Show whose login it is, its state, and which device continues if this one closes.",
    )
    .option("--watch", "keep running, and update the display")
    .addHelpText("after", "\nExample:\n  quorate status --json | jq -r .stage")
    .action(loadedAction(context, () => import("./status.ts"), "status"))
  program
    .command("devices")
    .alias("members")
    .description("List the devices that share the login.")
    .addHelpText("after", "\nExample:\n  quorate devices")
    .action(loadedAction(context, () => import("./devices.ts"), "devices"))
  program
    .command("logins")
    .description("List all your logins on this machine, with their state.")
    .addHelpText("after", LOGINS_EXAMPLE)
    .action(loadedAction(context, () => import("./logins.ts"), "logins"))
}

const LOGINS_EXAMPLE = `
Give a second login a name. Every command accepts it with --account.
Logins for MCP servers are named after the server.

Example:
  quorate up --account work --issuer https://login.example --client-id my-cli
  quorate token --account work
  quorate logins`

const TOKEN_EXAMPLE = `
If a refresh would ask the server too often, it prints the current token, and explains on stderr what this token lacks. With --json,
\`unmet\` says this, and \`refreshable_at\` says when the same call will refresh.

Example:
  quorate token --header --min-ttl 60 | curl -H @- https://api.example/me
  quorate token --resource https://notes.example`

/** `refresh` and `credential`, for other programs. */
function addForPrograms(program: Command, context: () => Context): void {
  program
    .command("refresh")
    .argument("<file>", "JSON file with access_token and refresh_token")
    .description("Print a valid token from another tool's login file, refreshed there if needed.")
    .requiredOption("--client-id <id>", "the tool's client ID")
    .option("--issuer <url>", "the authorization server")
    .option("--token-endpoint <url>", "its token endpoint, if it has no metadata")
    .option("--client-secret-file <file>", "file that holds the client's secret; - for stdin")
    .option("--at <place>", "where the file has its tokens, such as /user or /accounts/0")
    .option(
      "--field <name=value>",
      "the file's name for access_token, refresh_token or expires_at, or time=local; repeatable",
      (text: string, earlier: readonly string[] | undefined) => [...(earlier ?? []), text],
    )
    .option(
      "--min-ttl <time>",
      "how long the token must still live: seconds, or 5m (default: 60)",
      durationBetween(0, 366 * DAY_MS),
    )
    .option("--rejected <token>", "a token that an API refused; - for stdin")
    .option("--force", "refresh, even though the current token is valid")
    .option("--timeout <time>", "longest wait (default: 30)", durationBetween(0, DAY_MS))
    .option("--header", "print the token as an Authorization header")
    .addHelpText("after", REFRESH_EXAMPLE)
    .action(loadedAction(context, () => import("./refresh.ts"), "refresh"))
  program
    .command("credential")
    .argument("<program>", "aws, docker, git or kubectl")
    .argument("[words...]", "the role's ARN, or the host that may get the token")
    .description("Answer another program that asks for credentials, in its own protocol.")
    .option("--id-token", "for kubectl, if the cluster wants the login's ID token (OIDC)")
    .option("--username <name>", "for git and docker, if the server wants a certain name")
    .addHelpText("after", CREDENTIAL_EXAMPLE)
    .action(async (tool: string, words: readonly string[], options: object) => {
      const { credential } = await import("./credential.ts")
      await credential(context(), [tool, ...words], options)
    })
}

const REFRESH_EXAMPLE = `
Needs no profile. All programs that refresh the file this way share one refresh, and a program that is killed loses nothing.
Authors of tools in JavaScript call \`refreshFile\` of quorate/file instead.

Example:
  quorate refresh ~/.config/my-tool/credentials.json --issuer https://login.example --client-id my-tool`

const CREDENTIAL_EXAMPLE = `
Configure the program once, then it calls this by itself:
  git      git config --global --replace-all credential.https://git.example.helper ''
           git config --global --add credential.https://git.example.helper '!quorate credential git git.example'
  kubectl  kubectl config set-credentials quorate --exec-api-version=client.authentication.k8s.io/v1beta1 \\
             --exec-command=quorate --exec-arg=credential --exec-arg=kubectl --exec-arg=--id-token
           kubectl config set-context --current --user=quorate
  aws      credential_process = quorate credential aws arn:aws:iam::123456789012:role/reader
  docker   a script docker-credential-quorate: exec quorate credential docker registry.example "$@"
           and in config.json: "credHelpers": { "registry.example": "quorate" }

Programs that want only a token (apiKeyHelper) call \`quorate token --min-ttl 300\`.`

/** `run` and `service`, which keep the login running. */
function addKeeping(program: Command, context: () => Context): void {
  program
    .command("run")
    .description("Keep the login running in the foreground, until SIGINT or SIGTERM.")
    .option("--relay", "let devices that can't connect to each other talk through this one")
    .option("--no-relay", "don't relay, although this device is a witness")
    .option("--mdns", "let devices of the local network find this one when its address has changed")
    .option("--witness", "only vote and relay. This device can never read a token again")
    .option(
      "--write-token <file>",
      "keep the access token in a file, for programs that can only read files",
    )
    .option(
      "--token-format <format>",
      "the format of that file: plain (default), header, or a template with {access_token}",
    )
    .option(
      "--token-in-place",
      "overwrite that file instead of replacing it, for containers that have only the file mounted",
    )
    .option("--until-stdin-ends", STDIN_HELP)
    // Only `quorate up` and the service use these.
    .addOption(new Option("--background").hideHelp())
    .addOption(new Option("--task").hideHelp())
    .addHelpText("after", RUN_EXAMPLE)
    .action(loadedAction(context, () => import("./run.ts"), "run"))
  const service = program
    .command("service")
    .description("Let the system start quorate, so that the login is always kept.")
    .addHelpText("after", SERVICE_EXAMPLE)
  for (const [name, description] of Object.entries(SERVICE)) {
    service
      .command(name)
      .description(description)
      .action(loadedAction(context, () => import("../up/service.ts"), name as keyof typeof SERVICE))
  }
}

/** Also for `gateway`. */
export const STDIN_HELP = "stop when stdin ends, for programs that start this one"

const RUN_EXAMPLE = `
With a witness on a machine that is always on, one of two laptops can refresh while the other one sleeps. A witness votes after its first ten
minutes. On Windows \`kill\` ends a program in the middle of its work: use --until-stdin-ends.

Example:
  quorate run --profile ~/.config/my-app/quorate
  quorate run --write-token ~/.my-tool/token.json --token-format '{"token": "{access_token}"}'
  quorate join - && quorate run --witness`

const SERVICE = {
  install: "Install the service, and start it.",
  status: "Show whether it is installed and running.",
  uninstall: "Stop the service and remove it.",
}
const SERVICE_EXAMPLE = `
This is a systemd user unit on Linux, a launch agent on macOS, and a task on Windows; the last two start when you log in. \`quorate up\` installs
it too. Repeat \`install\` when Node or quorate is in another place. The service doesn't have your shell's variables, but on Linux and macOS it
gets NODE_EXTRA_CA_CERTS and a proxy without a password.

Example:
  quorate service install`
