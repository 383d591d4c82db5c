/**
 * `quorate/testing`: a simulated world, acceptance suites for the ports, and a real authorization
 * server. Imports no test runner, because callers pass theirs to the suites. Only the authorization
 * server needs `oidc-provider`, which is loaded when it starts.
 */

import type {
  AuthorizationServer,
  AuthorizationServerOptions,
} from "../authorization-server/start.ts"

export { memberClock, virtualScheduler } from "./world/clock.ts"
export type { MemberClock, MemberClockOptions, Scheduler } from "./world/clock.ts"
export { memoryEngine } from "./world/fleet-store.ts"
export type { EngineLeg, MemoryEngine, MemoryEngineOptions } from "./world/fleet-store.ts"
export { simulatedNetwork } from "./world/network.ts"
export type { SimulatedNetwork, SimulatedNetworkOptions } from "./world/network.ts"
export type { MachineClock } from "./world/member.ts"
export { simulatedServer } from "./world/server.ts"
export type { ServerFaults, SimulatedServer } from "./world/server.ts"
export { memoryDisk, memoryJournal, memoryStorage, SimulatedCrash } from "./world/storage.ts"
export type { DiskFault, MemoryDisk } from "./world/storage.ts"
export { engineSuite } from "./suites/fleet-store.ts"
export { journalSuite } from "./suites/journal.ts"
export { machineLockSuite } from "./suites/machine-lock.ts"
export { storageSuite } from "./suites/storage.ts"
export { transportSuite } from "./suites/transport.ts"
export { runSeed } from "./story/story.ts"
export type { SimulationReport as SwarmReport } from "./story/story.ts"
export type { RouteFaults } from "./world/request.ts"
export type { Sending, SendingEnd, WorldWatch } from "./world/watch.ts"
export { simulatedWorld } from "./world/world.ts"
export type { World, WorldOptions } from "./world/world.ts"
export type { SimulatedMember } from "./world/watch.ts"
export type { AuthorizationServer, AuthorizationServerOptions }

/**
 * Starts a real authorization server (`oidc-provider`) on the loopback address, with replay
 * policies, faults and counters.
 *
 * @throws if `oidc-provider` isn't installed.
 */
export async function startAuthorizationServer(
  options?: AuthorizationServerOptions,
): Promise<AuthorizationServer> {
  const server = await import("../authorization-server/start.ts")
  return server.startAuthorizationServer(options)
}
