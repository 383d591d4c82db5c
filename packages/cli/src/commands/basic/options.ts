/**
 * Options and help of the basic commands: `token`, `refresh`, `credential`, `run`, `service`,
 * `status`, `devices` and `logins`.
 */

import { type Command, Option } from "commander"

import { type Context, lazyCommandAction } from "../../context.ts"
import { DAY_MS, durationOptionParser } from "../../terminal/seconds.ts"
import { collectRepeatedOption } from "../devices/options.ts"

export function addBasicCommands(program: Command, context: () => Context): void {
  program
    .command("token")
    .description("Print a valid access token, refreshing it if necessary.")
    .option(
      "--min-ttl <time>",
      "minimum remaining lifetime, in seconds or with a unit such as 5m",
      durationOptionParser(0, 366 * DAY_MS),
    )
    .option(
      "--rejected <token>",
      "a token that an API rejected: the token, its sha256:HEX, or - for stdin",
    )
    .option("--cached-only", "never refresh")
    .option("--force", "refresh, even if the current token is valid")
    .option(
      "--timeout <time>",
      "maximum time to wait (default: 30)",
      durationOptionParser(0, DAY_MS),
    )
    .option("--header", "print the token as an Authorization header")
    .option("--resource <uri>", "get a token for this API (RFC 8707), if the login covers several")
    .option("--audience <name>", "like --resource, for servers that use an audience parameter")
    .option("--scope <scopes>", "limit the token to these scopes, if the login allows it")
    .addHelpText("after", TOKEN_EXAMPLE)
    .action(lazyCommandAction(context, () => import("./token.ts"), "token"))
  addForPrograms(program, context)
  addKeeping(program, context)
  program
    .command("status")
    .description("Show the account, the state of the login, and the cluster's health.")
    .option("--watch", "keep running, and update the display")
    .addHelpText("after", "\nExample:\n  quorate status --json | jq -r .stage")
    .action(lazyCommandAction(context, () => import("./status.ts"), "status"))
  program
    .command("devices")
    .description("List the devices that share the login, and this device's gateway clients.")
    .addHelpText("after", "\nExample:\n  quorate devices")
    .action(lazyCommandAction(context, () => import("./devices.ts"), "devices"))
  program
    .command("logins")
    .description("List all your logins on this machine, with their state.")
    .addHelpText("after", LOGINS_EXAMPLE)
    .action(lazyCommandAction(context, () => import("./logins.ts"), "logins"))
}

const LOGINS_EXAMPLE = `
Give a second login a name. Every command accepts it with --account.
Logins for MCP servers are named after the server.

Example:
  quorate up --account work --issuer https://login.example --client-id my-cli
  quorate token --account work
  quorate logins`

const TOKEN_EXAMPLE = `
If a refresh would exceed quorate's rate limit, the command prints the current token and explains on stderr which requirement it doesn't meet.
With --json, \`unmet\` names the requirement, and \`refreshable_at\` says when the same call will refresh.

Example:
  quorate token --header --min-ttl 60 | curl -H @- https://api.example/me
  quorate token --resource https://notes.example`

/** `refresh` and `credential`, for other programs. */
function addForPrograms(program: Command, context: () => Context): void {
  program
    .command("refresh")
    .argument("<file>", "JSON file with access_token and refresh_token")
    .description("Print a valid token from another tool's token file, refreshing it if necessary.")
    .requiredOption("--client-id <id>", "the tool's client ID")
    .option("--issuer <url>", "the authorization server")
    .option("--token-endpoint <url>", "its token endpoint, if it has no metadata")
    .option("--allow-http", "allow a --token-endpoint without TLS on another machine")
    .option("--client-secret-file <file>", "file that holds the client's secret; - for stdin")
    .option("--at <place>", "JSON Pointer to the tokens in the file, such as /user or /accounts/0")
    .option(
      "--field <name=value>",
      "the file's name for access_token, refresh_token or expires_at, or time=local; repeatable",
      collectRepeatedOption,
    )
    .option(
      "--refresh-parameter <name=value>",
      "an extra parameter for the refresh request; repeatable",
      collectRepeatedOption,
    )
    .option(
      "--min-ttl <time>",
      "minimum remaining lifetime, in seconds or with a unit such as 5m (default: 60)",
      durationOptionParser(0, 366 * DAY_MS),
    )
    .option("--rejected <token>", "a token that an API rejected; - for stdin")
    .option("--force", "refresh, even if the current token is valid")
    .option(
      "--timeout <time>",
      "maximum time to wait (default: 30)",
      durationOptionParser(0, DAY_MS),
    )
    .option("--header", "print the token as an Authorization header")
    .addHelpText("after", REFRESH_EXAMPLE)
    .action(lazyCommandAction(context, () => import("./refresh.ts"), "refresh"))
  program
    .command("credential")
    .argument("<program>", "aws, docker, git or kubectl")
    .argument("[words...]", "the role's ARN, or the host that may get the token")
    .description("Act as a credential helper for aws, docker, git or kubectl.")
    .option("--id-token", "for kubectl, if the cluster requires the login's ID token (OIDC)")
    .option("--username <name>", "for git and docker, if the server requires a specific user name")
    .addHelpText("after", CREDENTIAL_EXAMPLE)
    .action(async (tool: string, words: readonly string[], options: object) => {
      const { credential } = await import("./credential.ts")
      await credential(context(), [tool, ...words], options)
    })
}

