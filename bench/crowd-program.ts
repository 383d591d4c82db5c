/**
 * One of the many processes that a measurement starts in one profile: opens the profile and does
 * what its parent orders. All its times come from a clock that the processes of the machine share.
 */

import { setTimeout as pause } from "node:timers/promises"

import { readTokens } from "../src/core/oauth/answers/tokens.ts"
import { openSession } from "../src/session/process/open/open-profile.ts"
import type { Session, SessionOptions } from "../src/session/contracts/types.ts"
import type { MintedTokens } from "../cluster/authorization-server/start.ts"
import { machineMs } from "../cluster/harness/protocol.ts"
import { ClientWithoutCluster } from "./bare.ts"
import { Broker } from "./rivals/broker.ts"
import { Carrier } from "./rivals/carrier.ts"
import { openRival } from "./rivals/open.ts"
import type { Rival, RivalPlace } from "./rivals/rival.ts"

export type CrowdOrder =
  | { readonly type: "open"; readonly options: SessionOptions }
  | { readonly type: "login"; readonly tokens: MintedTokens }
  /** Prepares another way to get a token, for later orders that name it in `from`. */
  | { readonly type: "rival"; readonly place: RivalPlace }
  /** Runs a broker in this process. */
  | { readonly type: "broker"; readonly place: RivalPlace; readonly refreshToken: string }
  /**
   * Asks for a token at the time `atMs`, and says that the present one was rejected.
   *
   * @returns the time of the question, and the time when the process had the new token.
   */
  | { readonly type: "get"; readonly atMs: number; readonly from?: RivalPlace["type"] }
  /** Starts a gateway for the clients whose secrets are stored in `clients`. @returns its port. */
  | { readonly type: "serve"; readonly clients: string }
  /** Refreshes the token. @returns the time when the new one was committed. */
  | { readonly type: "renew" }
  | { readonly type: "close" }

export interface CrowdAnswer {
  readonly id: number
  /** The result that the order describes. Null if the order failed. */
  readonly values: readonly number[] | null
  readonly why: string | null
}

const REPORT_MS = 30

let session: Session | null = null
const rivals = new Map<RivalPlace["type"], Rival>()
/**
 * When this process last heard of a new token. The subscriber that notes it is the first one, so
 * that the time contains no work of the others.
 */
let committedAt = Number.NaN

async function obey(order: CrowdOrder): Promise<readonly number[]> {
  if (order.type === "open") {
    session = await openSession({ waitForMember: true, ...order.options })
    session.subscribe((event) => {
      if (event.type === "token") committedAt = machineMs()
    })
    return []
  }
  if (session === null) throw new Error("not open")
  switch (order.type) {
    case "login":
      return login(session, order.tokens)
    case "rival":
      rivals.set(order.place.type, await openRival(order.place))
      return []
    case "broker":
      return openBroker(order.place, order.refreshToken)
    case "get":
      return get(session, order)
    case "serve":
      return serve(session, order.clients)
    case "renew":
      await session.getToken({ mode: "force" })
      return [committedAt]
    case "close":
      await session.close()
      return []
    default:
      return order satisfies never
  }
}

async function get(
  of: Session,
  { atMs, from }: Extract<CrowdOrder, { type: "get" }>,
): Promise<readonly number[]> {
  const rejected = (await of.getToken({ mode: "cached-only" })).accessToken
  const rival = from === undefined ? null : rivals.get(from)
  await pause(Math.max(0, atMs - machineMs()))
  const askedAt = machineMs()
  await (rival?.refresh() ?? of.getToken({ rejected, timeoutMs: 10_000 }))
  const gotAt = machineMs()
  // The response to the parent waits, so that it takes no processor time from the processes that
  // are still waiting for their token.
  await pause(REPORT_MS)
  return [askedAt, gotAt]
}

async function openBroker(place: RivalPlace, refreshToken: string): Promise<readonly number[]> {
  const { at, clientId, tokenUrl, type } = place
  const refresher =
    type === "careful"
      ? new Carrier({ tokenUrl, clientId, refreshToken, journal: `${at}.journal` })
      : new ClientWithoutCluster(tokenUrl, clientId, refreshToken)
  await Broker.open(at, refresher)
  return []
}

async function login(into: Session, minted: MintedTokens): Promise<readonly number[]> {
  await into.login(readTokens({ ...minted }).tokens, Date.now())
  return []
}

/** The gateway is loaded only for this order, so that the other measurements do not pay for it. */
async function serve(of: Session, clients: string): Promise<readonly number[]> {
  const { startGateway } = await import("../packages/gateway/src/server.ts")
  const place = { type: "tcp", host: "127.0.0.1", port: 0 } as const
  const none = { stateDb: null, tls: null, hosts: [], origins: [], upstream: null }
  const { url } = await startGateway(of, { ...none, place, clients })
  return [Number(new URL(url).port)]
}

process.on("message", ({ id, order }: { readonly id: number; readonly order: CrowdOrder }) => {
  void obey(order).then(
    (values) => process.send?.({ id, values, why: null } satisfies CrowdAnswer),
    (error: unknown) => {
      const why = error instanceof Error ? error.message : "unknown"
      process.send?.({ id, values: null, why } satisfies CrowdAnswer)
    },
  )
})
process.on("disconnect", () => process.exit(0))
