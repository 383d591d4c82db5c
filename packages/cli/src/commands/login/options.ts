/** Options and help of the commands that begin and end a login: `init`, `login`, `logout`. */

import { type Command, Option } from "commander"

import { type Context, loadedAction } from "../../context.ts"

export function addLoginCommands(program: Command, context: () => Context): void {
  addInit(program, context)
  program
    .command("set")
    .description("Change a setting without a new login.")
    .argument("<setting>", "replay-policy or scope, on all devices; listen, on this one")
    .argument("<value>", "the new value, written as for `quorate init`")
    .addHelpText("after", SET_EXAMPLE)
    .action(loadedAction(context, () => import("./set.ts"), "set"))
  addLogin(program, context)
  program
    .command("logout")
    .description("End the login on every device and at the server.")
    .option("--keep-grant", "don't end it at the server")
    .option("--revoke", "end it at the server even if it was imported (RFC 7009)")
    .addHelpText("after", LOGOUT_EXAMPLE)
    .action(loadedAction(context, () => import("./logout.ts"), "logout"))
}

function addInit(program: Command, context: () => Context): void {
  program
    .command("init")
    .description("Set up a profile for one client of one authorization server.")
    .option("--issuer <url>", "issuer of the authorization server (RFC 8414)")
    .option("--token-endpoint <url>", "its token endpoint, if it has no discovery document")
    .option("--authorization-endpoint <url>", "its login page, if its metadata does not name it")
    .option(
      "--device-endpoint <url>",
      "its device authorization endpoint, if its metadata does not name it",
    )
    .option(
      "--revocation-endpoint <url>",
      "its revocation endpoint, if its metadata does not name it",
    )
    .option("--client-id <id>", "the registered client")
    .option("--client-secret-file <file>", "file with the client's secret, which only you may read")
    .addOption(
      new Option(
        "--client-authentication <method>",
        "how the secret is sent (default: as the server's metadata says, otherwise client_secret_basic)",
      ).choices(SECRET_METHODS),
    )
    .option(
      "--scope <scopes>",
      "what to ask for at login; many servers give a refresh token only for offline_access",
    )
    .option("--replay-policy <policy>", REPLAY_HELP)
    .option("--listen <address...>", LISTEN_HELP)
    .option("--key <place>", KEY_HELP)
    .addHelpText("after", INIT_EXAMPLE)
    .action(loadedAction(context, () => import("./init.ts"), "init"))
}

/** RFC 6749 §2.3.1. */
const SECRET_METHODS = ["client_secret_basic", "client_secret_post"]
const REPLAY_HELP =
  "what the server does if a refresh token is used twice (default: the known policy of the server, otherwise strict): strict, reject, multi-use, confirm, " +
  "idempotent or grace:SECONDS[:same|:new]"
const LISTEN_HELP =
  "where other devices reach this one: a port, HOST:PORT or a multiaddr; repeatable (default: a free port on all addresses)"
const KEY_HELP =
  "where the key of the profile's files is kept: keychain, file, or helper:/PATH of a credential helper such as " +
  "docker-credential-pass (default: the keychain, or a file if there is none)"
const INIT_EXAMPLE = `
You can repeat this command with other settings until you have logged in. After that it only changes the client's secret, on all devices, and
this device's endpoints. \`quorate set\` changes other settings. A device that joined only needs \`init\` if you want to log in there.
quorate knows about 30 servers by their address. It adds what their metadata lacks, and prints that.

Example:
  quorate init --issuer https://login.example --client-id my-cli --listen 4001`

const SET_EXAMPLE = `
To correct the server or the client, run \`quorate init\` again before the first login. After a login run \`quorate reset\` first.

Example:
  quorate set replay-policy multi-use
  quorate set listen 4001`

function addLogin(program: Command, context: () => Context): void {
  program
    .command("login")
    .description("Log in, for all your devices.")
    .option("--browser", "in the browser of this machine (authorization code with PKCE, RFC 8252)")
    .option("--device", "with a code that is typed in on any device (RFC 8628)")
    .option(
      "--redirect-uri <uri>",
      "where the server sends the browser after the login, if only a registered address is allowed",
    )
    .option("--resource <uri...>", RESOURCE_HELP)
    .option("--target <target...>", TARGET_HELP)
    .option(
      "--parameter <name=value...>",
      "extra parameter for the server's login page, such as login_hint",
    )
    .option(
      "--refresh-parameter <name=value...>",
      "extra parameter for each refresh, if the server needs it",
    )
    .option(
      "--client-key-file <file>",
      "the client's private key (private_key_jwt), which only you may read",
    )
    .option("--dpop", "bind the tokens to a key of this login (RFC 9449), if the server wants it")
    .option("--standby", "a second login for this device only, used while it has no quorum")
    .option("--import <file>", "a token response with a refresh_token (RFC 6749 5.1); - for stdin")
    .addHelpText("after", LOGIN_EXAMPLE)
    .action(loadedAction(context, () => import("./login.ts"), "login"))
}

const RESOURCE_HELP = "the API that the tokens are for, by its resource URI (RFC 8707)"
const TARGET_HELP =
  "an API for which you can get separate tokens later: its URI, audience=NAME or scope=SCOPES; repeatable"
const LOGIN_EXAMPLE = `
Without an option it uses the browser if there is a display, otherwise a code if the server offers one. BROWSER can name another browser.
Register http://127.0.0.1:8400/callback at the server as redirect URI, or name yours with --redirect-uri. At services that take only localhost
it is http://localhost:8400/callback. If another program uses port 8400, the login takes a free port, which some servers refuse.
An imported response may say when it expires (expires_at, expiry, ...). Otherwise expires_in counts from now.
--standby works without the other devices, and takes the scope, targets and keys from the shared login. If the server allows only one login
for each user and client, it ends the shared one.

Example:
  quorate login
  quorate login --standby
  my-login-tool --print-json | quorate login --import -`

const LOGOUT_EXAMPLE = `
This also ends the login at the server (RFC 7009), unless it was imported, because another tool may still use it. If the server doesn't
confirm, the command says so. Devices that are away end the login as soon as they can be reached.

Example:
  quorate logout`
