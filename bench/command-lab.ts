/** Writes short commands, gives their profiles a token of a chosen age, and runs them in turn. */

import { writeFileSync } from "node:fs"
import { join } from "node:path"

import { buildSync } from "esbuild"

import type { SessionOptions } from "../src/index.ts"
import { profileAskNotes } from "../src/session/profile/state/asked.ts"
import type { Authority } from "./authority.ts"
import { HOUR_MS } from "./day.ts"
import { PACKAGE } from "./package.ts"
import { treeCpuMs } from "./whole-tree.ts"

export interface Command {
  readonly file: string
  readonly times: number[]
  /** Brings the profile into the state that is measured. */
  readonly prepare?: () => unknown
  /** How many requests the command must send to the token endpoint. @defaultValue 0 */
  readonly refreshes?: number
}

export interface States {
  readonly old: Command
  readonly refresh: Command
  readonly young: Command
  readonly ask?: Command
}

interface Provider {
  readonly issuer: string
  readonly clientId: string
}

export const literal = (value: unknown): string => JSON.stringify(value)

export class CommandLab {
  readonly #home: string
  readonly #env: NodeJS.ProcessEnv
  readonly #authority: Authority
  readonly #provider: Provider
  readonly #commands: Command[] = []
  #files = 0

  constructor(home: string, env: NodeJS.ProcessEnv, authority: Authority, provider: Provider) {
    this.#home = home
    // The rounds follow each other faster than the default limit allows.
    this.#env = { ...env, QUORATE_REFRESHES_PER_MINUTE: "1000" }
    this.#authority = authority
    this.#provider = { issuer: provider.issuer, clientId: provider.clientId }
  }

  get issuer(): string {
    return this.#provider.issuer
  }

  write(text: string): string {
    const file = join(this.#home, `${(this.#files += 1)}.mjs`)
    writeFileSync(file, text)
    return file
  }

  /** Commands run in the order of these calls. */
  timed(file: string, more: Pick<Command, "prepare" | "refreshes"> = {}): Command {
    const command = { file, times: [], ...more }
    this.#commands.push(command)
    return command
  }

  async loggedIn(name: string, key: "file" | "keychain", setUp = ""): Promise<SessionOptions> {
    const [profile, cluster] = [join(this.#home, name), { listen: ["127.0.0.1:0"] }]
    const options = { profile, provider: this.#provider, origins: [this.issuer], key, cluster }
    await this.#logIn(options, 0, setUp)
    return options
  }

  commandOf(options: SessionOptions, call = "await session.getToken()"): string {
    return this.#withSession(options, `await session.ensureLogin()\n${call}`)
  }

  bundled(file: string): string {
    const main = `import { runProgram } from ${literal(join(PACKAGE.library, "../run-program.js"))}
      await runProgram()
      await import(${literal(file)})`
    const [entryPoints, outfile] = [[this.write(main)], `${file}.bundle.mjs`]
    buildSync({ entryPoints, outfile, bundle: true, platform: "node", format: "esm" })
    return outfile
  }

  /** The refresh leaves the young token. */
  inEachState(options: SessionOptions, file: string = this.commandOf(options)): States {
    return {
      old: this.timed(file, { prepare: () => this.#logIn(options, 0.75 * HOUR_MS) }),
      refresh: this.timed(file, { prepare: () => this.#logIn(options, 2 * HOUR_MS), refreshes: 1 }),
      young: this.timed(file),
    }
  }

  withDueAsk(options: SessionOptions): Command {
    const longAgo = { wallMs: 0, uptimeMs: 0 }
    const prepare = (): void => profileAskNotes(options.profile).save("done", longAgo)
    return this.timed(this.commandOf(options), { prepare })
  }

  /** One more round comes first, which isn't counted. */
  async run(rounds: number): Promise<void> {
    for (let round = 0; round <= rounds; round += 1) {
      for (const { file, prepare, refreshes = 0, times } of this.#commands) {
        await prepare?.()
        const before = await this.#authority.account()
        const ms = await treeCpuMs([process.execPath, file], this.#env)
        const { posts, spentTwice } = await this.#authority.account()
        if (spentTwice > 0) throw new Error("a token was spent twice")
        if (posts !== before.posts + refreshes)
          throw new Error(`a command refreshed ${posts - before.posts} times, not ${refreshes}`)
        if (round > 0) times.push(ms)
      }
    }
  }

  async #logIn(options: SessionOptions, ageMs: number, setUp = ""): Promise<void> {
    const tokens = literal(await this.#authority.mint())
    const logIn = `await session.login(${tokens}, Date.now() - ${ageMs})${setUp}`
    await treeCpuMs([process.execPath, this.#withSession(options, logIn)], this.#env)
  }

  #withSession(options: SessionOptions, work: string): string {
    return this.write(`import { openSession } from ${literal(PACKAGE.library)}
      const options = ${literal(options)}
      const session = await openSession(options)
      ${work}
      await session.close()`)
  }
}
