/**
 * `npm run web`: the members and the server of the demonstration, which the user controls in
 * a browser until Ctrl-C. The printed address contains the key to the page.
 */

import { createHash, randomBytes, timingSafeEqual } from "node:crypto"
import { once } from "node:events"
import type { AddressInfo } from "node:net"

import { Dashboard, type DashboardDataSource } from "../../packages/gateway/src/dashboard/server.ts"
import { QuorateError } from "../../src/core/base/errors.ts"
import { demoFiles, LOOPBACK, servePage } from "../page-server.ts"
import { CAN_FREEZE } from "../harness/child.ts"
import type { Account } from "./account.ts"
import { ActionError, allOrders, parseOrder } from "./web/orders.ts"
import { textOf } from "./web/page/words.ts"
import { type DemoPicture, GRACE_SECONDS, keyOfOrder } from "./web/picture.ts"
import { Playground } from "./web/playground.ts"
import { viewOf } from "./web/view.ts"

/** Long enough that the user can see a token expire and the next one arrive. */
const TOKEN_SECONDS = 45
/** The page is also updated this often, in ms, because not every change causes an event. */
const LOOK_EVERY_MS = 500

/** Five members tolerate two failures. */
const NAMES = ["laptop", "desktop", "mini", "devbox", "server"]

export interface Play {
  /** Ends the playground. */
  readonly stop: AbortSignal
  readonly say: (text: string) => void
}

export interface DemoPage {
  readonly url: string
  readonly playground: Playground
  readonly close: () => Promise<void>
}

/** Serves the page until it is stopped. */
export async function playInBrowser(account: Account, { say, stop }: Play): Promise<void> {
  say(`Starting ${NAMES.length} members and logging in. They become voters after ten seconds...\n`)
  if (!CAN_FREEZE) say(`Skipped: ${textOf("en", "failed.no-signals")}\n`)
  let page: DemoPage
  try {
    page = await openDemoPage(account, NAMES, stop)
  } catch (error) {
    if (stop.aborted) return
    throw error
  }
  if (!stop.aborted) {
    say(`\n  Open ${page.url}\n\nPress Ctrl-C to stop.\n`)
    await once(stop, "abort")
  }
  await page.close()
}

/**
 * Starts the members, logs in, and serves the page.
 *
 * @param stop cancels the start.
 */
export async function openDemoPage(
  account: Account,
  names: readonly string[] = NAMES,
  stop?: AbortSignal,
): Promise<DemoPage> {
  const files = await demoFiles()
  let changed = (): void => {}
  const playground = await Playground.open(lenient(account), names, () => changed(), stop)
  const often = setInterval(() => playground.update(), LOOK_EVERY_MS)
  const show: DashboardDataSource = {
    look: pictureSource(playground, names),
    watch: (tell) => {
      changed = tell
      return () => (changed = () => {})
    },
    act: (order) => act(playground, order, names),
  }
  const secret = randomBytes(32).toString("base64url")
  const admits = (pass: string): boolean => isSame(pass, secret)
  const door = { admits, enter: (code: string) => (admits(code) ? secret : null) }
  const dashboard = new Dashboard(show, door, LOOPBACK)
  const web = await servePage(dashboard, files)
  return {
    url: `http://127.0.0.1:${(web.address() as AddressInfo).port}/dashboard/#${secret}`,
    playground,
    close: async () => {
      clearInterval(often)
      dashboard.close()
      web.close()
      web.closeAllConnections()
      await playground.close()
    },
  }
}

/** Returns a function that returns everything on the page, from one model. */
function pictureSource(
  playground: Playground,
  names: readonly string[],
): () => Omit<DemoPicture, "format"> {
  const orders = allOrders(names)
  return () => {
    const model = playground.model()
    return {
      ...viewOf(model),
      failure: playground.failure,
      log: playground.log.lines,
      story: playground.events.story,
      refreshes: playground.events.refreshes,
      server: playground.server(),
      busy: playground.busy,
      unavailable: orders.filter((one) => playground.obstacleTo(one, model)).map(keyOfOrder),
    }
  }
}

/** @throws QuorateError if the action isn't possible, or has failed. */
async function act(playground: Playground, sent: unknown, names: readonly string[]): Promise<void> {
  const order = parseOrder(sent, names)
  try {
    await playground.act(order)
  } catch (error) {
    if (!(error instanceof ActionError)) throw error
    const message = textOf("en", `failed.${error.reason}`, { who: error.who })
    throw new QuorateError("USAGE", "usage", message)
  }
}

/** Makes the account's server tolerate a second use of a refresh token for a while. */
function lenient(account: Account): Account {
  const { provider, server } = account
  if (server === null) return account
  server.knobs.accessTokenTtlSeconds = TOKEN_SECONDS
  server.knobs.replayPolicy = { type: "grace", windowSeconds: GRACE_SECONDS, answers: "same" }
  // A copy wouldn't do, because the server calls this object's `onCommit`.
  return Object.assign(account, {
    provider: { ...provider, replayPolicy: `grace:${GRACE_SECONDS}:same` },
  })
}

function isSame(a: string, b: string): boolean {
  const [one, other] = [a, b].map((text) => createHash("sha256").update(text).digest())
  return one !== undefined && other !== undefined && timingSafeEqual(one, other)
}
