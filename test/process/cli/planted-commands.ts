/** How to run each command so that it meets the planted secrets. A new command needs a line here. */

import { execFileSync } from "node:child_process"
import { join } from "node:path"

import { onTestFinished } from "vitest"

import { type Reader, secret, withQuery } from "./planted.ts"

/** What the commands are given. */
export interface Given {
  /** True if a refresh won't succeed, so that commands needn't wait for it. */
  readonly isFailing?: boolean
  readonly issuer: string
  /** The options of `init`. */
  readonly provider: readonly string[]
  readonly resource: string
  /** Token responses for `login --import`. The first is for the resource. */
  readonly logins: readonly [string, string]
  /** A token response of the public client. */
  readonly tokens: string
  /** A file for `adopt`. */
  readonly program: string
  readonly repository: string
  readonly mcpUrl: string
  readonly mcpOptions: readonly string[]
}

const LOCAL = ["--listen", "127.0.0.1:0"]

type Runs = readonly (readonly string[])[]

/** The arguments for each run of each command. The commands that end the login come last. */
export function commandsFor(given: Given): Readonly<Record<string, Runs>> {
  const { issuer, logins, mcpOptions, mcpUrl, program, provider, resource, tokens } = given
  const soon = given.isFailing ? ["--timeout", "0.3"] : []
  const client = ["--client-id", "quorate-public"]
  const tokenUrl = withQuery(`${issuer}/token`, "token_file")
  return {
    init: [provider],
    set: [["scope", "openid offline_access"]],
    token: [
      ["--force", ...soon],
      ["--resource", resource, ...soon],
    ],
    refresh: [[tokens, "--token-endpoint", tokenUrl, ...client, "--force", ...soon]],
    credential: [["kubectl"]],
    status: [[]],
    devices: [[]],
    logins: [[]],
    doctor: [[]],
    audit: [[]],
    run: [[]],
    gateway: [LOCAL],
    "gateway secret": [["phone"]],
    service: [[]],
    "service install": [[]],
    "service status": [[]],
    "service uninstall": [[]],
    invite: [LOCAL],
    join: [["no-ticket", "--key", "file"]],
    takeover: [[]],
    recover: [["--preview"]],
    harden: [["--preview"]],
    remove: [["nobody"]],
    leave: [[]],
    conformance: [["--issuer", issuer, ...client, "--import", tokens]],
    completion: [["bash"]],
    login: [
      ["--redirect-uri", withQuery("http://127.0.0.1/callback", "redirect")],
      ["--import", logins[1]],
    ],
    up: [[]],
    adopt: [[program, "--yes"]],
    release: [given.isFailing ? [program] : [program, "--yes"]],
    down: [[]],
    mcp: [
      [mcpUrl, ...mcpOptions],
      ["--http", ...LOCAL],
    ],
    "mcp login": [[mcpUrl, ...mcpOptions]],
    "mcp status": [[mcpUrl]],
    "mcp list": [[]],
    "mcp secret": [[]],
    "mcp invite": [[mcpUrl, ...LOCAL]],
    "mcp join": [[mcpUrl, ...mcpOptions]],
    witness: [[given.repository]],
    logout: [["--revoke"]],
    "mcp logout": [[mcpUrl]],
    reset: [["--yes"]],
  }
}

export async function plant({ lab: one }: Reader, mcpUrl: string): Promise<Given> {
  const { clients, issuer, revocationEndpoint, tokenEndpoint } = one.server
  const { clientId, clientSecret } = clients.basic
  const tokenUrl = withQuery(tokenEndpoint, "token_endpoint")
  const resource = withQuery("https://api.example/", "resource")
  const mint = async (resources?: readonly string[]): Promise<string> =>
    JSON.stringify(await one.server.mint({ clientId, resources }))
  const remote = `client_id = ${clientId}\nclient_secret = ${clientSecret}\ntoken_url = ${tokenUrl}`
  const repository = join(one.directory, "witness.git")
  execFileSync("git", ["init", "--quiet", "--bare", repository])
  const provider = {
    "--token-endpoint": tokenUrl,
    "--authorization-endpoint": withQuery(`${issuer}/auth`, "authorization_endpoint"),
    "--device-endpoint": withQuery(`${issuer}/device/auth`, "device_endpoint"),
    "--revocation-endpoint": withQuery(revocationEndpoint, "revocation_endpoint"),
    "--client-id": clientId,
    "--client-secret-file": one.file("secret", clientSecret ?? ""),
    "--listen": "127.0.0.1:0",
    "--key": "file",
  }
  const mcpOptions = {
    "--header": `X-Key: Key ${secret("header")}`,
    "--header-file": one.file("headers", `X-Other: ${secret("header_file")}`),
    "--client-metadata-url": withQuery(`${issuer}/client.json`, "client_metadata"),
    "--authorize-param": `api=${withQuery("https://api.example/", "parameter")}`,
    "--key": "file",
  }
  return {
    issuer,
    provider: Object.entries(provider).flat(),
    resource,
    logins: [one.file("first.json", await mint([resource])), one.file("next.json", await mint())],
    tokens: one.file("tokens.json", JSON.stringify(await one.server.mint())),
    program: one.file("rclone.conf", `[files]\ntype = box\n${remote}\ntoken = ${await mint()}\n`),
    repository,
    mcpUrl,
    mcpOptions: Object.entries(mcpOptions).flat(),
  }
}

/**
 * Runs the commands for their text and for their JSON.
 *
 * @param more returns further arguments for a command, or null to leave it out.
 * @returns the commands that have succeeded, or were stopped while they waited.
 */
export async function runAll(
  reader: Reader,
  given: Given,
  more: (name: string) => readonly string[] | null,
): Promise<readonly string[]> {
  onTestFinished(async () => {
    await reader.run(["down", ...(more("down") ?? [])])
  })
  const worked: string[] = []
  for (const [name, runs] of Object.entries(commandsFor(given))) {
    const added = more(name)
    for (const args of added === null ? [] : runs) {
      const { code } = await reader.runBoth([...name.split(" "), ...args, ...(added ?? [])])
      if (code === 0 || code === 143) worked.push(name)
    }
  }
  return worked
}

/** Moves the reader's commands to a login in a store. */
export function useStore({ environment }: Reader, url: string): void {
  const key = `${"PLANTEDkey".padEnd(43, "A")}=`
  Object.assign(environment, { QUORATE_STORE: url, QUORATE_KEY: key })
}
