/**
 * `npm run web`: the members and the server of the demonstration, which the user controls in
 * a browser until Ctrl-C. The printed address contains the key to the page.
 */

import { createHash, randomBytes, timingSafeEqual } from "node:crypto"
import { once } from "node:events"
import type { AddressInfo } from "node:net"

import { DemoActivityLog } from "./web/activity-log.ts"
import { Dashboard, type DashboardDataSource } from "../../packages/gateway/src/dashboard/server.ts"
import { DashboardLog } from "./web/log.ts"
import { demoFiles, LOOPBACK, servePage } from "../page-server.ts"
import { CAN_FREEZE } from "../harness/child.ts"
import type { Account } from "./account.ts"
import { CANNOT_FREEZE, Playground } from "./web/playground.ts"
import { parseOrder } from "./web/order.ts"
import { pictureOf, type Watched } from "./web/view.ts"

/** Long enough that the user can see a token expire and the next one arrive. */
const TOKEN_SECONDS = 45
/**
 * For this time the server repeats its response if a used refresh token is sent again, so that the
 * user can see how a lost response is recovered. Later, reuse revokes the grant.
 */
const WINDOW_SECONDS = 30
/**
 * The log is read at most this often, in ms. After a new token, members keep their old entries for
 * longer than that, so none is missed.
 */
const LOG_EVERY_MS = 25
/** The page is also updated this often, in ms, because not every change causes an event. */
const LOOK_EVERY_MS = 500

/** Five members tolerate two failures. */
const NAMES = ["laptop", "desktop", "mini", "devbox", "server"]

export interface Play {
  /** Ends the playground. */
  readonly stop: AbortSignal
  readonly say: (text: string) => void
  /** @defaultValue five members */
  readonly names?: readonly string[]
}

/** Serves the page until it is stopped. */
export async function playInBrowser(given: Account, play: Play): Promise<void> {
  const { names = NAMES, say, stop } = play
  const account = lenient(given)
  const activity = new DemoActivityLog()
  const listeners = new Set<() => void>()
  let watched: Watched | null = null
  let readAtMs = -Infinity
  const changed = (): void => {
    if (watched === null) return
    // A refresh causes many changes, and the log is read from five stores.
    if (performance.now() - readAtMs > LOG_EVERY_MS) {
      readAtMs = performance.now()
      watched.log.read()
    }
    activity.viewChanged(pictureOf(watched), Date.now())
    for (const { name, seen } of watched.playground.world.members)
      activity.memberChanged(name, seen, Date.now())
    for (const tell of listeners) tell()
  }
  say(`Starting ${names.length} members and logging in. They become voters after ten seconds...\n`)
  if (!CAN_FREEZE) say(`Skipped: ${CANNOT_FREEZE}.\n`)
  const playground = await Playground.open(account, names, {
    changed,
    did: (what, who) => activity.addNews(what, Date.now(), { who, ours: true }),
  })
  const log = new DashboardLog(playground.world.stores)
  const look = (watched = { playground, activity, log, lives: new Map<number, number>() })
  const often = setInterval(changed, LOOK_EVERY_MS)
  const show: DashboardDataSource = {
    look: () => pictureOf(look),
    watch: (tell) => {
      listeners.add(tell)
      return () => void listeners.delete(tell)
    },
    act: (order) => playground.act(parseOrder(order)),
  }
  const secret = randomBytes(32).toString("base64url")
  const admits = (pass: string): boolean => isSame(pass, secret)
  const door = { admits, enter: (code: string) => (admits(code) ? secret : null) }
  const dashboard = new Dashboard(show, door, LOOPBACK)
  const web = await servePage(dashboard, await demoFiles())
  try {
    const { port } = web.address() as AddressInfo
    say(`\n  Open http://127.0.0.1:${port}/dashboard/#${secret}\n\nPress Ctrl-C to stop.\n`)
    if (!stop.aborted) await once(stop, "abort")
  } finally {
    clearInterval(often)
    dashboard.close()
    web.close()
    web.closeAllConnections()
    await playground.close()
  }
}

/**
 * Returns the same account, but its server tolerates a second use of a refresh token for a while.
 */
function lenient(account: Account): Account {
  const { provider, server } = account
  if (server === null) return account
  server.knobs.accessTokenTtlSeconds = TOKEN_SECONDS
  server.knobs.replayPolicy = { type: "grace", windowSeconds: WINDOW_SECONDS, answers: "same" }
  return { ...account, provider: { ...provider, replayPolicy: `grace:${WINDOW_SECONDS}:same` } }
}

function isSame(a: string, b: string): boolean {
  const [one, other] = [a, b].map((text) => createHash("sha256").update(text).digest())
  return one !== undefined && other !== undefined && timingSafeEqual(one, other)
}
