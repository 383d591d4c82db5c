/**
 * The coordinator of a simulated member. It has a method for the common commands, because
 * `quorate/testing` exports them. Later commands have no method, and are run by name.
 */

import type { ProviderSettings } from "../../../src/core/oauth/types.ts"
import type { TakeOverPreview } from "../../../src/core/status/takeover-risk.ts"
import type { MemberId } from "../../../src/core/refresh/types.ts"
import {
  clusterCoordinator,
  type ClusterCoordinatorOptions,
} from "../../../src/member/coordinator.ts"
import type { LoginTokens, Newcomer, RecoverPreview } from "../../../src/core/ports/commands.ts"
import type { CurrentToken, MemberCoordinator } from "../../../src/core/ports/coordinator.ts"

export interface CommandMethods {
  configure(settings: ProviderSettings, clientSecret: string | null): Promise<void>
  login(login: LoginTokens): Promise<CurrentToken>
  logout(): Promise<void>
  takeOver(preview: boolean): Promise<TakeOverPreview>
  recover(preview: boolean): Promise<RecoverPreview>
  admit(newcomer: Newcomer): Promise<Uint8Array>
  leaveTicket(lifetimeMs: number): Promise<string | null>
  renounce(): Promise<void>
  leave(): Promise<void>
  remove(member: MemberId, holderIsGone: boolean): Promise<void>
  revoke(): Promise<boolean>
}

export interface SimulatedCoordinator extends MemberCoordinator, CommandMethods {}

/** @throws the same errors as `clusterCoordinator`. */
export function simulatedCoordinator(options: ClusterCoordinatorOptions): SimulatedCoordinator {
  const coordinator = clusterCoordinator(options)
  return Object.assign(coordinator, commandMethods(coordinator))
}

export function commandMethods(coordinator: Pick<MemberCoordinator, "run">): CommandMethods {
  return {
    configure: (settings, clientSecret) => coordinator.run("configure", { settings, clientSecret }),
    login: (login) => coordinator.run("login", { login }),
    logout: () => coordinator.run("logout", {}),
    takeOver: (preview) => coordinator.run("take-over", { preview }),
    recover: (preview) => coordinator.run("recover", { preview }),
    admit: (newcomer) => coordinator.run("admit", { newcomer }),
    leaveTicket: (lifetimeMs) => coordinator.run("leave-ticket", { lifetimeMs }),
    renounce: () => coordinator.run("renounce", {}),
    leave: () => coordinator.run("leave", {}),
    remove: async (member, holderIsGone) => {
      await coordinator.run("remove", { member, holderIsGone })
    },
    revoke: () => coordinator.run("revoke", {}),
  }
}
