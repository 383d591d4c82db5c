/**
 * The cluster that the demonstration's page shows. Its members are always in use. Carries out every
 * action, with all of its steps, so that none depends on the page staying open.
 */

import { setTimeout as pause } from "node:timers/promises"

import type { AuthorizationServer } from "../../authorization-server/start.ts"
import type { Account } from "../account.ts"
import { CAN_FREEZE, type Member } from "../../harness/child.ts"
import { World } from "../world.ts"
import { Events } from "./events.ts"
import { DashboardLog } from "./log.ts"
import { hasStandbyLogin, type Model, modelOf } from "./model.ts"
import { ActionError, obstacleTo, type Reason } from "./orders.ts"
import { type Failure, type Harm, keyOfOrder, type Order, type Server } from "./picture.ts"

/** How often an application asks for its token. */
const USE_EVERY_MS = 1_000
/** Without a quorum, access tokens expire this soon, so that visitors see the stages quickly. */
const SHORT_LIFE_SECONDS = 10
/** How long the loss of the quorum waits for such a token, in ms. An election fits in. */
const SHORT_TOKEN_MS = 4_000
const LOOK_MS = 100
/** How long the members may take to become voters, in ms. */
const VOTERS_MS = 60_000
/** How long an action waits for a token, in ms. */
const PATIENCE_MS = 10_000
/**
 * The log is read at most this often, in ms. After a new token, members keep their old entries for
 * longer than that, so none is missed.
 */
const LOG_EVERY_MS = 25

const UNDONE = { asleep: "woke", cut: "healed", frozen: "thawed", killed: "started" } as const

export class Playground {
  readonly world: World
  readonly events: Events = new Events()
  readonly log: DashboardLog
  readonly #server: AuthorizationServer
  readonly #changed: () => void
  readonly #harmed = new Map<string, Harm>()
  /** The actions that are in progress. */
  readonly #busy = new Set<string>()
  readonly #use: NodeJS.Timeout
  readonly #usualLifeSeconds: number
  #model: Model | null = null
  #failure: { readonly shown: Failure; readonly holds: (model: Model) => boolean } | null = null
  #logReadAtMs = -Infinity
  #isOpen = false
  #isOnline = true
  #standbyLogins = 0
  #told = { replays: 0, familiesRevoked: 0 }

