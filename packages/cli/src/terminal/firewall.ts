/** Names the ports that a firewall has to allow, where the user is told to connect devices. */

import { firewallHint, type KnownPorts, readKnownPorts } from "#admin/ports"
import { advise, advisesMeeting, afterWaiting } from "#internal/core/status/advice"
import { absentDevices } from "#internal/core/status/devices"
import type { ClusterStatus } from "#api/types"

/** With a storage witness it is normal that the other devices are off, so then there is none. */
export function firewallAdvice(
  status: ClusterStatus,
  ports: KnownPorts | undefined,
): string | null {
  return ports !== undefined && awaitsDevice(status) ? firewallHint(status, ports) : null
}

/** Opens the profile's key only if {@link firewallAdvice} needs the ports. */
export async function portsFor(
  profile: string,
  status: ClusterStatus,
): Promise<KnownPorts | undefined> {
  return awaitsDevice(status) ? readKnownPorts(profile) : undefined
}

export async function readFirewallAdvice(
  profile: string,
  status: ClusterStatus,
): Promise<string | null> {
  return firewallAdvice(status, await portsFor(profile, status))
}

function awaitsDevice(status: ClusterStatus): boolean {
  if (absentDevices(status).length === 0) return false
  return advisesMeeting(advise(status.quorum ? status : afterWaiting(status)))
}

export function withFirewallAdvice(step: string, advice: string | null): string {
  return advice === null ? step : `${step.replace(/\.$/, "")}. ${advice}`
}
