/** A coordinator that records its calls, and answers as the test says. */

import type { ProviderSettings } from "../../../src/core/oauth/types.ts"
import type { CommandReturnValue, CommandName } from "../../../src/core/ports/commands.ts"
import type {
  ClusterStatus,
  Coordinator,
  CoordinatorEvent,
  CurrentToken,
} from "../../../src/core/ports/coordinator.ts"
import { EXAMPLES } from "./command-examples.ts"
import type { Demand } from "../../../src/core/refresh/types.ts"
import type { Clock } from "../../../src/core/ports/clock.ts"
import { systemClock } from "../../../src/io/machine/clock.ts"

export class FakeMember implements Coordinator {
  readonly clock: Clock = systemClock
  readonly heard: string[] = []
  readonly #listeners = new Set<(event: CoordinatorEvent) => void>()
  current: CurrentToken | null = null
  told: Partial<ClusterStatus> = {}
  /** The next calls throw this error. */
  failure: Error | null = null
  /** If true, calls never return. */
  stuck = false

  hurry(): void {}

  async readNews(): Promise<void> {}

  async askVoters(): Promise<void> {}

  async confirmState(): Promise<boolean> {
    return false
  }

  watchStatus(): () => void {
    return () => {}
  }

  token(): CurrentToken | null {
    return this.current
  }

  demand({ epoch, force, generation }: Demand): void {
    this.heard.push(`demand ${epoch}.${generation}${force ? " force" : ""}`)
  }

  used(): void {
    this.heard.push("used")
  }

  provider(): ProviderSettings | null {
    return null
  }

  async run<C extends CommandName>(command: C): Promise<CommandReturnValue<C>> {
    await this.#answer(command)
    return EXAMPLES[command].answer
  }

  suspend(): Promise<void> {
    return this.#answer("suspend")
  }

  resume(): void {
    this.heard.push("resume")
  }

  status(): ClusterStatus {
    return {
      stage: "ready",
      cause: null,
      since: 0,
      nextAttemptAt: null,
      generation: this.current?.generation ?? 0,
      epoch: this.current?.epoch ?? 0,
      expiresAt: this.current?.expiresAtMs ?? null,
      quorum: true,
      leader: "m.1",
      leaderSeenAt: 0,
      holder: null,
      suspects: [],
      inDoubtSince: null,
      clockOffsetMs: null,
      courier: "process",
      role: "leader",
      members: [],
      ...this.told,
    }
  }

  subscribe(listener: (event: CoordinatorEvent) => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  tell(event: CoordinatorEvent): void {
    for (const listener of this.#listeners) listener(event)
  }

  close(): Promise<void> {
    this.heard.push("close")
    return Promise.resolve()
  }

  async #answer(what: string): Promise<void> {
    this.heard.push(what)
    if (this.failure !== null) throw this.failure
    if (this.stuck) await new Promise(() => {})
  }
}
