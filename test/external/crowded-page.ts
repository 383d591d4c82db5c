/**
 * Serves the dashboard of an invented gateway with many members. On demand all of them get a new
 * token at once, which is the largest change that a refresh can cause on the page.
 */

import type { AddressInfo } from "node:net"

import { ActivityLog } from "../../packages/gateway/src/dashboard/activity-log.ts"
import type { DashboardState, Stage } from "../../packages/gateway/src/dashboard/page/picture.ts"
import { Dashboard } from "../../packages/gateway/src/dashboard/server.ts"
import type { DemoPicture, Line } from "../../cluster/demo/web/picture.ts"
import { demoFiles, LOOPBACK, servePage } from "../../cluster/page-server.ts"

export interface CrowdedPage {
  readonly url: string
  /** Gives the lock to a member, and a moment later the next token to all of them. */
  refresh(): void
  close(): void
}

const LIFE_MS = 3_600_000
const LOCK_MS = 60
const SERVER: DemoPicture["server"] = {
  online: true,
  dropping: false,
  posts: 0,
  refreshes: 0,
  sentTwice: 0,
  familiesRevoked: 0,
  logins: 1,
}
const WORDS = { title: "Ready", detail: null, action: null }

/**
 * @param format which format the messages to the page claim to have. If it is not the page's own
 *   format, the page believes that its server is newer.
 * @param orders collects what the user clicks on the page. Without it the page
 *   has no controls.
 */
export async function crowdedPage(
  count: number,
  format?: number,
  orders?: unknown[],
  stage: Stage = "ready",
): Promise<CrowdedPage> {
  const ids = Array.from({ length: count }, (_, at) => `device-${at + 1}`)
  const activity = new ActivityLog()
  const life = { fromMs: Date.now(), untilMs: Date.now() + LIFE_MS }
  let generation = 1
  let holder: string | null = null
  let changed = (): void => undefined
  const look = (): DemoPicture => ({
    ...(format === undefined ? ({} as { format: number }) : { format }),
    demo: orders !== undefined,
    stage,
    said: { en: WORDS, zh: WORDS },
    epoch: 1,
    generation,
    life,
    quorum: true,
    leader: ids[0] ?? null,
    holder,
    members: membersOf(ids, generation, holder),
    links: ids.slice(1).map((to) => [ids[0] ?? "", to] as const),
    raft: { term: 1, voters: 5, needed: 3, reachable: 5 },
    fallback: null,
    log: linesOf(ids, generation),
    refreshes: activity.refreshes,
    story: activity.story,
    server: SERVER,
  })
  const see = (): void => {
    activity.viewChanged(look(), Date.now())
    changed()
  }
  const show = {
    look,
    watch: (tell: () => void) => {
      changed = tell
      return () => undefined
    },
    act: orders === undefined ? null : async (order: unknown) => void orders.push(order),
  }
  const everybody = { enter: (code: string) => code, admits: () => true }
  const dashboard = new Dashboard(show, everybody, LOOPBACK)
  const server = await servePage(dashboard, orders && (await demoFiles()))
  see()
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/dashboard/#code`,
    refresh: () => {
      holder = ids[generation % count] ?? null
      see()
      setTimeout(() => {
        generation += 1
        holder = null
        see()
      }, LOCK_MS)
    },
    close: () => {
      dashboard.close()
      server.close()
      server.closeAllConnections()
    },
  }
}

function membersOf(
  ids: readonly string[],
  generation: number,
  holder: string | null,
): DashboardState["members"] {
  return ids.map((id, at) => ({
    id,
    name: id,
    self: at === 0,
    role: at === 0 ? "leader" : "follower",
    generation,
    stage: at > 0 ? null : holder === null ? "ready" : "refreshing",
    state: "up",
  }))
}

/**
 * The entries of the log, as the gateway reads them on its own disk: a refresh lock and a result
 * for each of the newest tokens.
 */
function linesOf(ids: readonly string[], generation: number): readonly Line[] {
  return Array.from({ length: 24 }, (_, at) => {
    const index = generation * 2 + at
    const pair = Math.floor(index / 2)
    const who = ids[pair % ids.length] ?? null
    const kind = index % 2 === 0 ? "lock" : "result"
    const rest = { epoch: 1, generation: pair, cause: null, late: false, held: ids.slice(0, 1) }
    return { index, term: 1, kind, who, ...rest } as const
  })
}
