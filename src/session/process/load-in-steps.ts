/**
 * Loads the large parts of the package in steps. Node compiles and evaluates a module and all its
 * imports without returning to the event loop, which would freeze an application's window. So each
 * function here first imports what the part depends on, and lets the event loop run in between.
 */

import { awaitLazyImport } from "../../core/base/late.ts"
import type * as NetworkPart from "../../io/network/transport.ts"
import type * as ProfilePart from "./open-profile.ts"
import type * as PrimaryPart from "./primary.ts"

/** Resolves after the event loop has run all of its phases once. */
export async function yieldToEventLoop(): Promise<void> {
  // Not the global function, which an application's tests may have replaced with a fake timer.
  const { setImmediate } = process.getBuiltinModule("node:timers/promises")
  // The first call may only reach the end of the current iteration.
  await setImmediate()
  await setImmediate()
}

async function step<T>(load: () => Promise<T>, pause = yieldToEventLoop): Promise<T> {
  await pause()
  return awaitLazyImport(load())
}

/** Loads what every process of a profile needs. */
export async function loadProfileCode(): Promise<typeof ProfilePart> {
  // Node's own modules are a third of this part's cost.
  for (const name of ["node:crypto", "node:net", "node:fs/promises"]) process.getBuiltinModule(name)
  return step(() => import("./open-profile.ts"))
}

/** Loads a part for joining a cluster. All of them need the profile's code and the schemas. */
export async function loadJoinCode<T>(part: () => Promise<T>): Promise<T> {
  await loadProfileCode()
  await step(() => import("../../io/wire/options/session.ts"))
  return step(part)
}

/** Loads what a primary process needs, except for the network. */
export async function loadPrimaryCode(pause?: () => Promise<void>): Promise<typeof PrimaryPart> {
  await step(() => import("../../io/wire/options/session.ts"), pause)
  await step(() => import("../../member/coordinator.ts"), pause)
  return step(() => import("./primary.ts"), pause)
}

/** Loads libp2p and the transport. */
export async function loadNetworkCode(): Promise<typeof NetworkPart> {
  await step(() => import("../../io/network/noise-crypto.ts"))
  await step(() => import("../../io/network/node.ts"))
  const network = await step(() => import("../../io/network/transport.ts"))
  await yieldToEventLoop()
  return network
}
