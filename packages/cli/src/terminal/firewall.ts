/** Names the ports that a firewall has to allow, where the user is told to connect devices. */

import { firewallHint, type KnownPorts, readKnownPorts } from "#admin/ports"
import { advisesMeeting } from "#internal/core/status/meeting"
import type { ClusterStatus } from "#api/types"

/** With a storage witness it is normal that the other devices are off, so then there is none. */
export function firewallAdvice(
  status: ClusterStatus,
  ports: KnownPorts | undefined,
): string | null {
  return ports !== undefined && advisesMeeting(status) ? firewallHint(status, ports) : null
}

/** Opens the profile's key only if {@link firewallAdvice} needs the ports. */
export async function portsFor(
  profile: string,
  status: ClusterStatus,
): Promise<KnownPorts | undefined> {
  return advisesMeeting(status) ? readKnownPorts(profile) : undefined
}

export async function readFirewallAdvice(
  profile: string,
  status: ClusterStatus,
): Promise<string | null> {
  return firewallAdvice(status, await portsFor(profile, status))
}

export function withFirewallAdvice(step: string, advice: string | null): string {
  return advice === null ? step : `${step.replace(/\.$/, "")}. ${advice}`
}
