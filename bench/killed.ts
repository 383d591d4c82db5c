/**
 * Kills the refreshing process after the authorization server has rotated the token, and before its
 * response arrives. Then another process needs a token. Reports what becomes of the login, for
 * quorate and each alternative.
 */

import { dirname, join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import { machineMs } from "../cluster/harness/protocol.ts"
import { type RedisServer, redisServer } from "../cluster/stores/redis-server.ts"
import { isThere } from "../test/external/programs.ts"
import { type Crowd, withCrowd } from "./crowd.ts"
import { PolledLock } from "./rivals/polled-lock.ts"
import { LOCK_MS, RedisLock } from "./rivals/redis-lock.ts"
import { RIVAL_NAMES, type RivalPlace } from "./rivals/rival.ts"
import { type Line, print } from "./table.ts"

const SERVER_MS = 500

type Way = "quorate" | Exclude<RivalPlace["type"], "alone">

export async function kills(): Promise<readonly Line[]> {
  print("The refreshing process is killed between the server's rotation and its response")
  const redis = isThere("redis-server") ? await redisServer() : null
  try {
    const outcomeOf = async (way: Way): Promise<string> => {
      const outcome = await withCrowd(2, SERVER_MS, (crowd) => kill(way, crowd, redis))
      print(`  ${way}: ${outcome}`)
      return outcome
    }
    const result = await outcomeOf("quorate")
    const beside: Record<string, string> = {}
    const rivals = [
      "broker",
      "careful",
      "sqlite",
      ...(redis === null ? [] : ["redis" as const]),
    ] as const
    for (const way of rivals) beside[RIVAL_NAMES[way]] = await outcomeOf(way)
    return [{ measured: "The next request for a token", result, beside }]
  } finally {
    await redis?.remove()
  }
}

async function kill(way: Way, crowd: Crowd, redis: RedisServer | null): Promise<string> {
  const { authority, processes } = crowd
  const [victim, survivor] = processes
  if (victim === undefined || survivor === undefined) throw new Error("two processes are needed")
  const refreshToken = (await authority.mint()).refresh_token
  const place = way === "quorate" ? null : await prepare(way, crowd, redis, refreshToken)
  const isBroker = way === "broker" || way === "careful"
  const get = { type: "get", atMs: machineMs(), ...(place && { from: place.type }) } as const
  if (place !== null) {
    if (isBroker) await victim.ask({ type: "broker", place, refreshToken })
    else await survivor.ask({ type: "rival", place })
    await victim.ask({ type: "rival", place })
  }

  const interrupted = victim.ask(get).catch(() => null)
  while ((await authority.account()).posts === 0) await pause(10)
  await pause(SERVER_MS / 2)
  victim.kill()
  await interrupted
  await pause(way === "redis" ? LOCK_MS : 2 * SERVER_MS)

  if (place !== null && isBroker) {
    // The broker restarts with the last refresh token that it had stored.
    await survivor.ask({ type: "broker", place, refreshToken })
    await survivor.ask({ type: "rival", place })
  }
  const isServed = await survivor.ask(get).then(
    () => true,
    () => false,
  )
  const { spentTwice } = await authority.account()
  if (spentTwice > 0) return "grant revoked"
  return isServed ? "succeeds" : "fails"
}

async function prepare(
  type: Exclude<Way, "quorate">,
  { bare: { clientId, tokenUrl }, options }: Crowd,
  redis: RedisServer | null,
  refreshToken: string,
): Promise<RivalPlace> {
  const at = type === "redis" ? (redis?.url ?? "") : join(dirname(options.profile), type)
  const place = { type, at, tokenUrl, clientId }
  if (type === "sqlite") PolledLock.create(at, refreshToken)
  if (type === "redis") (await RedisLock.open(place, refreshToken)).close()
  return place
}
