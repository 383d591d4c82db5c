/** A user who opens each page that a login shows, and who may be at a terminal. */

import { execFileSync } from "node:child_process"
import { existsSync, symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { onTestFinished, vi } from "vitest"

import { LOGIN_TIMEOUT_MS } from "../../../src/session/features/login/time-limit.ts"
import { directory } from "../../session/profiles.ts"
import { visit } from "../cli/person.ts"
import { type CommandResult, runHere } from "../cli/run-here.ts"

/** The variables of a desktop whose browser doesn't open by itself, or of an SSH session. */
export function place(overSsh = false): Record<string, string | undefined> {
  return {
    BROWSER: undefined,
    SSH_TTY: undefined,
    DISPLAY: overSsh ? undefined : ":1",
    SSH_CONNECTION: overSsh ? "192.0.2.7 55000 192.0.2.8 22" : undefined,
  }
}

/**
 * Returns a function that opens a page and agrees to everything. If the server's page shows an
 * error instead, the user does nothing more, and the login's time limit ends at once.
 */
export function browser(): (url: string, fields?: Record<string, string>) => Promise<void> {
  const timeout = AbortSignal.timeout.bind(AbortSignal)
  let limit = new AbortController()
  const spy = vi
    .spyOn(AbortSignal, "timeout")
    .mockImplementation((ms) =>
      ms === LOGIN_TIMEOUT_MS ? (limit = new AbortController()).signal : timeout(ms),
    )
  onTestFinished(() => spy.mockRestore())
  return async (url, fields) => {
    const ofThisLogin = limit
    // After a refused poll, the test may end before the user has finished.
    const page = await visit(url, fields).catch(() => null)
    if (page !== null && page.status >= 400) ofThisLogin.abort()
  }
}

const PAGE = /(?:log in (?:there )?at (\S+)|open (\S+) on any device and enter the code (\S+))\n/g

const PASTE = /address bar.*: $/

export class Computer {
  readonly folder: string = directory()
  readonly profile: string = join(this.folder, "p")
  /** Each question so far, with what was printed before it. */
  readonly questions: string[] = []
  readonly #environment: NodeJS.ProcessEnv
  readonly #open: ReturnType<typeof browser>

  constructor(overSsh = false, open: ReturnType<typeof browser> = browser()) {
    this.#open = open
    // Without programs in the PATH, `up` neither opens a browser nor installs a service.
    const own = { PATH: this.folder, QUORATE_PROFILE: this.profile }
    this.#environment = { ...process.env, ...place(overSsh), ...own }
    onTestFinished(async () => {
      if (existsSync(this.profile)) await runHere(["down"], this.#environment, "").ended
    })
  }

  /** Puts one of this machine's programs into the PATH. */
  install(name: string): void {
    const path = execFileSync("sh", ["-c", `command -v ${name}`], { encoding: "utf8" })
    symlinkSync(path.trim(), join(this.folder, name))
  }

  secretFile(secret: string): string {
    const path = join(this.folder, "secret")
    writeFileSync(path, secret, { mode: 0o600 })
    return path
  }

  /** @param answer gives the command a terminal, and gets the last line of each question. */
  async run(
    words: readonly string[],
    answer?: (question: string) => string,
  ): Promise<CommandResult> {
    const isNew = ["init", "up"].includes(words[0] ?? "") && !existsSync(this.profile)
    let read = 0
    const answering = (): string | Promise<string> => {
      // This browser reaches the listener, so its user pastes nothing.
      if (PASTE.test(running.stderr())) return new Promise(() => {})
      this.questions.push(running.stderr().slice(read))
      read = running.stderr().length
      return answer?.(running.stderr().split("\n").at(-1) ?? "") ?? ""
    }
    const input = answer === undefined ? "" : Array.from({ length: 20 }, () => answering)
    const running = runHere(
      [...words, ...(isNew ? ["--key", "file"] : [])],
      this.#environment,
      input,
    )
    let opened = 0
    const watch = setInterval(() => {
      for (const [, page, codePage, code] of [...running.stderr().matchAll(PAGE)].slice(opened)) {
        opened += 1
        void this.#open(page ?? codePage ?? "", code === undefined ? {} : { user_code: code })
      }
    }, 10)
    return running.ended.finally(() => clearInterval(watch))
  }
}
