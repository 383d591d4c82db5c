/** The file by which a profile's processes tell each other that the user has logged out. */

import { randomUUID } from "node:crypto"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { tryOrNull } from "../../../core/base/errors.ts"

/** It stays when the profile is erased, because a login may not have read it yet. */
const LOGOUT_FILE = "logged-out"

/** See `LogoutMark` in `features/login/logouts.ts`. A logout must also work on a full disk. */
export function profileLogoutMark(profile: string): {
  read(): string | null
  change(prefix: string): void
} {
  const path = join(profile, LOGOUT_FILE)
  return {
    read: () => tryOrNull(() => readFileSync(path, "utf8")),
    change: (prefix) =>
      void tryOrNull(() => writeFileSync(path, `${prefix} ${randomUUID()}`, { mode: 0o600 })),
  }
}
