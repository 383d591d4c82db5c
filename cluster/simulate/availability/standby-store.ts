/** The standby logins of a simulated device. Each is a real member on a simulated disk. */

import type { Coordinator } from "../../../src/core/ports/coordinator.ts"
import type { GrantFinding } from "../../../src/core/oauth/grant-finding.ts"
import type { StandbyPolicy } from "../../../src/session/assembly/assemble.ts"
import { parseSessionOptions } from "../../../src/io/wire/options/session.ts"
import type {
  Binding,
  SavedLogin,
  Selection,
  StandbyStore,
} from "../../../src/session/profile/standby/types.ts"
import type { SimulatedMember } from "../world/watch.ts"
import type { World } from "../world/world.ts"

export class SimulatedStandbyStore implements StandbyStore {
  /** The profiles that exist, by their ID. */
  readonly profiles: Map<string, SimulatedMember> = new Map()
  /** Includes the deleted profiles, whose refresh worker may still be running. */
  readonly created: Set<SimulatedMember> = new Set()
  readonly #world: World
  readonly #parent: SimulatedMember
  #options: StandbyPolicy | null = null
  #binding: Binding | null = null
  #selection: Selection | null = null
  #finding: GrantFinding | null = null

  constructor(world: World, parent: SimulatedMember) {
    this.#world = world
    this.#parent = parent
  }

  /** Sets the options with which the running application opens its standby logins. */
  withOptions(options: StandbyPolicy): this {
    this.#options = options
    return this
  }

  readBinding(): Binding | null {
    return this.#binding
  }

  writeBinding(binding: Binding): void {
    this.#binding = binding
  }

  readSelection(): Selection | null {
    return this.#selection
  }

  writeSelection(selection: Selection): void {
    this.#selection = selection
  }

  readFinding(): GrantFinding | null {
    return this.#finding
  }

  writeFinding(finding: GrantFinding): void {
    this.#finding = finding
  }

  /** A simulated device has one process. */
  watch(): () => void {
    return () => {}
  }

  readSharedLogin(): Promise<SavedLogin | null> {
    return this.#parent.savedLogin()
  }

  async readStandbyLogin(id: string): Promise<SavedLogin | null> {
    return (await this.profiles.get(id)?.savedLogin()) ?? null
  }

  async create(): Promise<string> {
    const profile = this.#world.foundAlone()
    this.profiles.set(profile.id, profile)
    this.created.add(profile)
    return profile.id
  }

  async open(id: string): Promise<Coordinator | null> {
    const profile = this.profiles.get(id)
    const { refreshPolicy } = parseSessionOptions({ ...this.#options, profile: id })
    profile?.start(false, (options) => ({ ...options, refreshPolicy }))
    const coordinator = profile?.coordinator ?? null
    return coordinator && { ...coordinator, close: async () => profile?.crash() }
  }

  async delete(id: string, { revoke }: { readonly revoke: boolean }): Promise<boolean> {
    const { server } = this.#world
    const login = await this.profiles.get(id)?.savedLogin()
    const family = server.familyOf(login?.refreshToken ?? "")
    this.profiles.delete(id)
    if (revoke && family !== null) server.revoke(family)
    return true
  }

  async deleteUnbound(): Promise<void> {
    for (const id of this.profiles.keys()) if (id !== this.#binding?.id) this.profiles.delete(id)
  }
}
