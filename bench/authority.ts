/**
 * Starts the authorization server of a measurement. It runs in a process of its own, so that its
 * work delays no other process.
 */

import { type ChildProcess, spawn } from "node:child_process"
import { on } from "node:events"
import { fileURLToPath } from "node:url"

import type { MintedTokens } from "../cluster/authorization-server/start.ts"
import type { ServerEvent, ServerQuestion } from "../cluster/nemesis/account.ts"

const SERVER = fileURLToPath(new URL("../cluster/nemesis/server.ts", import.meta.url))

type EventOf<K extends ServerEvent["type"]> = Extract<ServerEvent, { type: K }>

/** One refresh, as the server saw it. The times are those of `machineMs`. */
export interface ServedRefresh {
  /** When the server had read the whole request. */
  readonly arrivedAt: number
  /** When the new pair existed. */
  readonly committedAt: number
  /** How long the server took to grant the refresh, in ms. */
  readonly ownMs: number
}

export interface Account {
  readonly served: readonly ServedRefresh[]
  readonly posts: number
  readonly spentTwice: number
}

export class Authority {
  readonly #child: ChildProcess = spawn(process.execPath, [SERVER], {
    stdio: ["ignore", "ignore", "inherit", "ipc"],
  })
  readonly #arrivals: number[] = []
  readonly #commits: number[] = []

  /**
   * @param delayMs how long the server holds back its response after it has created the new pair.
   */
  async start(delayMs: number = 0): Promise<EventOf<"listening">> {
    this.#child.on("message", (event: ServerEvent) => {
      if (event.type === "arrived") this.#arrivals.push(event.at)
      if (event.type === "committed") this.#commits.push(event.at)
    })
    const listening = await this.#next("listening")
    // An hour, as most servers give. With five minutes, quorate would refresh a login that was just
    // used while a measurement still watches the idle cluster.
    const knobs = { accessTokenTtlSeconds: 3_600, delayAfterCommitMs: delayMs }
    await this.#ask({ type: "knobs", id: 0, knobs }, "configured")
    return listening
  }

  async mint(): Promise<MintedTokens> {
    return (await this.#ask({ type: "mint", id: 0 }, "minted")).tokens
  }

  async account(): Promise<Account> {
    const { counters } = await this.#ask({ type: "counters", id: 0 }, "counters")
    // The measurements refresh one after the other, so the n-th entries of all three lists belong
    // to the same refresh.
    const served = counters.refreshMs.map((ownMs, at) => ({
      arrivedAt: this.#arrivals[at] ?? Number.NaN,
      committedAt: this.#commits[at] ?? Number.NaN,
      ownMs,
    }))
    return { served, posts: counters.posts, spentTwice: counters.tokensSentTwice }
  }

  close(): void {
    if (this.#child.connected) this.#child.disconnect()
  }

  #ask<K extends ServerEvent["type"]>(question: ServerQuestion, type: K): Promise<EventOf<K>> {
    const reply = this.#next(type)
    this.#child.send(question)
    return reply
  }

  async #next<K extends ServerEvent["type"]>(type: K): Promise<EventOf<K>> {
    for await (const [event] of on(this.#child, "message", { close: ["exit"] })) {
      if ((event as ServerEvent).type === type) return event as EventOf<K>
    }
    throw new Error("the authorization server has exited")
  }
}
