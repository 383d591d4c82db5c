/**
 * One of the processes that {@link file://./engines.ts} measures. It shares its login through
 * quorate, or by a lock in Redis as many applications do.
 */

import { readTokens } from "../src/core/oauth/answers/tokens.ts"
import { openSession } from "../src/session/open.ts"
import type { MintedTokens } from "../cluster/authorization-server/start.ts"
import { machineMs } from "../cluster/demo/protocol.ts"
import { RedisLock } from "./rivals/redis-lock.ts"

export type EngineOrder =
  | {
      readonly type: "begin"
      readonly kind: "quorate" | "lock"
      readonly clientId: string
      readonly issuer: string
      readonly redis: string
      /** The first process that begins logs in with these tokens. */
      readonly tokens: MintedTokens
    }
  | { readonly type: "refresh" }

export type EngineAnswer =
  /** `has`: the process has heard of a new token. */
  | { readonly type: "begin" | "refresh" | "has"; readonly atMs: number }
  | { readonly type: "failed"; readonly why: string }

type Begin = Extract<EngineOrder, { type: "begin" }>

const has = (): void => tell({ type: "has", atMs: machineMs() })
let refresh = (): Promise<unknown> => Promise.reject(new Error("not begun"))

async function withQuorate({ clientId, issuer, redis, tokens }: Begin): Promise<void> {
  process.env["QUORATE_KEY"] = Buffer.alloc(32, 7).toString("base64")
  process.env["QUORATE_REFRESHES_PER_MINUTE"] = "10000"
  const provider = { issuer, clientId }
  const session = await openSession({ cluster: { redis }, key: "env:QUORATE_KEY", provider })
  const known = await session.getToken({ mode: "cached-only" }).catch(() => null)
  if (known === null) await session.login(readTokens({ ...tokens }).tokens, Date.now())
  session.subscribe((event) => {
    if (event.type === "token") has()
  })
  refresh = () => session.getToken({ mode: "force" })
}

async function withLock({ clientId, issuer, redis, tokens }: Begin): Promise<void> {
  const place = { type: "redis", at: redis, tokenUrl: `${issuer}/token`, clientId } as const
  const lock = await RedisLock.open(place, tokens.refresh_token)
  lock.listener.on("message", has)
  refresh = () => lock.refresh()
}

function tell(answer: EngineAnswer): void {
  process.send?.(answer)
}

async function obey(order: EngineOrder): Promise<void> {
  const atMs = machineMs()
  if (order.type === "refresh") await refresh()
  else await (order.kind === "quorate" ? withQuorate(order) : withLock(order))
  tell({ type: order.type, atMs })
}

process.on("message", (order: EngineOrder) => {
  obey(order).catch((error: unknown) => tell({ type: "failed", why: String(error) }))
})
process.on("disconnect", () => process.exit(0))
