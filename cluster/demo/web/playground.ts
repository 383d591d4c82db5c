/**
 * The cluster that the demonstration's page shows. Its members are always in use. Has every action
 * for the members and for the authorization server. `view.ts` shows the result.
 */

import { setTimeout as pause } from "node:timers/promises"

import { QuorateError } from "../../../src/core/base/errors.ts"
import type { AuthorizationServer } from "../../authorization-server/start.ts"
import type { Account } from "../account.ts"
import { CAN_FREEZE, type Member } from "../../harness/child.ts"
import { World } from "../world.ts"
import type { Harm, Order } from "./picture.ts"

/** How often an application asks for its token. */
const USE_EVERY_MS = 1_000
/** Without a quorum, access tokens expire this soon, so that visitors see the stages quickly. */
const SHORT_LIFE_SECONDS = 10
const LOOK_MS = 100
/** How long an action may wait, in ms. */
const PATIENCE_MS = 20_000

export const CANNOT_FREEZE =
  "Freeze and Suspend need the signal SIGSTOP, which Windows doesn't have"

export interface PlaygroundEvents {
  readonly changed: () => void
  /** The user did something, or an action has ended. */
  readonly did: (what: string, who: string | null) => void
}

export class Playground {
  readonly world: World
  readonly server: AuthorizationServer
  readonly #events: PlaygroundEvents
  readonly #harmed = new Map<string, Harm>()
  readonly #use: NodeJS.Timeout
  readonly #usualLifeSeconds: number
  #isOnline = true
  #standbyLogins = 0

  /** Starts everything and logs in. */
  static async open(
    account: Account,
    names: readonly string[],
    events: PlaygroundEvents,
  ): Promise<Playground> {
    const { server } = account
    if (server === null) throw new Error("--web needs the demonstration's own server")
    const world = await World.make(account, { changed: events.changed, died: () => {} }, names)
    const playground = new Playground(world, server, events)
    try {
      await world.start()
      await playground.#login()
      // Visitors begin by killing the leader.
      const endsAtMs = performance.now() + PATIENCE_MS
      while (!world.isSafe && performance.now() < endsAtMs) await pause(LOOK_MS)
      return playground
    } catch (error) {
      await playground.close()
      throw error
    }
  }

  private constructor(world: World, server: AuthorizationServer, events: PlaygroundEvents) {
    this.world = world
    this.server = server
    this.#events = events
    this.#usualLifeSeconds = server.knobs.accessTokenTtlSeconds
    this.#use = setInterval(() => this.#inUse(), USE_EVERY_MS)
  }

  get isOnline(): boolean {
    return this.#isOnline
  }

  get standbyLogins(): number {
    return this.#standbyLogins
  }

  stateOf({ name, seen }: Member): Harm | "up" {
    return this.#harmed.get(name) ?? (seen === null ? "starting" : "up")
  }

