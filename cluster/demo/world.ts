/**
 * Starts and ends what the scenes need: three members, the network between them, and the
 * authorization server.
 */

import { globSync, mkdtempSync, rmSync } from "node:fs"
import { rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { tryOrNull } from "../../src/core/base/errors.ts"
import type { TokenResponse } from "../../src/core/oauth/types.ts"
import { openProfileDirectory, type ProfileDirectory } from "../../src/io/machine/profile.ts"
import { publicKeyFromMemberId } from "../../src/core/refresh/state/member-id.ts"
import type { Account, Counts } from "./account.ts"
import { Member, RefusalError } from "../harness/child.ts"
import { countSent, type Sent } from "../harness/journals.ts"
import { type Links, startLinks } from "../harness/links.ts"
import type { Answers } from "../harness/protocol.ts"

export const NAMES: readonly string[] = ["laptop", "desktop", "devbox"]
/** How often a member checks its own state, for the table. */
const WATCH_MS = 50
/** The longest wait for a token. The demonstration's own limit is longer. */
const PATIENCE_MS = 15_000

export interface WorldEvents {
  readonly changed: () => void
  readonly died: (what: string) => void
}

export class World {
  readonly account: Account
  readonly members: readonly Member[]
  readonly #links: Links
  readonly #folder: string
  readonly #directories: ReadonlyMap<string, ProfileDirectory>
  /** The name of each member, by its key. */
  readonly #names = new Map<string, string>()
  readonly #cut = new Set<string>()
  /** The member that received each generation from the server. */
  readonly #refreshedBy = new Map<number, string>()
  readonly #knewLogin = new Set<string>()
  readonly #askedForLogin = new Set<string>()

  /** Makes the network, but starts no member yet. */
  static async make(
    account: Account,
    events: WorldEvents,
    names: readonly string[] = NAMES,
  ): Promise<World> {
    return new World(account, await startLinks(names), events, names)
  }

  private constructor(
    account: Account,
    links: Links,
    events: WorldEvents,
    names: readonly string[],
  ) {
    this.account = account
    this.#links = links
    // The directory gets the mode 0700.
    this.#folder = mkdtempSync(join(tmpdir(), "quorate-demo-"))
    process.once("exit", this.#removeFolder)
    // quorate keeps some notes outside the profiles. Put those of the demonstration in its
    // directory, so that they are deleted too.
    process.env["XDG_STATE_HOME"] = this.#folder
    this.#directories = new Map(
      names.map((name) => [name, openProfileDirectory(join(this.#folder, name))]),
    )
    this.members = [...this.#directories].map(
      ([name, { path: profile }]) =>
        new Member({
          name,
          open: {
            type: "open",
            profile,
            provider: account.provider,
            watchMs: WATCH_MS,
            reportsInternals: true,
            detours: links.detours(name),
            device: { name, listen: links.address(name, name) },
          },
          changed: (member) => {
            this.#watch(member)
            events.changed()
          },
          died: (member, how) => events.died(`${member.name} exited unexpectedly (${how})`),
        }),
    )
  }

  /** Starts the first member, which invites the others. */
  async start(): Promise<void> {
    const [first, ...others] = this.members
    const started = first?.start()
    const invite = async (): Promise<string> => {
      await started
      return (await first?.ask({ type: "invite" }))?.ticket ?? ""
    }
    await Promise.all([started, ...others.map((one) => one.start(invite()))])
  }

  member(name: string): Member {
    const member = this.members.find((one) => one.name === name)
    if (member === undefined) throw new Error(`no member is called ${name}`)
    return member
  }

  others(...names: readonly string[]): readonly Member[] {
    return this.members.filter(({ name }) => !names.includes(name))
  }

  /**
   * Returns the leader that the running members name. Null if there is none, or if they disagree.
   */
  leader(): Member | null {
    const named = this.members.flatMap(({ seen }) => (seen === null ? [] : [seen.leader]))
    const [first] = named
    if (first == null || named.some((one) => one !== first)) return null
    return this.member(first)
  }

  /** Returns the highest term that a running member knows. */
  term(): number {
    return Math.max(0, ...this.members.map(({ seen }) => seen?.raft?.term ?? 0))
  }

  leadership(): string {
    return `${this.leader()?.name ?? "no member"} is the leader in term ${this.term()}`
  }

  /**
   * True if the cluster tolerates the loss of any one member. A new one votes after ten seconds.
   */
  get isSafe(): boolean {
    return this.members.every(({ seen }) => seen?.isSafe === true)
  }

  isCut(name: string): boolean {
    return this.#cut.has(name)
  }

  cut(name: string): void {
    this.#cut.add(name)
    this.#links.cut(name)
  }

  heal(name: string): void {
    this.#cut.delete(name)
    this.#links.heal(name)
  }

  async login(at: string, tokens: TokenResponse, issuedAtMs: number): Promise<void> {
    await this.member(at).ask({ type: "login", tokens, issuedAtMs })
  }

  /** If the member gets no token in time, resolves with the code of its error. */
  async get(
    member: Member,
    mode: "need" | "force" | "refused",
    timeoutMs: number = PATIENCE_MS,
  ): Promise<Answers["get"] | string> {
    try {
      return await member.ask({ type: "get", mode, timeoutMs })
    } catch (error) {
      if (error instanceof RefusalError) return error.code
      throw error
    }
  }

  /**
   * Uses the token of each of these members at the server. Returns null if the server has nothing
   * that a token could be used for.
   */
  async use(members: readonly Member[]): Promise<readonly number[] | null> {
    const url = this.account.server?.userinfoEndpoint
    if (url === undefined) return null
    const answers = await Promise.all(members.map((one) => one.ask({ type: "fetch", url })))
    return answers.map(({ status }) => status)
  }

  /** Returns the generation that a member shows. 0 if it has none, or isn't running. */
  generation(member: Member): number {
    return member.seen?.generation ?? 0
  }

  all(generation: number, members: readonly Member[] = this.members): boolean {
    return members.every((one) => this.generation(one) === generation)
  }

  generations(members: readonly Member[] = this.members): string {
    const [first, ...rest] = members.map((one) => this.generation(one))
    if (rest.every((generation) => generation === first))
      return `${rest.length === 1 ? "both" : "all members"} are at generation ${first}`
    return members.map((one) => `${one.name} at generation ${this.generation(one)}`).join(", ")
  }

  /**
   * Returns the member that received this generation from the server. Null if no member reported
   * it.
   */
  refresher(generation: number): string | null {
    return this.#refreshedBy.get(generation) ?? null
  }

  journalPath(name: string): string {
    return this.#directories.get(name)?.courierDb ?? ""
  }

  /** The `state.db` of each member. */
  get stores(): ReadonlyMap<string, string> {
    return new Map([...this.#directories].map(([name, { stateDb }]) => [name, stateDb]))
  }

  /** Returns the name of a member that the log mentions. */
  nameOf(id: string): string | null {
    return this.#names.get(publicKeyFromMemberId(id)) ?? null
  }

  /** Returns what the members sent, according to the journals of all their logins. */
  sent(): Sent {
    const shared = [...this.#directories.values()].map(({ courierDb }) => courierDb)
    const logins = [shared, ...this.#standbyJournals().map((path) => [path])].map(countSent)
    return {
      posts: logins.reduce((sum, { posts }) => sum + posts, 0),
      twice: logins.reduce((sum, { twice }) => sum + twice, 0),
    }
  }

  /** Returns the journal of each standby login that has been refreshed. */
  #standbyJournals(): readonly string[] {
    const paths = globSync("*/standby/*/courier.db", { cwd: this.#folder })
    return paths.map((path) => join(this.#folder, path))
  }

  /** The members that asked the user to log in although there was a login. */
  get askedForLogin(): readonly string[] {
    return [...this.#askedForLogin]
  }

  /** Returns the server's own counters. For an external server, what the members know. */
  counts(): Counts {
    const counted = this.account.counts()
    if (counted !== null) return counted
    const { posts, twice } = this.sent()
    const lost = this.#askedForLogin.size
    return {
      refreshes: this.#refreshedBy.size,
      posts,
      tokensSpentTwice: twice,
      familiesRevoked: Math.min(1, lost),
      relogins: 0,
    }
  }

  /**
   * Ends everything that runs, and deletes the files. Never throws, because this is the last step.
   */
  async close(how: "gently" | "now"): Promise<void> {
    const ending = this.members.map((one) => (how === "now" ? one.kill() : one.close()))
    await Promise.allSettled(ending)
    await Promise.allSettled([this.#links.close(), this.account.close()])
    // Windows can't delete the files that a refresh worker still has open.
    await rm(this.#folder, { recursive: true, force: true, maxRetries: 20 }).catch(() => {})
    process.off("exit", this.#removeFolder)
  }

  /** The folder has keys, so a process that exits without `close` deletes what it can. */
  readonly #removeFolder = (): void =>
    void tryOrNull(() => rmSync(this.#folder, { recursive: true, force: true }))

  #watch(member: Member): void {
    const { seen, token } = member
    // The first generation came from the login.
    if (token?.here === true && token.generation > 1)
      this.#refreshedBy.set(token.generation, member.name)
    if (seen === null) return
    if (seen.id !== null) this.#names.set(publicKeyFromMemberId(seen.id), member.name)
    if (seen.generation > 0) this.#knewLogin.add(member.name)
    // A member that doesn't know the login yet may ask for one. A member that knew it must never
    // ask, even after a restart.
    else if (!this.#knewLogin.has(member.name)) return
    if (seen.stage === "relogin") this.#askedForLogin.add(member.name)
  }
}
