/**
 * The authorization server in a process of its own, which survives all faults. Reports each
 * request, commit and rejection, and changes its behaviour on demand.
 */

import { createHash } from "node:crypto"

import { startAuthorizationServer } from "../authorization-server/start.ts"
import type { AuthorizationServerCounters } from "../authorization-server/start.ts"
import { machineMs } from "../harness/protocol.ts"
import type { Hashes, Knobs, ServerEvent, ServerQuestion } from "./account.ts"

const server = await startAuthorizationServer({
  onRequest: ({ token, posts }) => tell({ type: "arrived", token, posts, at: machineMs() }),
  onCommit: ({ token, successor, hashes }) =>
    tell({
      type: "committed",
      token,
      successor,
      hashes,
      endsAt: endsAt(),
      at: machineMs(),
      answersAt: machineMs() + server.knobs.delayAfterCommitMs,
    }),
  onReject: ({ token, error }) => tell({ type: "rejected", token, error, at: machineMs() }),
})

function tell(event: ServerEvent): void {
  process.send?.(event, undefined, undefined, () => undefined)
}

function sha256(text: string): string {
  return createHash("sha256").update(text).digest("hex")
}

/** When a token that is issued now ends. */
function endsAt(): number {
  return machineMs() + server.knobs.accessTokenTtlSeconds * 1_000
}

function configure(knobs: Partial<Knobs>): void {
  Object.assign(server.knobs, knobs)
}

async function mint(id: number): Promise<void> {
  const tokens = await server.mint()
  const number = server.numberOf(tokens.refresh_token) ?? 0
  const hashes: Hashes = {
    access: sha256(tokens.access_token),
    refresh: sha256(tokens.refresh_token),
  }
  tell({ type: "minted", id, tokens, token: number, hashes, endsAt: endsAt() })
}

process.on("message", (question: ServerQuestion) => {
  switch (question.type) {
    case "knobs":
      configure(question.knobs)
      return tell({ type: "configured", id: question.id })
    case "mint":
      return void mint(question.id)
    case "counters": {
      const counters: AuthorizationServerCounters = server.counters()
      return tell({ type: "counters", id: question.id, counters })
    }
    default:
      return question satisfies never
  }
})
// Ctrl-C in a terminal reaches every process of the group: the parent ends this one.
process.on("SIGINT", () => undefined)
process.on("disconnect", () => process.exit(0))
tell({ type: "listening", issuer: server.issuer, clientId: server.clientId })
