/** A simulated fleet that is logged in, for tests that tell a single story. */

import { seededRandom } from "../../../../src/core/base/random.ts"
import type { ReplayPolicy } from "../../../../src/core/oauth/types.ts"
import type { FleetLogin } from "../../src/member/login.ts"
import type { LoginTokens } from "../../../../src/core/ports/commands.ts"
import {
  type FleetProcess,
  FleetWorld,
  type FleetWorldOptions,
} from "../../../../cluster/simulate/fleet/world.ts"

export class Fleet {
  readonly world: FleetWorld
  readonly #policy: ReplayPolicy

  constructor(options: Partial<FleetWorldOptions> = {}) {
    this.#policy = options.policy ?? { type: "strict" }
    this.world = new FleetWorld({ random: seededRandom(1), processes: 3, ...options })
    for (const process of this.world.processes) process.start()
  }

  process(at: number): FleetProcess {
    const process = this.world.processes[at]
    if (process === undefined) throw new Error(`there is no process ${at}`)
    return process
  }

  login(at: number): FleetLogin {
    const { login } = this.process(at)
    if (login === null) throw new Error(`process ${at} does not run`)
    return login
  }

  /** A user logs in through this process. */
  async logIn(
    {
      refreshExpiresInSeconds = null,
      ...asks
    }: Pick<LoginTokens, "targets" | "terms"> & { refreshExpiresInSeconds?: number | null } = {},
    at = 0,
  ): Promise<void> {
    const { accessToken, refreshToken } = this.world.server.mint()
    const login = this.login(at)
    const settings = {
      issuer: null,
      tokenEndpoint: "https://as.example/token",
      clientId: "app",
      clientAuthentication: "none",
      scope: null,
      replayPolicy: this.#policy,
    } as const
    const tokens = {
      accessToken,
      tokenType: "Bearer",
      expiresInSeconds: 600,
      refreshToken,
      refreshExpiresInSeconds,
      scope: null,
      subject: null,
    }
    const done = login.run("configure", { settings, clientSecret: null }).then(() => {
      const issuedAtMs = this.process(at).wallMs()
      return login.run("login", { login: { tokens, issuedAtMs, ...asks } })
    })
    await this.runFor(1_000)
    await done
  }

  /** A caller of this process needs a newer token than the process has. */
  need(at: number, force = false): void {
    const login = this.login(at)
    const token = login.token()
    if (token !== null) login.demand({ epoch: token.epoch, generation: token.generation, force })
  }

  runFor(ms: number): Promise<void> {
    return this.world.runFor(ms)
  }

  generations(): readonly (number | null)[] {
    return this.world.processes.map(({ login }) => login?.token()?.generation ?? null)
  }

  stages(): readonly string[] {
    return this.world.processes.map(({ login }) => {
      const { cause = null, stage = "away" } = login?.status() ?? {}
      return cause === null ? stage : `${stage} ${cause}`
    })
  }
}
