/** The members' ports, for advice about firewalls. */

import { openProfileDirectory } from "../io/machine/profile.ts"
import { type KnownPorts, NO_PORTS, readPorts } from "../session/devices/ports.ts"
import { openKey } from "../session/profile/settings.ts"

export { firewallHint, type KnownPorts, portsOf } from "../session/devices/ports.ts"

/** Never fails, like `readPorts`. */
export async function readKnownPorts(profile: string): Promise<KnownPorts> {
  const directory = openProfileDirectory(profile)
  const key = await openKey(directory).catch(() => null)
  return key === null ? NO_PORTS : readPorts(directory, key)
}
