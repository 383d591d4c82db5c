/** The membership commands, remedies and refreshes that `search.ts` combines. */

import { isStorageWitness } from "../../../src/core/refresh/state/member-id.ts"
import { isOlder } from "../../../src/core/refresh/types.ts"
import type { Removal, RemovalOptions } from "../../../src/session/contracts/types.ts"
import type { Device } from "../availability/device.ts"
import type { Scenario } from "../scenario/scenario.ts"
import { isAlone } from "../story/invariants.ts"
import type { SimulatedMember } from "../world/watch.ts"

/** What the acts have done, as the user knows it. */
export interface Effects {
  /** The grants whose logins have succeeded, oldest first. */
  readonly logins: number[]
  /** The grants that the user may have asked to revoke. */
  readonly disowned: Set<number>
  /** The devices that have left or have become witnesses, and were told that this has worked. */
  readonly retired: Set<Device>
  /** The devices that another one has removed. */
  readonly removed: Set<Device>
  hasRecovered: boolean
  /** True once the user has asked for that. The devices may then have to meet. */
  hasRemovedStorage: boolean
}

export interface Actor {
  readonly home: Scenario
  readonly device: Device
  readonly other: Device
  readonly effects: Effects
}

/** The server takes this long, so that the other act finds the refresh lock taken. */
const SLOW_MS = 2_000

/** An act may fail with a `QuorateError`. Any other error is a broken rule. */
export const ACTS: Readonly<Record<string, (actor: Actor) => Promise<unknown>>> = {
  refreshes: ({ device, home }) => {
    home.world.setRoute({ slowMs: SLOW_MS })
    return device.application.session.getToken({ mode: "force", timeoutMs: 5 * SLOW_MS })
  },
  "takes over": ({ device }) => device.application.session.takeOver(),
  recovers: async ({ device, effects }) => {
    const { type } = await device.application.session.recover()
    effects.hasRecovered ||= type === "possible"
  },
  "logs in": async ({ device, effects, home }) => {
    effects.logins.push((await home.startLogin(device)).family)
  },
  revokes: (actor) =>
    revoking(actor, actor.effects.logins.slice(-1), () =>
      actor.device.application.session.logout({ revoke: true }),
    ),
  leaves: async (actor) => {
    await actor.device.application.session.leave()
    actor.device.losePower()
    retired(actor)
  },
  "becomes a witness": async (actor) => {
    await actor.device.application.session.becomeWitness()
    retired(actor)
  },
  "removes the other": (actor) => removeOther(actor, {}),
  "gives the other up": (actor) => removeOther(actor, { holderIsGone: true }),
  "reports the other stolen": (actor) =>
    revoking(actor, [...actor.effects.logins], () => removeOther(actor, { compromised: true })),
  "removes the storage": async ({ device, effects }) => {
    effects.hasRemovedStorage = true
    const witness = device.status().members.find(({ id }) => isStorageWitness(id))
    if (witness !== undefined) await device.application.session.removeMember(witness.id)
  },
}

/** @throws Error if the device has taken the only working token of a cluster that goes on. */
function retired({ device, effects, home }: Actor): void {
  const wasDismissed = effects.hasRecovered || effects.removed.size > 0
  effects.retired.add(device)
  const { replicas, server } = home.world
  const [pair] = home.record.pairs.recordedWith(server.currentOf(home.family))
  if (wasDismissed || pair?.request.member !== device.member || server.isRevoked(home.family))
    return
  const lacksIt = (one: SimulatedMember): boolean => {
    const { epoch, pair: logged } = home.state(one)
    return isOlder({ epoch, generation: logged?.generation ?? 0 }, pair)
  }
  // A witness stays on, and passes its log to the others.
  if (replicas.filter((one) => one !== device.member || device.isOn).every(lacksIt))
    throw new Error(`${device.name} has retired with ${pair.refreshToken}, which no log has`)
}

async function removeOther(
  { device, effects, other }: Actor,
  options: RemovalOptions,
): Promise<Removal> {
  const removal = await device.application.session.removeMember(other.member.id, options)
  effects.removed.add(other)
  return removal
}

/** `revoked: true` must mean that none of these grants works any more. */
async function revoking(
  { effects, home }: Actor,
  grants: readonly number[],
  revoke: () => Promise<Pick<Removal, "revoked">>,
): Promise<void> {
  const { pairs } = home.record
  const { server } = home.world
  // A revocation also ends a login that overlaps it.
  const { revoked } = await revoke().finally(() => {
    for (let family = 1; family <= home.family; family += 1) effects.disowned.add(family)
  })
  // No log shows a refresh without the lock, or one in a cluster that a recovery has left.
  const isHidden = (family: number): boolean =>
    effects.hasRecovered ||
    pairs.recordedWith(server.currentOf(family)).some(({ request }) => isAlone(request))
  const living = grants.find((family) => !server.isRevoked(family) && !isHidden(family))
  if (revoked === true && living !== undefined && home.family === grants.at(-1))
    throw new Error(`the result is "revoked", but ${server.currentOf(living)} works`)
}
