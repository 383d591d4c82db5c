/** Builds the package from this checkout, as it would be published. */

import { execFileSync } from "node:child_process"
import { join } from "node:path"

const ROOT = join(import.meta.dirname, "..")

/**
 * Where the built package has its command, the module that `import "quorate"` loads, and the
 * program of its couriers.
 */
export const PACKAGE: Readonly<Record<"command" | "library" | "courier", string>> = {
  command: join(ROOT, "dist/lib/entry.cjs"),
  library: join(ROOT, "dist/lib/index.js"),
  courier: join(ROOT, "dist/lib/program.cjs"),
}

export function buildPackage(): void {
  // The type declarations are not built, since no measurement needs them.
  execFileSync(process.execPath, [join(ROOT, "scripts/package.ts")])
}
