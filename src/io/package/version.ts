/** The version of this package. */

import { readFileSync } from "node:fs"

/** `scripts/bundle.ts` sets this, because a bundled application doesn't contain `package.json`. */
declare const QUORATE_VERSION: string | undefined

/** Such as `1.2.3`. */
export function packageVersion(): string {
  if (typeof QUORATE_VERSION === "string") return QUORATE_VERSION
  const text = readFileSync(new URL("../../../package.json", import.meta.url), "utf8")
  return (JSON.parse(text) as { readonly version: string }).version
}
