/** The members' ports, for advice about firewalls. */

import { awaitLazyImport } from "../core/base/late.ts"
import { openProfileDirectory } from "../io/machine/profile.ts"
import { type KnownPorts, NO_PORTS } from "../session/features/devices/ports.ts"
import { openKey } from "../session/profile/setup/settings.ts"

export { firewallHint, type KnownPorts, portsOf } from "../session/features/devices/ports.ts"

/** Never fails, like `readPorts`. */
export async function readKnownPorts(profile: string): Promise<KnownPorts> {
  const directory = openProfileDirectory(profile)
  const key = await openKey(directory).catch(() => null)
  if (key === null) return NO_PORTS
  const { readPorts } = await awaitLazyImport(import("../session/features/devices/saved-ports.ts"))
  return readPorts(directory, key)
}
