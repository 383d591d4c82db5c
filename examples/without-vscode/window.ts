/**
 * Imitates a window of VS Code. Its extension host is a process with one bundled extension
 * (`host.ts`).
 */

import { type ChildProcess, execFileSync, fork } from "node:child_process"
import { once } from "node:events"
import { mkdirSync, symlinkSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import type {
  AuthenticationProviderAuthenticationSessionsChangeEvent as Change,
  AuthenticationSession,
} from "vscode"

import manifest from "../vscode/package.json" with { type: "json" }

interface Answer {
  readonly type: "answered"
  readonly id: number
  readonly value?: unknown
  readonly error?: string
}

/** A message from an extension host to its window. */
export type FromHost =
  | Answer
  | { readonly type: "opened"; readonly url: string }
  | { readonly type: "shown"; readonly text: string }
  | { readonly type: "changed"; readonly change: Change }

/** A request from a window to its extension host. */
export interface ToHost {
  readonly id: number
  readonly call: "getSessions" | "createSession" | "removeSession" | "reload"
}

const ANSWER_MS = 20_000
const EXAMPLES = join(import.meta.dirname, "..")

/** Builds the extension as its manifest says. @returns the file that is published. */
export function bundled(directory: string): string {
  const file = join(directory, "extension.cjs")
  const [, ...args] = manifest.scripts.build.split(" ")
  const esbuild = join(EXAMPLES, "../node_modules/.bin/esbuild")
  const options = [...args, "--log-level=error", `--outfile=${file}`]
  execFileSync(esbuild, options, { cwd: join(EXAMPLES, "vscode") })
  mkdirSync(join(directory, "node_modules"))
  symlinkSync(join(EXAMPLES, ".."), join(directory, "node_modules/quorate"), "junction")
  return file
}

export class Window {
  /** The addresses that were opened in the browser. */
  readonly opened: string[] = []
  readonly changes: Change[] = []
  /** The messages that the user sees in the window. */
  readonly shown: string[] = []
  readonly #host: ChildProcess
  readonly #gone: Promise<unknown>
  readonly #waiting = new Map<number, (answer: Answer) => void>()
  #ids = 0

  /** @param storage where VS Code lets the extension keep files. It is the same for all windows. */
  constructor(extension: string, storage: string, issuer: string) {
    const env = { ...process.env, EXAMPLE_ISSUER: issuer }
    this.#host = fork(join(import.meta.dirname, "host.ts"), [extension, storage], {
      env,
      execArgv: ["--conditions=quorate-source"],
    })
    this.#gone = once(this.#host, "exit")
    this.#host.on("message", (heard: FromHost) => this.#hear(heard))
  }

  getSessions(): Promise<readonly AuthenticationSession[]> {
    return this.#ask("getSessions")
  }

  /**
   * Returns true if the window gets another token than this one within some seconds. The answer to
   * a request in progress may still arrive.
   */
  async getsOtherThan(accessToken: string): Promise<boolean> {
    const until = performance.now() + ANSWER_MS
    while (performance.now() < until) {
      const [session] = await this.getSessions()
      if (session !== undefined && session.accessToken !== accessToken) return true
      await pause(50)
    }
    return false
  }

  createSession(): Promise<AuthenticationSession> {
    return this.#ask("createSession")
  }

  removeSession(): Promise<void> {
    return this.#ask("removeSession")
  }

  /** Ends the host as VS Code does when the window is closed or reloaded. */
  async reload(): Promise<void> {
    this.#ask("reload").catch(() => {})
    await this.#gone
  }

  async kill(): Promise<void> {
    this.#host.kill("SIGKILL")
    await this.#gone
  }

  async #ask<T>(call: ToHost["call"]): Promise<T> {
    const id = (this.#ids += 1)
    this.#host.send({ id, call } satisfies ToHost)
    const { error, value } = await new Promise<Answer>((resolve) => this.#waiting.set(id, resolve))
    if (error !== undefined) throw new Error(error)
    return value as T
  }

  #hear(heard: FromHost): void {
    if (heard.type === "opened") this.opened.push(heard.url)
    if (heard.type === "changed") this.changes.push(heard.change)
    if (heard.type === "shown") {
      this.shown.push(heard.text)
      process.stdout.write(`  [ ${heard.text} ]\n`)
    }
    if (heard.type === "answered") this.#waiting.get(heard.id)?.(heard)
  }
}
