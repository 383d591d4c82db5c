/** Removes known secrets from what a server or another program has said, which may repeat them. */

/** Anything shorter is a name rather than a secret, and may be part of an ordinary word. */
const SECRET_LENGTH_MIN = 8

export function withoutSecrets(text: string, secrets: readonly (string | undefined)[]): string {
  return secrets
    .filter((secret): secret is string => (secret?.length ?? 0) >= SECRET_LENGTH_MIN)
    .toSorted((one, other) => other.length - one.length)
    .reduce((rest, secret) => rest.replaceAll(secret, "***"), text)
}
