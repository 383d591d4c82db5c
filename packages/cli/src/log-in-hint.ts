/** Says how to log in where `quorate login` alone doesn't work. */

import { readSettings } from "#admin/settings"
import { programLoginHint } from "#gateway/hints"

const IMPORT =
  "import a login, because no login page is set: `quorate adopt FILE` for a program's file, or `quorate login --import FILE` for a token response"

/** Returns null if `quorate login` is the way. */
export async function logInHint(profile: string): Promise<string | null> {
  return programLoginHint(profile) ?? ((await hasNoLoginPage(profile)) ? IMPORT : null)
}

/** True if the profile was set up with a token endpoint alone. */
export async function hasNoLoginPage(profile: string): Promise<boolean> {
  // The key may be locked or belong to an application, and a hint must not fail its command.
  const record = await readSettings(profile).catch(() => null)
  const { endpoints, settings } = record?.applications?.at(-1) ?? record?.provider ?? {}
  return settings?.issuer === null && (endpoints?.authorization ?? endpoints?.device) === undefined
}