  /** @throws QuorateError `USAGE` if the action doesn't fit the current state. */
  async act(order: Order): Promise<void> {
    if ("who" in order) return this.#actOn(this.world.member(order.who), order.do)
    switch (order.do) {
      case "drop":
        this.server.knobs.dropReplyAfterCommit = 1
        return this.#did("dropped", null)
      case "offline":
      case "online":
        this.#isOnline = order.do === "online"
        await this.server.setOffline(!this.#isOnline)
        return this.#did(order.do, null)
      case "login":
        return this.#login()
      case "lose-quorum":
        return this.#loseQuorum()
      case "stampede": {
        this.#did("stampede", null)
        const able = this.#able()
        // Give each member the newest token first, because the rejection of an older one is no
        // reason to refresh.
        for (const mode of ["need", "refused"] as const) {
          await Promise.all(able.map((one) => this.world.get(one, mode, PATIENCE_MS)))
        }
        return
      }
      default:
        return order satisfies never
    }
  }

  async close(): Promise<void> {
    clearInterval(this.#use)
    for (const member of this.world.members) member.signal("SIGCONT")
    await this.world.close("gently")
  }

  async #actOn(member: Member, what: Extract<Order, { who: string }>["do"]): Promise<void> {
    const { name } = member
    const harm = this.#harmed.get(name)
    if (what === "undo") return this.#undo(member, harm)
    if (harm !== undefined) throw new QuorateError("USAGE", "usage", `${name} is ${harm}`)
    if (!CAN_FREEZE && (what === "freeze" || what === "sleep"))
      throw new QuorateError("USAGE", "usage", CANNOT_FREEZE)
    switch (what) {
      case "ask":
        this.#did("asked", name)
        await this.world.get(member, "force", PATIENCE_MS)
        return
      case "cut":
        this.world.cut(name)
        return this.#harm(name, "cut", "cut")
      case "freeze":
        member.signal("SIGSTOP")
        return this.#harm(name, "frozen", "froze")
      case "kill":
        this.#harm(name, "killed", "killed")
        return member.kill()
      case "sleep":
        this.#harm(name, "asleep", "slept")
        await member.ask({ type: "suspend" })
        if (this.#harmed.get(name) === "asleep") member.signal("SIGSTOP")
        return
      case "standby":
        this.#did("standby", name)
        await member.ask({ type: "standby-login" })
        this.#standbyLogins += 1
        return
      default:
        return what satisfies never
    }
  }

  /** Kills all running members but one. A member with a standby login is the one that stays. */
  async #loseQuorum(): Promise<void> {
    const up = this.world.members.filter((one) => this.stateOf(one) === "up")
    const survivor =
      up.find(({ seen }) => seen?.standby === "ready") ??
      up.find(({ seen }) => seen?.role !== "leader")
    if (survivor === undefined) throw new QuorateError("USAGE", "usage", "no follower is running")
    this.server.knobs.accessTokenTtlSeconds = SHORT_LIFE_SECONDS
    await this.world.get(survivor, "force", PATIENCE_MS)
    const others = up.filter((one) => one !== survivor)
    for (const { name } of others) this.#harmed.set(name, "killed")
    this.#did("outage", survivor.name)
    await Promise.all(others.map((one) => one.kill()))
  }

  async #undo(member: Member, harm: Harm | undefined): Promise<void> {
    const { name } = member
    this.server.knobs.accessTokenTtlSeconds = this.#usualLifeSeconds
    switch (harm) {
      case undefined:
      case "starting":
        return
      case "cut":
        this.world.heal(name)
        return this.#heal(name, "healed")
      case "frozen":
        member.signal("SIGCONT")
        return this.#heal(name, "thawed")
      case "asleep":
        member.signal("SIGCONT")
        this.#heal(name, "woke")
        await member.ask({ type: "resume" })
        return
      case "killed":
        this.#harm(name, "starting", "started")
        await member.start()
        this.#harmed.delete(name)
        return this.#events.changed()
      default:
        return harm satisfies never
    }
  }

  #harm(name: string, harm: Harm, what: string): void {
    this.#harmed.set(name, harm)
    this.#did(what, name)
  }

  #heal(name: string, what: string): void {
    this.#harmed.delete(name)
    this.#did(what, name)
  }

  #did(what: string, who: string | null): void {
    this.#events.did(what, who)
    this.#events.changed()
  }

  async #login(): Promise<void> {
    const [member] = this.#able()
    if (member === undefined) throw new QuorateError("USAGE", "usage", "no member is running")
    const { tokens, issuedAtMs } = await this.world.account.login()
    await this.world.login(member.name, tokens, issuedAtMs)
  }

  /** Returns the members that can carry out an action. */
  #able(): readonly Member[] {
    return this.world.members.filter(({ name, pid }) => {
      const harm = this.#harmed.get(name)
      return pid !== null && (harm === undefined || harm === "cut")
    })
  }

  /** Each running application needs its token regularly. That keeps the login fresh. */
  #inUse(): void {
    for (const member of this.#able()) {
      if (member.seen !== null) void this.world.get(member, "need").catch(() => undefined)
    }
  }
}
