/** A member of a simulated cluster whose messages the test writes itself. */

import type { Transport, WireMessage } from "../../src/core/ports/transport.ts"
import type { Scenario } from "../../cluster/simulate/scenario/scenario.ts"

/** From now on the test speaks for this member instead of quorate. */
export async function speakFor(cluster: Scenario, at: number): Promise<Transport> {
  cluster.waive(1, "the test forges Raft messages")
  cluster.member(at).crash()
  const transport = cluster.world.network.transport(cluster.member(at).id)
  await transport.start({ message: () => {}, peer: () => {} })
  await cluster.runFor(1_000)
  return transport
}

export function sendAs(
  cluster: Scenario,
  liar: Transport,
  ...messages: readonly WireMessage[]
): void {
  for (const message of messages) for (const { id } of cluster.members) liar.send(id, message)
}
