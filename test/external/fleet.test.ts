// A fleet of real processes with a real Redis. With `FLEET_KILLS=200`, that many processes are
// killed during a refresh.

import { setTimeout as pause } from "node:timers/promises"

import { expect, test } from "vitest"

import { programOf } from "../../cluster/programs.ts"
import { randomBetween, seededRandom } from "../../src/core/base/random.ts"
import type { FleetSessionOptions } from "../../packages/fleet/src/types.ts"
import { redisServer } from "../../cluster/stores/redis-server.ts"
import { application, type Program, startServer } from "../process/session/programs.ts"

const KILLS = Number(process.env["FLEET_KILLS"] ?? 5)
const EMBEDDER = [process.execPath, programOf("test/programs/embedder.ts")]
const ENVIRONMENT = {
  QUORATE_KEY: Buffer.alloc(32, 7).toString("base64"),
  QUORATE_REFRESHES_PER_MINUTE: "10000",
}

test(
  "a process that is killed during its refresh and started again with its directory does not lose the login",
  { tags: ["long"] },
  async () => {
    const redis = await redisServer()
    try {
      const { profile, provider, server } = await startServer({ delayAfterCommitMs: 100 })
      const optionsOf = (name: string): FleetSessionOptions => ({
        cluster: { redis: redis.url, account: "tenant", spool: `${profile}/${name}` },
        key: "env:QUORATE_KEY",
        provider,
        lastResort: "ask",
      })
      const start = async (name: string): Promise<Program> => {
        const started = application(EMBEDDER, ENVIRONMENT)
        await started.openFleet(optionsOf(name))
        return started
      }
      const random = seededRandom(1)
      const witness = await start("witness")
      let victim = await start("victim")
      await witness.login(server)

      for (let kills = 1; kills <= KILLS; kills += 1) {
        const { posts } = server.counters()
        void victim.token({ mode: "force" }).catch(() => {})
        while (server.counters().posts === posts) await pause(2)
        await pause(randomBetween(random, 0, 130))
        await victim.kill()
        victim = await start("victim")

        const token = await witness.token({ mode: "cached-only" })
        const newest =
          token.generation === kills + 1 ? token : await nextTokenOf(witness, kills + 1)
        expect(newest.generation).toBe(kills + 1)
      }

      const { familiesRevoked, posts, refreshes, tokensSentTwice } = server.counters()
      expect({ familiesRevoked, posts, refreshes, tokensSentTwice }).toEqual({
        familiesRevoked: 0,
        posts: KILLS,
        refreshes: KILLS,
        tokensSentTwice: 0,
      })
    } finally {
      await redis.remove()
    }
  },
)

/** Returns the next token, which another process saves in the store. */
async function nextTokenOf(
  witness: Program,
  generation: number,
): Promise<{ readonly generation: number }> {
  const untilMs = Date.now() + 20_000
  for (;;) {
    const token = await witness.token({ mode: "cached-only" })
    if (token.generation >= generation || Date.now() > untilMs) return token
    await pause(10)
  }
}
