/** One device: a process that runs an application with a packed release. */

import { type ChildProcess, fork } from "node:child_process"
import { on, once } from "node:events"
import { pathToFileURL } from "node:url"

import type { ErrorKind, Session, SessionOptions } from "../../src/index.ts"

interface Reply<T> {
  readonly value: T
  readonly error?: { readonly kind?: ErrorKind; readonly message: string }
}
type Result<M extends keyof Session> = Awaited<ReturnType<Session[M]>>

export class Device {
  readonly #args: readonly string[]
  #child: ChildProcess

  /** Starts the application. */
  constructor(library: string, options: SessionOptions) {
    this.#args = [pathToFileURL(library).href, JSON.stringify(options)]
    this.#child = this.#fork()
  }

  /** Calls a method of the session, one at a time. @throws Error whose `cause` is its kind. */
  async call<M extends keyof Session>(
    method: M,
    ...args: Parameters<Session[M]>
  ): Promise<Result<M>> {
    // If the message can't be sent, `on` throws that error.
    this.#child.send({ method, args })
    for await (const [reply] of on(this.#child, "message", { close: ["exit"] })) {
      const { error, value } = reply as Reply<Result<M>>
      if (error !== undefined) throw new Error(`${method}: ${error.message}`, { cause: error.kind })
      return value
    }
    throw new Error("the application has exited")
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal)
  }

  async kill(): Promise<void> {
    if (this.#child.kill("SIGKILL")) await once(this.#child, "exit")
  }

  async quit(): Promise<void> {
    await this.call("close")
    await this.kill()
  }

  startAgain(): void {
    this.#child = this.#fork()
  }

  #fork(): ChildProcess {
    return fork(new URL("application.mjs", import.meta.url), this.#args, { execArgv: [] })
  }
}
