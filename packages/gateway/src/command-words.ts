/**
 * Translates hints of the library into commands. A hint names methods and options, and it may come
 * from another program's process. It is translated where a user reads it in a terminal.
 */

/** What the command says instead of the text between backticks in a hint. */
export const CLI_HINT_REPLACEMENTS: Readonly<Record<string, string>> = {
  "openSession({ profile, provider })": "`quorate up`",
  "joinCluster()": "`quorate join`",
  "login()": "`quorate login`",
  "login({ standby: true })": "`quorate login --standby`",
  "login(tokens)": "`quorate login --import FILE|-`",
  "takeRedirect()": "its prompt",
  "logout()": "`quorate logout`",
  "leave()": "`quorate leave`",
  "status()": "`quorate status`",
  "status().members": "`quorate devices`",
  'getToken({ mode: "force" })': "`quorate token --force`",
  "takeOver()": "`quorate takeover`",
  "recover()": "`quorate recover`",
  "setProvider()": "`quorate init`",
  "invite()": "`quorate invite`",
  "invite({ dial })": "`quorate invite --dial HOST:PORT`",
  "setWitnessStorage(url, { vote: true })": "`quorate witness URL --vote`",
  "removeMember()": "`quorate remove`",
  "gateway.secret": "`quorate gateway secret NAME`",
  discardLogin: "--discard-login",
  holderIsGone: "--holder-is-gone",
  compromised: "--compromised",
  profile: "--profile",
  'key: "file"': "--key file",
  'mode: "cached-only"': "--cached-only",
  'mode: "force"': "--force",
  'way: "browser"': "`quorate login --browser`",
  'way: "device"': "`quorate login --device`",
  dpop: "--dpop",
  targets: "--target",
  resource: "--resource",
  refreshParameters: "--refresh-parameter NAME=VALUE",
  redirectUri: "`quorate login --redirect-uri URI`",
  issuer: "`quorate up --issuer URL`",
  scope: "`quorate up --scope SCOPES`",
  clientId: "`quorate up --client-id ID`",
  clientSecret: "`quorate up --client-secret-file FILE`",
  clientAuthentication:
    "`quorate init --issuer URL --client-id ID --client-secret-file FILE --client-authentication METHOD`",
  provider: "`quorate up --issuer URL --client-id ID`",
  "{ tokenEndpoint, authorizationEndpoint }":
    "`quorate init --issuer URL --client-id ID --token-endpoint URL --authorization-endpoint URL`",
}

/** Returns a hint of the library in the words of the command. */
export function rewriteHintForCli(hint: string): string {
  return hint
    .replaceAll(/`([^`]+)`/g, (whole, name: string) => CLI_HINT_REPLACEMENTS[name] ?? whole)
    .replaceAll(
      /\b(c|C)all `quorate /g,
      (_, c: string) => `${c === "c" ? "run" : "Run"} \`quorate `,
    )
    .replace(
      "run `quorate logout` to end the login, then delete the profile",
      "run `quorate reset`",
    )
    .replace("--dial HOST:PORT` there", "$&, or `quorate invite --ssh HOST`")
    .replace("set `cluster.mdns` on each", "run `quorate up` on each at the same time")
    .replace(
      "device, and join with that ticket",
      "device (`quorate invite`), then run `quorate up` here",
    )
}
