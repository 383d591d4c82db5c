/**
 * Measures eight processes that share a login through quorate and Redis, beside eight that share
 * one by a plain lock in the same Redis: from the call of one process until all have the new token.
 * Both groups take turns in the same minutes, at the same authorization server.
 */

import { type ChildProcess, fork } from "node:child_process"
import { once } from "node:events"
import { setTimeout as pause } from "node:timers/promises"
import { fileURLToPath } from "node:url"

import { redisServer } from "../cluster/stores/redis-server.ts"
import { Authority } from "./authority.ts"
import type { EngineAnswer, EngineOrder } from "./engine-program.ts"
import { head, type Line, medianOf, print, row, short } from "./table.ts"

const PROGRAM = fileURLToPath(new URL("engine-program.ts", import.meta.url))
const SIZE = 8
const SERVER_MS = 50
const GAP_MS = 100
const WARM_UPS = SIZE

/** @throws Error when the processes sent more than one request for a refresh. */
export async function engines(rounds: number): Promise<readonly Line[]> {
  print(`${SIZE} processes and one Redis, each asks in turn: ${rounds} times each`)
  const redis = await redisServer()
  const authority = new Authority(SERVER_MS)
  const groups: Group[] = []
  try {
    const { clientId, issuer } = await authority.hear("listening")
    for (const kind of ["quorate", "lock"] as const) {
      const { tokens } = await authority.ask("mint", "minted")
      const begin = { type: "begin", clientId, issuer, redis: redis.url, tokens } as const
      groups.push(await Group.of({ ...begin, kind }))
    }
    const times: number[][] = groups.map(() => [])
    for (let round = 0; round < WARM_UPS + rounds; round += 1) {
      for (const [at, group] of groups.entries()) {
        const ms = await group.refresh(round % SIZE)
        if (round >= WARM_UPS) times[at]?.push(ms)
        await pause(GAP_MS)
      }
    }
    const [ours = [], locks = []] = times
    head()
    row(`quorate, a server of ${SERVER_MS} ms`, ours)
    row("a plain lock (SET NX PX) and PUBLISH", locks)
    const { posts, spentTwice } = await authority.ask("account", "account")
    const expected = 2 * (WARM_UPS + rounds)
    print(`    ${posts} POSTs for ${expected} refreshes, ${spentTwice} tokens spent twice`)
    if (posts !== expected || spentTwice > 0) throw new Error("a token was refreshed twice")
    return [
      {
        measured: `${SIZE} processes, until all have the new token`,
        result: `${short(medianOf(ours))} ms`,
        beside: { "Redis lock": `${short(medianOf(locks))} ms` },
      },
    ]
  } finally {
    await Promise.all(groups.map((group) => group.end()))
    authority.close()
    await redis.remove()
  }
}

/** The processes that share one login. */
class Group {
  readonly #children: readonly ChildProcess[]

  static async of(begin: EngineOrder): Promise<Group> {
    const group = new Group(Array.from({ length: SIZE }, () => fork(PROGRAM)))
    // The first process logs in, so the others wait until it has.
    for (const part of [group.#children.slice(0, 1), group.#children.slice(1)]) {
      await Promise.all(part.map((child) => answerTo(child, begin)))
    }
    return group
  }

  private constructor(children: readonly ChildProcess[]) {
    this.#children = children
  }

  /** @returns the time in ms from the call until all processes have the token. */
  async refresh(at: number): Promise<number> {
    const having = this.#children.map((child) => next(child, "has"))
    const asked = this.#children[at]
    const demanded = asked === undefined ? null : answerTo(asked, { type: "refresh" })
    const times = (await Promise.all(having)).map(({ atMs }) => atMs)
    return Math.max(...times) - ((await demanded)?.atMs ?? Number.NaN)
  }

  async end(): Promise<void> {
    await Promise.all(
      this.#children.map(async (child) => {
        const ended = once(child, "exit")
        child.disconnect()
        await ended
      }),
    )
  }
}

type Done = Exclude<EngineAnswer, { readonly type: "failed" }>

function answerTo(child: ChildProcess, order: EngineOrder): Promise<Done> {
  const answer = next(child, order.type)
  child.send(order)
  return answer
}

/** The child's next answer of this type. */
function next(child: ChildProcess, type: Done["type"]): Promise<Done> {
  return new Promise((resolve, reject) => {
    const hear = (answer: EngineAnswer): void => {
      if (answer.type !== "failed" && answer.type !== type) return
      child.off("message", hear)
      if (answer.type === "failed") reject(new Error(answer.why))
      else resolve(answer)
    }
    child.on("message", hear)
  })
}
