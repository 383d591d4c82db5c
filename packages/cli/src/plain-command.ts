/**
 * Reads the command lines that scripts and other programs use all the time, such as
 * `quorate token --min-ttl 60`, without the full parser: loading that takes longer than most of
 * these commands. Everything else, and every mistake, is left to the parser in `command-line.ts`.
 */

import { defaultProfileDirectory, loginDirectory, resolveUserPath } from "#profile"
import { expandProfilePath } from "#profile/path"
import type { CredentialOptions } from "./commands/basic/credential.ts"
import type { TokenOptions } from "./commands/basic/token.ts"

export interface FastPathCommand {
  readonly name: "token" | "credential" | "status" | "devices"
  /** The other program's request, for `credential`. */
  readonly words: readonly string[]
  /** The options as the full parser would pass them to the command. */
  readonly options: TokenOptions & CredentialOptions
  readonly json: boolean
  readonly profile: string
  /** The login's name, if `--account` gave one. */
  readonly account: string | null
}

/**
 * For each option of a command: its name as the command expects it, and the function that reads its
 * value, or null if it has no value.
 */
const OPTIONS: Readonly<
  Record<FastPathCommand["name"], Readonly<Record<string, readonly [string, Read | null]>>>
> = {
  token: {
    "--min-ttl": ["minTtl", milliseconds],
    "--timeout": ["timeout", milliseconds],
    "--rejected": ["rejected", plainWord],
    "--cached-only": ["cachedOnly", null],
    "--force": ["force", null],
    "--header": ["header", null],
  },
  credential: { "--id-token": ["idToken", null], "--username": ["username", plainWord] },
  status: {},
  devices: {},
}

/** Returns null for a value that only the full parser understands, or rejects. */
type Read = (value: string) => string | number | null

function plainWord(value: string): string | null {
  return value === "" || OPTION.test(value) ? null : value
}

/**
 * Both `--min-ttl` and `--timeout` may be up to a day. The full parser knows which of them may be
 * longer.
 */
function milliseconds(value: string): number | null {
  return /^\d{1,5}$/.test(value) && Number(value) <= DAY_SECONDS ? Number(value) * 1_000 : null
}

const DAY_SECONDS = 86_400
/** Word processors turn the hyphens before an option into a dash, which the parser understands. */
const OPTION = /^[-\u2010-\u2015\u2212]/

/** The other commands only show the state of the login. */
export function needsToken({ name }: FastPathCommand): boolean {
  return name === "token" || name === "credential"
}

/** Returns null for a command line that needs the full parser. */
export function parseFastPathCommand(argv: readonly string[]): FastPathCommand | null {
  // A login in a store has no profile on this disk, so the full parser takes care of it.
  if (process.env["QUORATE_STORE"]) return null
  const name = argv.find((word) => Object.hasOwn(OPTIONS, word)) as
    | FastPathCommand["name"]
    | undefined
  if (name === undefined) return null
  const words: string[] = []
  const options: Record<string, string | number | boolean> = {}
  const named = new Map<string, string>()
  let json = false
  for (let at = 0; at < argv.length; at += 1) {
    const word = argv[at] ?? ""
    const [option, read] = OPTIONS[name][word] ?? []
    if (word === "--profile" || word === "--account") {
      const value = plainWord(argv[(at += 1)] ?? "")
      if (value === null) return null
      named.set(word, value)
    } else if (word === "--json") json = true
    else if (option !== undefined) {
      const value = read ? read(argv[(at += 1)] ?? "") : true
      if (value === null) return null
      options[option] = value
    } else if (OPTION.test(word)) return null
    else words.push(word)
  }
  if (words.shift() !== name || (name !== "credential" && words.length > 0)) return null
  const account = named.get("--account") ?? null
  const profile = profileOf(account, named.get("--profile"))
  return profile === null ? null : { name, words, options, json, profile, account }
}

function profileOf(account: string | null, profile: string | undefined): string | null {
  if (account === null) {
    const path = profile ?? (process.env["QUORATE_PROFILE"] || defaultProfileDirectory())
    return resolveUserPath(expandProfilePath(path))
  }
  // `--account` excludes `--profile` and `QUORATE_KEY`. The full parser tells the user why.
  if (profile !== undefined || process.env["QUORATE_KEY"]) return null
  return loginDirectory(account)
}
