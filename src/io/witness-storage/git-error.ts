/** Finds out why a fetch or a push has failed, from what git, ssh and the host have printed. */

import { StorageError, type StorageProblem } from "../../core/ports/witness-storage.ts"
import { RateLimitError } from "./rate-limit.ts"
import type { GitResult } from "./run-git.ts"
import { storageWords } from "./words.ts"

/** The cause is in the last lines. A host may print a banner before them. */
const LINES_MAX = 4
const RATE_LIMIT = /(?:error:|HTTP) 429/
const SSH_DENIAL = /Permission denied \(|Too many authentication failures/
/** The first match counts. Whatever else the host says is a refusal. */
const PROBLEMS: readonly (readonly [RegExp, StorageProblem])[] = [
  [/Host key verification failed/, "unknown_host"],
  [/^ssh: (?:connect to host|Could not resolve)/m, "unreachable"],
  [
    /does not appear to be a git repository|repository .*(?:not found|does not exist)|project .*could not be found/i,
    "not_found",
  ],
  [
    /denied|Authentication fail|could not read (?:Username|Password)|(?:error:|HTTP) 40[13]|read.only|not allowed to push|key has expired/i,
    "denied",
  ],
  [/(?:error:|HTTP) 5\d\d|cannot lock ref/, "unavailable"],
  [/\[remote rejected\]|(?:error:|HTTP) [34]\d\d|remote error/, "refused"],
  [
    /unable to access|RPC failed|Connection (?:closed|reset|timed out|to \S+ closed)|closed by remote host|not responding|Broken pipe|exchange_identification|mux_client|cannot run|not found$/m,
    "unreachable",
  ],
]
/** What git and ssh print whatever the cause is, and a host's frame around its message. */
const NOISE =
  /^(?:[=\-*@\s]*$|To |Done$|hint:|debug\d:|Warning: Permanently added|error: failed to push|fatal: (?:Could not read from remote|early EOF|the remote end hung up)|\S+: unexpected disconnect|Please make sure you have|and the repository exists)/

/** SSH has accepted none of the user's keys. A connection that is open already needs none. */
export class SshDenial extends StorageError {
  constructor(detail: string) {
    super("denied", detail)
  }
}

/** @param secrets are removed from the error. */
export function gitError({ stderr, stdout }: GitResult, secrets: readonly string[]): StorageError {
  const lines = `${stderr}\n${String(stdout)}`
    .split(/[\r\n]/)
    // `git push --porcelain` prints a flag and the refs before the reason.
    .map((line) => line.replace(/^(?:remote:|!\t\S+\t)/, "").trim())
    .filter((line) => !NOISE.test(line))
  const text = lines.join("\n")
  if (RATE_LIMIT.test(text)) return new RateLimitError(storageWords(lines, secrets))
  if (text === "") return new StorageError("unreachable", "the connection was closed")
  const [pattern, problem = "refused"] = PROBLEMS.find(([one]) => one.test(text)) ?? []
  // ssh prints a long warning before that line. A host explains itself before git's own line.
  const cause = problem === "unknown_host" ? lines.filter((line) => pattern?.test(line)) : lines
  const detail = storageWords(cause.slice(-LINES_MAX), secrets)
  const isSshDenial = problem === "denied" && SSH_DENIAL.test(text)
  return isSshDenial ? new SshDenial(detail) : new StorageError(problem, detail)
}
