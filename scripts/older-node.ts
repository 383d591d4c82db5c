/**
 * Replaces `URL.parse`, which Node 18 doesn't have. `token-file.ts` puts this into `quorate/file`.
 */
export function parseUrl(text: string, base?: string): URL | null {
  try {
    return new URL(text, base)
  } catch {
    return null
  }
}
