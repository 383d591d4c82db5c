/**
 * Keeps the user name of an HTTPS URL out of git's arguments, which other users can read. Hosts
 * accept an access token in its place (`https://TOKEN@HOST/PATH`). git gets it in the environment.
 */

import { tryOrNull } from "../../core/base/errors.ts"
import { StorageError, type StorageProtocol } from "../../core/ports/witness-storage.ts"
import { hasUnencodedCredentials, proxyOf } from "../http/proxy.ts"
import { isLocalPath } from "./local-path.ts"
import type { GitResult } from "./run-git.ts"

type Settings = Readonly<Record<string, string>>

/** git has wanted credentials and got none. `credential.interactive=never` has its own words. */
const NO_PASSWORD = /could not read (?:Username|Password)|unable to get password/
const UNENCODED_PROXY =
  "the user name or password in HTTPS_PROXY needs percent-encoding, such as %23 for # and %2F for /"

export class GitRemote {
  /** The URL without a user name that may be a token. */
  readonly address: string
  /** What must not appear in an error. */
  readonly secrets: readonly string[] = []
  /** The ways to present the user name, in the order in which they are tried. */
  readonly #ways: readonly Settings[] = []
  /** The index of the way that has worked last. */
  #first = 0

  constructor(given: string) {
    const url = given.startsWith("https://") ? URL.parse(given) : null
    this.address = given
    if (url === null || url.username === "") return
    const { origin, username } = url
    const user = tryOrNull(() => decodeURIComponent(username)) ?? username
    // GitHub takes a token as the user name. GitLab takes it only as the password.
    const basics = [`${user}:`, `oauth2:${user}`].map((one) => Buffer.from(one).toString("base64"))
    url.username = ""
    this.address = url.href
    this.secrets = [username, user, ...basics]
    this.#ways = [
      { [`credential.${origin}.username`]: user },
      ...basics.map((basic) => ({
        [`http.${origin}.extraHeader`]: `Authorization: Basic ${basic}`,
        // git would send that header to the new address too.
        [`http.${origin}.followRedirects`]: "false",
      })),
    ]
  }

  /**
   * Runs a command that contacts the repository. The user name counts as a token if no credential
   * helper has a password for it.
   */
  async contact(
    env: NodeJS.ProcessEnv,
    run: (address: string, env: NodeJS.ProcessEnv) => Promise<GitResult>,
  ): Promise<GitResult> {
    // git would print the password's beginning, or connect to the user name as if it were a host.
    // It does understand a backslash, as in `DOMAIN\user`.
    if (hasUnencodedCredentials(proxyOf(this.address, env) ?? "", /[#/?]/))
      throw new StorageError("git_failed", UNENCODED_PROXY)
    for (let index = this.#first; ; index += 1) {
      const way = this.#ways[index]
      const result = await run(this.address, way === undefined ? env : withSettings(env, way))
      const lacksPassword = !result.isOk && NO_PASSWORD.test(result.stderr)
      // A helper that was locked may have the password next time.
      this.#first = lacksPassword ? 0 : index
      if (!lacksPassword || index + 1 >= this.#ways.length) return result
    }
  }
}

/** Returns null for a path. */
export function protocolOf(url: string): StorageProtocol | null {
  if (isLocalPath(url)) return null
  return /^https?:\/\//.test(url) ? "HTTPS" : "SSH"
}

/** This variable is how `git -c` passes settings on. `GIT_CONFIG_COUNT` would need git 2.31. */
function withSettings(env: NodeJS.ProcessEnv, settings: Settings): NodeJS.ProcessEnv {
  const added = Object.entries(settings).map(([name, value]) => shellWord(`${name}=${value}`))
  const all = [env["GIT_CONFIG_PARAMETERS"] ?? "", ...added].join(" ").trim()
  return { ...env, GIT_CONFIG_PARAMETERS: all }
}

/** Quotes a word for a POSIX shell, or for git. */
export function shellWord(word: string): string {
  return `'${word.replaceAll("'", String.raw`'\''`)}'`
}
