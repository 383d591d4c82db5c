/** Options and help of the commands that begin and end a login: `init`, `login`, `logout`. */

import { type Command, Option } from "commander"

import { type Context, lazyCommandAction } from "../../context.ts"

export function addLoginCommands(program: Command, context: () => Context): void {
  addInit(program, context)
  program
    .command("set")
    .description("Change a setting without logging in again.")
    .argument("<setting>", "replay-policy or scope, on all devices; listen or notify, on this one")
    .argument("<value>", "the new value, in the same format as for `quorate init`")
    .argument("[arguments...]", "for notify: the program's first arguments")
    .addHelpText("after", SET_EXAMPLE)
    .action(lazyCommandAction(context, () => import("./set.ts"), "set"))
  addLogin(program, context)
  program
    .command("logout")
    .description("Log out on every device and revoke the grant.")
    .option("--keep-grant", "don't revoke the grant at the authorization server")
    .option("--revoke", "revoke the grant even if the login was imported (RFC 7009)")
    .addHelpText("after", LOGOUT_EXAMPLE)
    .action(lazyCommandAction(context, () => import("./logout.ts"), "logout"))
}

function addInit(program: Command, context: () => Context): void {
  program
    .command("init")
    .description("Set up a profile for one client of one authorization server.")
    .option("--issuer <url>", "issuer URL of the authorization server (RFC 8414)")
    .option("--token-endpoint <url>", "its token endpoint, if it has no discovery document")
    .option(
      "--authorization-endpoint <url>",
      "its authorization endpoint, if its metadata omits it",
    )
    .option(
      "--device-endpoint <url>",
      "its device authorization endpoint, if its metadata omits it",
    )
    .option("--revocation-endpoint <url>", "its revocation endpoint, if its metadata omits it")
    .option("--client-id <id>", "ID of the registered client")
    .option(
      "--client-secret-file <file>",
      "file with the client secret; must be readable only by you",
    )
    .addOption(
      new Option(
        "--client-authentication <method>",
        "how the secret is sent (default: as the server's metadata says, otherwise client_secret_basic)",
      ).choices(SECRET_METHODS),
    )
    .option(
      "--scope <scopes>",
      "scopes to request at login; many servers issue a refresh token only with offline_access",
    )
    .option("--replay-policy <policy>", REPLAY_HELP)
    .option("--listen <address...>", LISTEN_HELP)
    .option("--key <place>", KEY_HELP)
    .addHelpText("after", INIT_EXAMPLE)
    .action(lazyCommandAction(context, () => import("./init.ts"), "init"))
}

/** RFC 6749 §2.3.1. */
const SECRET_METHODS = ["client_secret_basic", "client_secret_post"]
const REPLAY_HELP =
  "what the server does if a refresh token is used twice (default: the known policy of the server, otherwise strict): strict, reject, multi-use, confirm, " +
  "idempotent or grace:SECONDS[:same|:new]"
const LISTEN_HELP =
  "address to listen on: a port, HOST:PORT or a multiaddr; repeatable (default: a free port on all addresses)"
const KEY_HELP =
  "where to store the profile's encryption key: keychain, file, or helper:/PATH of a credential helper such as " +
  "docker-credential-pass (default: the keychain, or a file if there is none)"
const INIT_EXAMPLE = `
You can rerun this command with different settings until you log in. After that, it only changes the client secret (on all devices) and
this device's endpoints; use \`quorate set\` for other settings. A device that joined only needs \`init\` if you want to log in there.
quorate recognises about 30 servers by their URL. It fills in settings that their metadata lacks, and prints them.

Example:
  quorate init --issuer https://login.example --client-id my-cli --listen 4001
  quorate set notify -- notify-send --app-name=quorate`

const SET_EXAMPLE = `
To correct the server or the client, run \`quorate init\` again before the first login. After a login, run \`quorate reset\` first.
\`notify\` names a program, or \`off\`. The background process runs it once when the login needs you, as after a revocation, and adds a title and a text as its last arguments.

Example:
  quorate set replay-policy multi-use
  quorate set listen 4001`

function addLogin(program: Command, context: () => Context): void {
  program
    .command("login")
    .description("Log in once for all your devices.")
    .option("--browser", "use a browser (authorization code with PKCE, RFC 8252)")
    .option("--device", "enter a code on any device (device authorization grant, RFC 8628)")
    .option("--redirect-uri <uri>", "redirect URI, if the server only accepts the registered one")
    .option("--resource <uri...>", RESOURCE_HELP)
    .option("--target <target...>", TARGET_HELP)
    .option(
      "--parameter <name=value...>",
      "extra parameter for the authorization request, such as login_hint",
    )
    .option(
      "--refresh-parameter <name=value...>",
      "extra parameter for each refresh, if the server needs it",
    )
    .option(
      "--client-key-file <file>",
      "the client's private key (private_key_jwt); must be readable only by you",
    )
    .option(
      "--dpop",
      "request sender-constrained tokens (DPoP, RFC 9449), if the server requires them",
    )
    .option(
      "--standby",
      "create a second login for this device only, used while it can't reach the others",
    )
    .option(
      "--import <file>",
      "import a token response with a refresh_token (RFC 6749 5.1); - for stdin",
    )
    .addHelpText("after", LOGIN_EXAMPLE)
    .action(lazyCommandAction(context, () => import("./login.ts"), "login"))
}

const RESOURCE_HELP = "the API that the tokens are for, by its resource URI (RFC 8707)"
const TARGET_HELP =
  "an API for which you can get separate tokens later: its URI, audience=NAME or scope=SCOPES; repeatable"
const LOGIN_EXAMPLE = `
By default, the command opens the browser if there is a display. Otherwise it shows a device code, or prints a URL for any browser and asks for the address on which that browser ends. Set BROWSER to
choose a browser. Register http://127.0.0.1:8400/callback as the redirect URI, or pass your own with --redirect-uri. For providers that only accept
localhost, register http://localhost:8400/callback. If port 8400 is in use, quorate picks a free port, which some servers reject.
An imported response may contain an expiry time (expires_at, expiry, ...). Otherwise expires_in counts from its issue time, or from the file's.
--standby works without the other devices, and takes the scope, parameters, targets and keys from the shared login. If the server allows
only one grant per user and client, a standby login revokes the shared one. It is refused where that is known.

Example:
  quorate login
  quorate login --standby
  my-login-tool --print-json | quorate login --import -`

const LOGOUT_EXAMPLE = `
The command revokes the grant at the authorization server (RFC 7009), and tells you if the server doesn't confirm. An imported login is not
revoked, because another tool may still use it. Devices that are offline log out when they reconnect.

Example:
  quorate logout`
