/** Loads libp2p and the transport in steps. See `load-in-steps.ts`. */

import type * as NetworkPart from "../../../io/network/transport.ts"
import { loadStep, yieldToEventLoop } from "./load-in-steps.ts"

export async function loadNetworkCode(): Promise<typeof NetworkPart> {
  await loadStep(() => import("../../../io/network/noise-crypto.ts"))
  await loadStep(() => import("../../../io/network/node.ts"))
  const network = await loadStep(() => import("../../../io/network/transport.ts"))
  await yieldToEventLoop()
  return network
}
