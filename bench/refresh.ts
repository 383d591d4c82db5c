/**
 * Measures a refresh in a cluster of three: from the moment when a member asks for a new token
 * until all three have it. At the same server, a client without a cluster refreshes for comparison.
 */

import { setTimeout as pause } from "node:timers/promises"

import { ClientWithoutCluster } from "./bare.ts"
import { type Devices, PATIENCE_MS, withDevices } from "./devices.ts"
import type { ServedRefresh } from "./authority.ts"

export interface RefreshOptions {
  readonly warmUps: number
  readonly rounds: number
  /**
   * The pause between two rounds, in ms. In it the members finish their work after a refresh, so
   * that it does not slow down the next round.
   */
  readonly gapMs: number
}

/** The times of one round, in ms. */
export interface Round {
  /** From the call until all three members have the new pair. */
  readonly total: number
  /** From the call until the member that asked has the new pair. */
  readonly asker: number
  /**
   * From the call until the server has the whole request. In this time the members agree on who
   * refreshes, and that member decrypts the refresh token, connects and records the request.
   */
  readonly toServer: number
  /** The time that the server takes, as it measured it itself. */
  readonly server: number
  /**
   * From the moment when the new pair exists at the server until the member that asked has
   * committed it. In this time the response arrives and is recorded, and the members agree on it.
   */
  readonly toAsker: number
  /** From there until the last member has the new pair. */
  readonly toAll: number
  readonly askedByLeader: boolean
  /** A refresh without a cluster, right after the cluster's, on a new connection. */
  readonly bare: number
  /** The part of `bare` that the server takes, as it measured it itself. */
  readonly bareServer: number
}

export interface RefreshReport {
  readonly rounds: readonly Round[]
  readonly posts: number
  readonly spentTwice: number
}

const MEMBERS = 3

interface Timed {
  readonly askedAt: number
  readonly askerAt: number
  readonly allAt: number
  readonly askedByLeader: boolean
  readonly bare: number
}

/** Runs one round. The members take turns in asking. */
async function round(
  { all, at, members }: Devices,
  bare: ClientWithoutCluster,
  head: number,
): Promise<Timed> {
  const asker = members[(head - 1) % members.length]
  if (asker === undefined) throw new Error("no members")
  const got = await asker.ask({ type: "get", mode: "force", timeoutMs: PATIENCE_MS })
  if (got.generation !== head + 1) throw new Error("somebody refreshed who was not asked")
  const allAt = await all(head + 1)
  const { leader } = await asker.ask({ type: "leader" })
  return {
    askedAt: got.askedAt,
    askerAt: at(asker, head + 1) ?? Number.NaN,
    allAt,
    askedByLeader: leader === asker.name,
    bare: await bare.refresh(),
  }
}

/**
 * The cluster and the client without one take turns, so every second refresh that the server
 * counted is the cluster's.
 */
function roundOf(timed: Timed, at: number, served: readonly ServedRefresh[]): Round {
  const ours = served[2 * at]
  const other = served[2 * at + 1]
  if (ours === undefined || other === undefined) throw new Error("the server counted otherwise")
  return {
    total: timed.allAt - timed.askedAt,
    asker: timed.askerAt - timed.askedAt,
    toServer: ours.arrivedAt - timed.askedAt,
    server: ours.ownMs,
    toAsker: timed.askerAt - ours.committedAt,
    toAll: timed.allAt - timed.askerAt,
    askedByLeader: timed.askedByLeader,
    bare: timed.bare,
    bareServer: other.ownMs,
  }
}

export function measureRefresh(options: RefreshOptions): Promise<RefreshReport> {
  return withDevices(MEMBERS, async (devices) => {
    const { authority, clientId, issuer } = devices
    const other = await authority.mint()
    const bare = new ClientWithoutCluster(`${issuer}/token`, clientId, other.refresh_token)
    const timed: Timed[] = []
    for (let at = 0; at < options.warmUps + options.rounds; at += 1) {
      timed.push(await round(devices, bare, at + 1))
      await pause(options.gapMs)
    }
    const { served, posts, spentTwice } = await authority.account()
    const rounds = timed.map((one, at) => roundOf(one, at, served)).slice(options.warmUps)
    return { rounds, posts, spentTwice }
  })
}
