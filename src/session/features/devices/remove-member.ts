/** Removes a device from the cluster, and revokes the login first if it was compromised. */

import { publicKeyFromMemberId } from "../../../core/refresh/state/member-id.ts"
import type { Coordinator, MemberStatus } from "../../../core/ports/coordinator.ts"
import { keepAliveDuring } from "../../../io/machine/keep-alive.ts"
import type { SessionProvider } from "../provider/session-provider.ts"
import { membersWithUnknownInviter, removeInvited } from "./remove-invited.ts"
import type { Removal, RemovalOptions } from "../../contracts/types.ts"
import { waitForFirstVotes } from "./witness-setup.ts"

interface RemovalDependencies {
  readonly coordinator: Coordinator
  readonly provider: SessionProvider
  readonly closed: AbortSignal
  /** See `SessionHandover.removeStolen`. */
  readonly beforeRemoval?: (() => Promise<void>) | undefined
}

/** See `Session.removeMember`. */
export async function removeMember(
  id: string,
  options: RemovalOptions,
  { beforeRemoval, closed, coordinator, provider }: RemovalDependencies,
): Promise<Removal> {
  const { compromised = false, holderIsGone = compromised } = options
  // A recovery gives each device a new ID, and another one when it comes back.
  const find = (): MemberStatus | undefined =>
    coordinator
      .status()
      .members.find((member) => publicKeyFromMemberId(member.id) === publicKeyFromMemberId(id))
  if (find() === undefined) await keepAliveDuring(coordinator.readNews())
  const known = find()
  const settings = provider.hasMoved ? provider.settings() : coordinator.provider()
  const isPublic = settings === null || settings.clientAuthentication === "none"
  const knowsClientSecret = known?.capability === "full" && !isPublic
  // No device knows another one's standby login, but one here suggests that the user makes them.
  const { standby } = coordinator.status()
  const mayHaveStandby =
    known?.capability === "full" && (standby === "ready" || standby === "active")
  // Revoking comes first, because it needs no quorum and every minute counts.
  const isRevoked =
    compromised &&
    known !== undefined &&
    (await keepAliveDuring(coordinator.run("revoke", { compromised })))
  await beforeRemoval?.()
  const isCovered = await keepAliveDuring(
    coordinator.run("remove", { member: known?.id ?? id, holderIsGone }),
  )
  const invited = await keepAliveDuring(
    removeInvited(coordinator, id, { ...options, holderIsGone }),
  )
  // The device that replaces a voter works alone only once it has the vote.
  if (known?.role === "voter" && known.capability === "full" && !compromised)
    await waitForFirstVotes(coordinator, closed).catch(() => {})
  const unclear = compromised ? membersWithUnknownInviter(coordinator.status(), options.keep) : []
  return {
    revoked: compromised ? isRevoked && isCovered === true && !mayHaveStandby : null,
    ...(knowsClientSecret ? { knowsClientSecret } : {}),
    ...(invited.length === 0 ? {} : { invited }),
    ...(unclear.length === 0 ? {} : { unclear: unclear.map(({ id, name }) => ({ id, name })) }),
  }
}
