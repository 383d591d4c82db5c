/**
 * The authorization server of a measurement. It runs in a process of its own, so that its work
 * delays no other process, and notes when each refresh arrived and took effect.
 *
 * Argument: how long the server keeps each answer back, in ms.
 */

import { startAuthorizationServer } from "../cluster/authorization-server/start.ts"
import type { MintedTokens } from "../cluster/authorization-server/start.ts"
import { machineMs } from "../cluster/demo/protocol.ts"

/** One refresh, as the server saw it. The times are those of {@link machineMs}. */
export interface ServedRefresh {
  /** When the server had read the whole request. */
  readonly arrivedAt: number
  /** When the new pair existed. */
  readonly committedAt: number
  /** How long the server took to grant the refresh, in ms. */
  readonly ownMs: number
}

export type ServerQuestion = "mint" | "account"

export type ServerAnswer =
  | { readonly type: "listening"; readonly issuer: string; readonly clientId: string }
  | { readonly type: "minted"; readonly tokens: MintedTokens }
  | {
      readonly type: "account"
      readonly served: readonly ServedRefresh[]
      readonly posts: number
      readonly spentTwice: number
    }

const arrivals: number[] = []
const commits: number[] = []
const server = await startAuthorizationServer({
  // An hour, as most servers give. With five minutes, quorate would refresh a login that was just
  // used while a measurement still watches the cluster at rest.
  accessTokenTtlSeconds: 3_600,
  delayAfterCommitMs: Number(process.argv[2] ?? 0),
  onRequest: () => void arrivals.push(machineMs()),
  onCommit: () => void commits.push(machineMs()),
})

function tell(answer: ServerAnswer): void {
  process.send?.(answer)
}

process.on("message", (question: ServerQuestion) => {
  if (question === "mint") {
    void server.mint().then((tokens) => tell({ type: "minted", tokens }))
    return
  }
  const { posts, tokensSentTwice, refreshMs } = server.counters()
  // The measurements refresh one after the other, so the n-th entries of all three lists belong to
  // the same refresh.
  const served = refreshMs.map((ownMs, at) => ({
    arrivedAt: arrivals[at] ?? Number.NaN,
    committedAt: commits[at] ?? Number.NaN,
    ownMs,
  }))
  tell({ type: "account", served, posts, spentTwice: tokensSentTwice })
})
process.on("disconnect", () => process.exit(0))
tell({ type: "listening", issuer: server.issuer, clientId: server.clientId })
