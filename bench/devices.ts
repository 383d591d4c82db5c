/**
 * Starts a cluster of devices for a measurement. Each has a profile and a process of its own, and
 * all are logged in at an authorization server started for them. The measurement fails when one of
 * the processes ends.
 */

import { parseTokenImport } from "../src/core/oauth/import.ts"
import { Member } from "../cluster/harness/child.ts"
import { createProfiles } from "../cluster/harness/founding.ts"
import { freePorts } from "../cluster/free-port.ts"
import { loopback } from "../cluster/harness/links.ts"
import { Authority } from "./authority.ts"

/** How long any step of a measurement may take, in ms. */
export const PATIENCE_MS = 10_000

export interface Devices {
  readonly members: readonly Member[]
  /** The ports at which the members listen, in the order of `members`. */
  readonly ports: readonly number[]
  readonly authority: Authority
  readonly issuer: string
  readonly clientId: string
  /** When this member got the token of this generation. Undefined if it does not have it yet. */
  readonly at: (member: Member, generation: number) => number | undefined
  /**
   * Waits until all members have the token of this generation.
   *
   * @returns when the last one got it.
   * @throws Error when one does not get it in time.
   */
  readonly all: (generation: number) => Promise<number>
}

/** The members, and when each got which generation. */
class Watched {
  readonly members: readonly Member[]
  readonly #at = new Map<string, number>()
  #look = (): void => undefined
  #fail: (error: Error) => void = () => undefined
  #failure: Error | null = null

  constructor(profiles: ReadonlyMap<string, string>, issuer: string, clientId: string) {
    this.members = [...profiles].map(
      ([name, profile]) =>
        new Member({
          name,
          open: { type: "open", profile, provider: { issuer, clientId }, watchMs: null },
          changed: ({ token }) => {
            if (token !== null) this.#at.set(`${name} ${token.generation}`, token.at)
            this.#look()
          },
          died: (_, how) => this.stop(new Error(`${name} ended (${how})`)),
        }),
    )
  }

  at(member: Member, generation: number): number | undefined {
    return this.#at.get(`${member.name} ${generation}`)
  }

  /** Makes every present and later wait fail with this error. */
  stop(error: Error): void {
    this.#failure ??= error
    this.#fail(this.#failure)
  }

  all(generation: number): Promise<number> {
    if (this.#failure !== null) return Promise.reject(this.#failure)
    return new Promise((resolve, reject) => {
      const late = setTimeout(() => reject(new Error("a member did not follow")), PATIENCE_MS)
      this.#fail = (error) => {
        clearTimeout(late)
        reject(error)
      }
      this.#look = () => {
        const times = this.members.map((one) => this.at(one, generation) ?? Number.NaN)
        if (times.some(Number.isNaN)) return
        clearTimeout(late)
        this.#look = () => undefined
        resolve(Math.max(...times))
      }
      this.#look()
    })
  }
}

/** More voters would make no decision safer, but each decision slower. */
const VOTERS_MAX = 5

/**
 * Runs `work` with `count` members on temporary profiles, which all have the first token, and
 * removes everything afterwards.
 */
export async function withDevices<T>(
  count: number,
  work: (devices: Devices) => Promise<T>,
): Promise<T> {
  const authority = new Authority()
  const { issuer, clientId } = await authority.start()
  const names = Array.from({ length: count }, (_, at) => `device${at + 1}`)
  const ports = await freePorts(count)
  const port = new Map<string, number>(names.map((name, at) => [name, ports[at] ?? 0]))
  const founded = await createProfiles(
    names,
    { issuer, clientId },
    (_, to) => loopback(port.get(to) ?? 0),
    VOTERS_MAX,
  )
  const profiles = new Map([...founded.directories].map(([name, { path }]) => [name, path]))
  const watched = new Watched(profiles, issuer, clientId)
  const { members } = watched
  const interrupted = (): void => watched.stop(new Error("interrupted"))
  process.once("SIGINT", interrupted)
  try {
    await Promise.all(members.map((one) => one.start()))
    await login(members, authority)
    await watched.all(1)
    return await work({
      members,
      ports,
      authority,
      issuer,
      clientId,
      at: (member, generation) => watched.at(member, generation),
      all: (generation) => watched.all(generation),
    })
  } finally {
    process.off("SIGINT", interrupted)
    await Promise.allSettled(members.map((one) => one.close()))
    authority.close()
    await founded.remove()
  }
}

async function login([first]: readonly Member[], authority: Authority): Promise<void> {
  const minted = await authority.mint()
  const parsed = parseTokenImport(JSON.stringify(minted))
  if (!parsed.ok) throw new Error(parsed.problem)
  const tokens = { ...parsed.value.tokens, expiresInSeconds: minted.expires_in }
  await first?.ask({ type: "login", tokens, issuedAtMs: Date.now() })
}
