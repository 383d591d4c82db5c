/** Builds the package from this checkout, as it would be published. */

import { execFileSync } from "node:child_process"
import { join } from "node:path"

const ROOT = join(import.meta.dirname, "..")

/** The built command, and the module that `import "quorate"` loads. */
export const PACKAGE: Readonly<Record<"command" | "library", string>> = {
  command: join(ROOT, "dist/lib/entry.cjs"),
  library: join(ROOT, "dist/lib/index.js"),
}

export function buildPackage(): void {
  // The type declarations are not built, since no measurement needs them.
  execFileSync(process.execPath, [join(ROOT, "scripts/package.ts")])
}
