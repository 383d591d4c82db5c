/**
 * A program that uses the library, for tests that kill and stop it. It opens a session, does what
 * each line of its stdin says, and answers with a line of JSON. It ends when its stdin does.
 */

import { createInterface } from "node:readline"

import { isQuorateError } from "../../src/core/base/errors.ts"
import { openSession } from "../../src/session/process/open/open-profile.ts"
import type { FleetSessionOptions } from "../../packages/fleet/src/types.ts"
import type { GetTokenOptions, Session, SessionOptions } from "../../src/session/contracts/types.ts"

export type Order =
  | { readonly type: "open"; readonly options: SessionOptions }
  | { readonly type: "open-fleet"; readonly options: FleetSessionOptions }
  | { readonly type: "token"; readonly options?: GetTokenOptions }
  | {
      readonly type: "login"
      readonly accessToken: string
      readonly refreshToken: string
      readonly lifetimeSeconds: number
    }
  | { readonly type: "logout" | "status" | "generations" | "close" }

let session: Session | null = null
/** The generation of each token event, in order. */
const generations: number[] = []

async function obey(order: Order): Promise<unknown> {
  if (order.type === "open") {
    session = await openSession({ waitForMember: true, ...order.options })
    session.subscribe((event) => {
      if (event.type === "token") generations.push(event.token?.generation ?? 0)
    })
    return null
  }
  if (order.type === "open-fleet") {
    const { openFleetSession } = await import("../../packages/fleet/src/open.ts")
    session = await openFleetSession(order.options)
    return null
  }
  if (session === null) throw new TypeError("not open")
  switch (order.type) {
    case "token":
      return session.getToken(order.options)
    case "login": {
      const { accessToken, refreshToken, lifetimeSeconds } = order
      return session.login(
        {
          accessToken,
          tokenType: "bearer",
          refreshToken,
          expiresInSeconds: lifetimeSeconds,
          scope: null,
          refreshExpiresInSeconds: null,
          subject: null,
        },
        Date.now(),
      )
    }
    case "logout":
      return session.logout()
    case "status":
      return session.status()
    case "generations":
      return generations
    case "close":
      return session.close()
    default:
      return order satisfies never
  }
}

function errorOf(error: unknown): { code: string; message: string; hint: string | null } {
  const message = error instanceof Error ? error.message : "unknown"
  if (!isQuorateError(error)) return { code: "UNKNOWN", message, hint: null }
  return { code: error.code, message, hint: error.hint ?? null }
}

async function answer(line: string): Promise<void> {
  const { id, order } = JSON.parse(line) as { id: number; order: Order }
  const result = await obey(order).then(
    (value: unknown) => ({ id, value: value ?? null }),
    (error: unknown) => ({ id, error: errorOf(error) }),
  )
  process.stdout.write(`${JSON.stringify(result)}\n`)
}

createInterface({ input: process.stdin }).on("line", (line) => void answer(line))
