/** Makes what a storage has said fit for a status, a log or an error. */

import { sanitizeLine } from "../../core/base/errors.ts"
import { shownIfUrl } from "../../core/base/shown-url.ts"
import { withoutSecrets } from "../../core/base/without-secrets.ts"

const LENGTH_MAX = 300
/** What git and ssh print whatever the cause is, and a host's frame around its message. */
const NOISE =
  /^(?:[=\-*@\s]*$|To |Done$|hint:|debug\d:|Warning: Permanently added|\*\* (?:WARNING: connection is not using a post-quantum|This session may be vulnerable|The server may need to be upgraded)|error:$|error: failed to push|fatal: (?:Could not read from remote|early EOF|the remote end hung up)|\S+: unexpected disconnect|Please make sure you have|and the repository exists)/

/** True for a line of git's output that says nothing about a failure. */
export function isNoise(line: string): boolean {
  return NOISE.test(line)
}

/** Returns one line of limited length, without the `secrets` and the credentials or query of any URL. */
export function storageWords(
  parts: readonly string[],
  secrets: readonly (string | undefined)[] = [],
): string {
  const words = withoutSecrets(parts.join(" "), secrets)
    .split(/\s+/)
    .filter(Boolean)
    .slice(0, LENGTH_MAX)
    // A rule in the user's configuration of git may have added credentials to the URL.
    .map((word) => shownIfUrl(withoutCredentials(word)))
  return sanitizeLine(words.join(" ")).slice(0, LENGTH_MAX)
}

function withoutCredentials(word: string): string {
  const [from, to] = [word.indexOf("//"), word.lastIndexOf("@")]
  const rest = from === -1 || to < from ? word : `${word.slice(0, from)}//${word.slice(to + 1)}`
  return rest.slice(0, LENGTH_MAX)
}
