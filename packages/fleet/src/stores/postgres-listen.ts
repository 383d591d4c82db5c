/**
 * Listens for changes in PostgreSQL on a separate connection. Some poolers accept the subscription
 * but deliver nothing. Then this polls the records that the process uses: often while they are in
 * use, and never at rest.
 */

import { randomBytes } from "node:crypto"

import { runQuery, type PostgresPool } from "./postgres-pool.ts"
import { withDeadline } from "./retry.ts"
import type { ChangeConnection } from "./subscription.ts"

const CONNECT_MS = 5_000
const NOTICE_MS = 1_000
const POLL_MS = 250
const POLL_MAX_MS = 30_000
/** The pause between two polls, as a share of the time since the last use. */
const POLL_SHARE = 0.05
const FORGET_MS = 600_000
/**
 * Notices that start with this only test whether notices arrive. No login's name starts with it.
 */
const PROBE = "\u0001"

/** Sends a notice. Its commit doesn't wait for standbys. */
export const NOTIFY = "SELECT set_config('synchronous_commit', 'off', true), pg_notify($1, $2)"

export interface Listening extends ChangeConnection {
  /** False if a pooler on the way delivers no notices. */
  readonly hasNotices: boolean
}

export async function listen(
  pool: PostgresPool,
  channel: string,
  closed: AbortSignal,
  tell: (name: string) => void,
): Promise<Listening> {
  const client = await pool.connect()
  const probe = PROBE + randomBytes(9).toString("base64url")
  let isHeard = false
  const { promise: noticed, resolve: onNotice } = Promise.withResolvers<void>()
  let isReleased = false
  const close = (): void => {
    if (isReleased) return
    isReleased = true
    // Close the connection, or the next user of the pool would get one that still listens.
    client.release(true)
  }
  const { promise: ended, resolve: end } = Promise.withResolvers<void>()
  for (const event of ["error", "end"]) {
    client.on(event, () => {
      close()
      end()
    })
  }
  const check = (): Promise<unknown> => client.query({ text: "SELECT 1" })
  client.on("notification", ({ payload = "" } = {}) => {
    if (!payload.startsWith(PROBE)) return tell(payload)
    isHeard ||= payload === probe
    if (isHeard) onNotice()
  })
  try {
    await withDeadline(CONNECT_MS, closed, client.query({ text: `LISTEN "${channel}"` }))
    await runQuery(pool, { text: NOTIFY, values: [channel, probe] }, CONNECT_MS, closed)
    await withDeadline(NOTICE_MS, closed, noticed).catch(() =>
      // The connection may just have been slow. Then the notice arrives before this response.
      withDeadline(CONNECT_MS, closed, check()),
    )
  } catch (error) {
    close()
    throw error
  }
  client.unref?.()
  if (!isHeard) close()
  return { hasNotices: isHeard, ended, close, check }
}

/** The last announced revision for each name. Null if none was announced. */
type Announced = ReadonlyMap<string, string | null>

interface Poll {
  /** @returns a function that ends the polling. */
  begin(tell: (name: string) => void): () => void
  /**
   * @param announced the record's last announced revision. Null if there is none, or if this
   *   process wrote the record.
   */
  used(name: string, announced?: string | null): void
}

/** Polls the records that this process has used recently. */
export function pollRecentlyUsedRecords(
  readAnnounced: (names: readonly string[]) => Promise<Announced>,
): Poll {
  // By name: the last announced revision that this process knows, and when it used the record.
  const uses = new Map<string, { announced: string | null; atMs: number }>()
  let tell: ((name: string) => void) | null = null
  let timer: NodeJS.Timeout | undefined
  const later = (): void => {
    clearTimeout(timer)
    if (tell === null) return
    const now = performance.now()
    for (const [name, { atMs }] of uses) if (now - atMs > FORGET_MS) uses.delete(name)
    const last = [...uses.values()].at(-1)
    if (last === undefined) return
    const ms = Math.min(Math.max(POLL_MS, (now - last.atMs) * POLL_SHARE), POLL_MAX_MS)
    timer = setTimeout(() => void poll(), ms).unref()
  }
  const poll = async (): Promise<void> => {
    const found = await readAnnounced([...uses.keys()]).catch((): Announced => new Map())
    for (const [name, announced] of found) {
      const knownUse = uses.get(name)
      if (knownUse === undefined || knownUse.announced === announced) continue
      knownUse.announced = announced
      tell?.(name)
    }
    later()
  }
  return {
    begin(to) {
      tell = to
      later()
      return () => {
        tell = null
        clearTimeout(timer)
      }
    },
    used(name, announced = null) {
      const knownUse = uses.get(name) ?? { announced }
      uses.delete(name)
      uses.set(name, { announced: knownUse.announced, atMs: performance.now() })
      later()
    },
  }
}
