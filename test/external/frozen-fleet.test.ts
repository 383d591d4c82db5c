import { readFileSync } from "node:fs"
import { join } from "node:path"

import { Redis } from "ioredis"
import { expect, onTestFinished, test, vi } from "vitest"

import { redisServer } from "../../cluster/stores/redis-server.ts"
import { openSession } from "../../src/index.ts"
import { frozenServer, ISSUER, thawed } from "../released/cases.ts"

test("a fleet whose login is undated, and whose store has no signs, opens and refreshes", async () => {
  const received = await frozenServer()
  const store = await redisServer()
  onTestFinished(() => store.remove())
  const text = readFileSync(join(thawed("0.2.0", "fleet"), "redis.json"), "utf8")
  const redis = new Redis(store.url)
  for (const [key, hash] of Object.entries(
    JSON.parse(text) as Record<string, Record<string, string>>,
  ))
    for (const [field, value] of Object.entries(hash))
      await redis.hset(key, field, Buffer.from(value, "base64"))
  await redis.quit()
  vi.stubEnv("QUORATE_KEY", Buffer.alloc(32, 7).toString("base64"))
  onTestFinished(() => void vi.unstubAllEnvs())

  const session = await openSession({
    cluster: { redis: store.url },
    key: "env:QUORATE_KEY",
    provider: { tokenEndpoint: `${ISSUER}/token`, clientId: "frozen" },
  })
  onTestFinished(() => session.close())
  await session.getToken({ mode: "force", timeoutMs: 240_000 })

  expect(received[0]).toBe("refresh-2")
  expect(new Set(received).size).toBe(received.length)
})
