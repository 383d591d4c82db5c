/**
 * Keeps the user name of an HTTPS URL out of git's arguments, which other users can read. Hosts
 * accept an access token in its place (`https://TOKEN@HOST/PATH`). git gets it in the environment.
 */

import { tryOrNull } from "../../core/base/errors.ts"
import type { GitResult } from "./run-git.ts"

type Settings = Readonly<Record<string, string>>

export class GitRemote {
  /** What must not appear in an error. */
  readonly secrets: readonly string[] = []
  readonly #address: string
  readonly #user: { readonly asName: Settings; readonly asToken: Settings } | null = null
  #isToken = false

  constructor(given: string) {
    const url = given.startsWith("https://") ? URL.parse(given) : null
    this.#address = given
    if (url === null || url.username === "") return
    const { origin, username } = url
    const user = tryOrNull(() => decodeURIComponent(username)) ?? username
    const basic = Buffer.from(`${user}:`).toString("base64")
    url.username = ""
    this.#address = url.href
    this.secrets = [username, user, basic]
    this.#user = {
      asName: { [`credential.${origin}.username`]: user },
      asToken: {
        [`http.${origin}.extraHeader`]: `Authorization: Basic ${basic}`,
        // git would send that header to the new address too.
        [`http.${origin}.followRedirects`]: "false",
      },
    }
  }

  /**
   * Runs a command that contacts the repository. The user name counts as a token if no credential
   * helper has a password for it.
   */
  async contact(
    env: NodeJS.ProcessEnv,
    run: (address: string, env: NodeJS.ProcessEnv) => Promise<GitResult>,
  ): Promise<GitResult> {
    if (this.#user === null) return run(this.#address, env)
    if (!this.#isToken) {
      const result = await run(this.#address, withSettings(env, this.#user.asName))
      if (result.isOk || !result.stderr.includes("could not read Password")) return result
    }
    const result = await run(this.#address, withSettings(env, this.#user.asToken))
    // A helper that was locked may have the password next time.
    this.#isToken = !result.stderr.includes("could not read")
    return result
  }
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