const REFRESH_EXAMPLE = `
This command needs no profile. All processes that refresh the file this way share one refresh, and no tokens are lost if one of them is killed.
In JavaScript, call \`refreshFile\` from quorate/file instead.

Example:
  quorate refresh ~/.config/my-tool/credentials.json --issuer https://login.example --client-id my-tool`

const CREDENTIAL_EXAMPLE = `
Configure the program once, and it will call quorate whenever it needs credentials:
  git      git config --global --replace-all credential.https://git.example.helper ''
           git config --global --add credential.https://git.example.helper '!quorate credential git git.example'
  kubectl  kubectl config set-credentials quorate --exec-api-version=client.authentication.k8s.io/v1beta1 \\
             --exec-command=quorate --exec-arg=credential --exec-arg=kubectl --exec-arg=--id-token
           kubectl config set-context --current --user=quorate
  aws      credential_process = quorate credential aws arn:aws:iam::123456789012:role/reader
  docker   a script docker-credential-quorate: exec quorate credential docker registry.example "$@"
           and in config.json: "credHelpers": { "registry.example": "quorate" }

Programs that only need a token (apiKeyHelper) can call \`quorate token --min-ttl 300\`.`

/** `run` and `service`, which keep the login running. */
function addKeeping(program: Command, context: () => Context): void {
  program
    .command("run")
    .description("Run a cluster member in the foreground until it receives SIGINT or SIGTERM.")
    .option("--relay", "relay traffic between devices that can't connect directly")
    .option("--no-relay", "don't relay, even if this device is a witness")
    .option(
      "--mdns",
      "use mDNS, so that devices on the local network find this one after its address changes",
    )
    .option("--witness", "only vote and relay; this device permanently loses access to tokens")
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
    .addOption(new Option("--variable <assignments...>").hideHelp())
    .addHelpText("after", RUN_EXAMPLE)
    .action(lazyCommandAction(context, () => import("./run.ts"), "run"))
  const service = program
    .command("service")
    .description("Manage the background service that starts quorate automatically.")
    .addHelpText("after", SERVICE_EXAMPLE)
  for (const [name, description] of Object.entries(SERVICE)) {
    service
      .command(name)
      .description(description)
      .action(
        lazyCommandAction(context, () => import("../up/service.ts"), name as keyof typeof SERVICE),
      )
  }
}

/** Also for `gateway`. */
export const STDIN_HELP = "exit when stdin is closed, for use as a child process"

const RUN_EXAMPLE = `
With a witness on a machine that is always on, one of two laptops can refresh while the other one sleeps. A witness can become a voter ten seconds
after it starts, but containers that joined in the last ten minutes never form a majority by themselves. On Windows, \`kill\` allows no graceful
shutdown, so use --until-stdin-ends.

Example:
  quorate run --profile ~/.config/my-app/quorate
  quorate run --write-token ~/.my-tool/token.json --token-format '{"token": "{access_token}"}'
  quorate join - && quorate run --witness`

const SERVICE = {
  install: "Install the service, and start it.",
  status: "Show whether the service is installed and running.",
  uninstall: "Stop the service and remove it.",
}
const SERVICE_EXAMPLE = `
The service is a systemd user unit on Linux, a launch agent on macOS, and a scheduled task on Windows; the last two start when you log in.
\`quorate up\` also installs it. Run \`install\` again after moving Node or quorate. The service doesn't inherit your shell's environment,
except, on Linux and macOS, NODE_EXTRA_CA_CERTS and proxy settings that contain no password.

Example:
  quorate service install`