  /** Starts everything and logs in. */
  static async open(
    account: Account,
    names: readonly string[],
    changed: () => void,
    stop?: AbortSignal,
  ): Promise<Playground> {
    const { server } = account
    if (server === null) throw new Error("--web needs the demonstration's own server")
    const world = await World.make(
      account,
      { changed: () => playground.update(), died: () => playground.#noteDeaths() },
      names,
    )
    const playground: Playground = new Playground(world, server, changed)
    try {
      await world.start()
      stop?.throwIfAborted()
      await playground.#login(names[0] ?? "")
      // Visitors begin by killing the leader.
      const isReady = (): boolean =>
        world.isSafe && playground.model().configuration.voters.length === names.length
      const endsAtMs = performance.now() + VOTERS_MS
      while (!isReady() && performance.now() < endsAtMs)
        await pause(LOOK_MS, null, { signal: stop })
      playground.#isOpen = true
      return playground
    } catch (error) {
      await playground.close()
      throw error
    }
  }

  private constructor(world: World, server: AuthorizationServer, changed: () => void) {
    this.world = world
    this.log = new DashboardLog(world.stores, (id) => world.nameOf(id))
    this.#server = server
    this.#changed = changed
    this.#usualLifeSeconds = server.knobs.accessTokenTtlSeconds
    this.#use = setInterval(() => this.#inUse(), USE_EVERY_MS)
    world.account.onCommit = (commit) => {
      const nowMs = Date.now()
      this.events.issued(commit, nowMs - (server.counters().lastRefreshMs ?? 0), nowMs)
      changed()
    }
  }

  /** Returns the model as of now. The events are then up to date with it. */
  model(): Model {
    const members = this.world.members.map(({ name, seen }) => ({
      name,
      seen,
      harm: this.#harmed.get(name) ?? null,
    }))
    const facts = {
      members,
      isServerOnline: this.#isOnline,
      pause: this.log.pause,
      nowMs: Date.now(),
    }
    const model = (this.#model = modelOf(facts, this.#model))
    const { familiesRevoked, replays } = this.#server.counters()
    if (replays > this.#told.replays) this.events.add("resent", model.nowMs)
    if (familiesRevoked > this.#told.familiesRevoked) this.events.add("reused", model.nowMs)
    this.#told = { replays, familiesRevoked }
    this.events.received(model, this.log.lines)
    if (this.#failure?.holds(model) === false) this.#failure = null
    if (this.#isOpen) this.events.modelChanged(model)
    return model
  }

  /** Called when something may have changed. */
  update(): void {
    // A refresh causes many changes, and the log is read from five stores.
    if (performance.now() - this.#logReadAtMs > LOG_EVERY_MS) {
      this.#logReadAtMs = performance.now()
      this.log.read()
    }
    this.model()
    this.#changed()
  }

  get busy(): readonly string[] {
    return [...this.#busy]
  }

  get failure(): Failure | null {
    return this.#failure?.shown ?? null
  }

  server(): Server {
    const { familiesRevoked, minted, posts, refreshes, replays } = this.#server.counters()
    const logins = minted + this.#standbyLogins
    return { online: this.#isOnline, posts, refreshes, replays, familiesRevoked, logins }
  }

  /** Returns null if the action is possible. */
  obstacleTo(order: Order, model: Model): Reason | null {
    if (!CAN_FREEZE && (order.do === "freeze" || order.do === "sleep")) return "no-signals"
    const isDropping = order.do === "drop" && this.#server.knobs.dropReplyAfterCommit !== 0
    return isDropping ? "busy" : obstacleTo(order, model)
  }

  /** @throws ActionError if the action isn't possible, or has failed. */
  async act(order: Order): Promise<void> {
    const key = keyOfOrder(order)
    const obstacleIn = (model: Model): Reason | null =>
      this.#busy.has(key) ? "busy" : this.obstacleTo(order, model)
    const model = this.model()
    const reason = obstacleIn(model)
    if (reason !== null) {
      const error = new ActionError(reason, order.who ?? model.focus?.name ?? null)
      this.#fail(order, error, (later) => obstacleIn(later) === reason)
    }
    this.#failure = null
    this.#busy.add(key)
    try {
      await this.#carryOut(order, model)
    } catch (cause) {
      const error = cause instanceof ActionError ? cause : new ActionError("unfinished", null)
      // A new token shows that the cluster works again.
      const { tokenSinceMs } = this.model()
      this.#fail(order, error, (later) => later.tokenSinceMs === tokenSinceMs)
    } finally {
      this.#busy.delete(key)
      this.update()
    }
  }

  /** Throws the error, and shows it until the next action or for as long as it `holds`. */
  #fail(order: Order, error: ActionError, holds: (model: Model) => boolean): never {
    this.#failure = {
      shown: { order: keyOfOrder(order), reason: error.reason, who: error.who },
      holds,
    }
    this.#changed()
    throw error
  }

  async close(): Promise<void> {
    clearInterval(this.#use)
    for (const member of this.world.members) member.signal("SIGCONT")
    await this.world.close("gently")
  }

  async #carryOut(order: Order, { focus, leader }: Model): Promise<unknown> {
    const { world } = this
    switch (order.do) {
      case "ask":
        if (await this.#ask(order.who)) return undefined
        throw new ActionError("no-token", order.who)
      case "cut":
        world.cut(order.who)
        return this.#set(order.who, "cut", "cut")
      case "freeze":
        world.member(order.who).signal("SIGSTOP")
        return this.#set(order.who, "frozen", "froze")
      case "kill":
        return this.#kill(order.who)
      case "sleep":
        return this.#suspend(world.member(order.who))
      case "undo":
        return this.#undo(world.member(order.who))
      case "strike":
        return this.#killLeader(leader ?? "")
      case "lose-quorum":
        return this.#loseQuorum()
      case "restore":
        return Promise.all(world.members.map((member) => this.#undo(member)))
      case "standby":
        return this.#standbyLogin(focus?.name ?? "")
      case "login":
        return this.#login(focus?.name ?? "")
      case "stampede":
        return this.#rejectTokens()
      case "drop":
        this.#server.knobs.dropReplyAfterCommit = 1
        return this.#did("dropped")
      case "offline":
      case "online":
        this.#isOnline = order.do === "online"
        this.#did(order.do)
        return this.#server.setOffline(!this.#isOnline)
      default:
        return order satisfies never
    }
  }

  /** Returns false if the member got no new token in time. */
  async #ask(who: string): Promise<boolean> {
    this.#did("asked", who)
    const answer = await this.world.get(this.world.member(who), "force", PATIENCE_MS)
    if (typeof answer === "string") this.events.add("unanswered", Date.now(), { who })
    return typeof answer !== "string"
  }

  #kill(who: string): Promise<void> {
    this.#set(who, "killed", "killed")
    return this.world.member(who).kill()
  }

  /** Also asks for a new token, because an idle cluster holds no election. That token may wait. */
  async #killLeader(leader: string): Promise<void> {
    await this.#kill(leader)
    const { focus, hasQuorum } = this.model()
    if (hasQuorum && focus !== null) await this.#ask(focus.name)
  }

  async #suspend(member: Member): Promise<void> {
    this.#set(member.name, "asleep", "slept")
    await member.ask({ type: "suspend" })
    if (this.#harmed.get(member.name) === "asleep") member.signal("SIGSTOP")
  }

  /** Kills all connected members but one follower. One with a standby login is preferred. */
  async #loseQuorum(): Promise<void> {
    const connected = (): Model["members"] =>
      this.model().members.filter(({ state }) => state === "up")
    const { leader } = this.model()
    const followers = connected().filter(({ name }) => name !== leader)
    const standby = followers.find(({ seen }) => seen !== null && hasStandbyLogin(seen))
    const survivor = this.world.member((standby ?? followers[0])?.name ?? "")
    this.#server.knobs.accessTokenTtlSeconds = SHORT_LIFE_SECONDS
    this.#did("shortened", survivor.name)
    if (this.#isOnline) await this.world.get(survivor, "force", SHORT_TOKEN_MS)
    const others = connected().filter(({ name }) => name !== survivor.name)
    for (const { name } of others) this.#harmed.set(name, "killed")
    this.#did("outage", survivor.name)
    await Promise.all(others.map(({ name }) => this.world.member(name).kill()))
  }

  async #undo(member: Member): Promise<void> {
    const { name } = member
    const harm = this.#harmed.get(name)
    if (harm === undefined || harm === "starting") return
    this.#server.knobs.accessTokenTtlSeconds = this.#usualLifeSeconds
    this.#set(name, harm === "killed" ? "starting" : null, UNDONE[harm])
    if (harm === "cut") return this.world.heal(name)
    member.signal("SIGCONT")
    if (harm === "asleep") await member.ask({ type: "resume" })
    if (harm !== "killed") return
    // The old process may not have exited yet.
    await member.kill()
    try {
      await member.start()
      this.#harmed.delete(name)
    } catch (error) {
      this.#harmed.set(name, "killed")
      throw error
    }
  }

  async #rejectTokens(): Promise<void> {
    this.#did("stampede")
    const running = this.#running()
    // Give each member the newest token first, because the rejection of an older one is no reason
    // to refresh.
    for (const mode of ["need", "refused"] as const)
      await Promise.allSettled(running.map((one) => this.world.get(one, mode, PATIENCE_MS)))
  }

  async #login(who: string): Promise<void> {
    const { tokens, issuedAtMs } = await this.world.account.login()
    this.events.loggedIn(who, this.#server.numberOf(tokens.refreshToken ?? "") ?? 0, Date.now())
    await this.world.login(who, tokens, issuedAtMs)
  }

  async #standbyLogin(who: string): Promise<void> {
    this.#did("standby", who)
    await this.world.member(who).ask({ type: "standby-login" })
    this.#standbyLogins += 1
    this.events.add("standby-login", Date.now(), { who })
  }

  /** A member that has exited by itself can be restarted like one that was killed. */
  #noteDeaths(): void {
    for (const { name, pid } of this.world.members) {
      if (pid !== null || this.#harmed.get(name) === "killed") continue
      this.world.heal(name)
      this.#harmed.set(name, "killed")
      this.events.add("exited", Date.now(), { who: name })
    }
  }

  #set(who: string, harm: Harm | null, what: string): void {
    if (harm === null) this.#harmed.delete(who)
    else this.#harmed.set(who, harm)
    this.#did(what, who)
  }

  #did(what: string, who: string | null = null): void {
    this.events.add(what, Date.now(), { who, ours: true })
    this.update()
  }

  #running(): readonly Member[] {
    const running = this.model().members.filter(({ state }) => state === "up" || state === "cut")
    return running.map(({ name }) => this.world.member(name))
  }

  /** Each running application needs its token regularly. That keeps the login fresh. */
  #inUse(): void {
    for (const member of this.#running()) void this.world.get(member, "need").catch(() => undefined)
  }
}
