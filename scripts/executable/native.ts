/** Loads native code that is not in a file, as inside the executable. */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"

/**
 * The system loads native code only from a file, so the code is written to one for a moment.
 *
 * @param folders are tried in turn. Many servers mount /tmp so that nothing in it can run.
 * @returns what the code exports.
 */
export function loadNative(code: Uint8Array, [folder, ...others]: readonly string[]): unknown {
  const module = { exports: {} }
  let own = ""
  try {
    own = mkdtempSync(join(folder ?? "", ".quorate-"))
    const file = join(own, "code.node")
    writeFileSync(file, code, { mode: 0o700 })
    process.dlopen(module, file)
    return module.exports
  } catch (error) {
    if (others.length === 0) throw error
    return loadNative(code, others)
  } finally {
    try {
      rmSync(own, { recursive: true, force: true })
    } catch {
      // Windows doesn't delete a file that is loaded.
    }
  }
}
