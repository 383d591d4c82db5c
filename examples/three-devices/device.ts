/** Runs the application as one device. Presses its buttons, and reads what its window shows. */

import { type ChildProcess, spawn } from "node:child_process"
import { once } from "node:events"
import { join } from "node:path"
import { createInterface } from "node:readline"

import type { Lab } from "../lab.ts"

export const PATIENCE_MS = 180_000

export class Device {
  readonly name: string
  /** The newest generation that this device obtained from the authorization server. */
  refreshed = 0
  /** The newest generation that this device has shown. */
  generation = 0
  /** True while this device reports that the cluster tolerates the loss of any one device. */
  isRedundant = false
  readonly #environment: NodeJS.ProcessEnv
  readonly #watchers = new Set<(line: string) => void>()
  #app: ChildProcess

  constructor(name: string, folder: string, { issuer, userinfoEndpoint }: Lab["server"]) {
    this.name = name
    this.#environment = {
      ...process.env,
      API: userinfoEndpoint,
      HOST: "127.0.0.1",
      ISSUER: issuer,
      NAME: name,
      PROFILE: folder,
    }
    this.#app = this.start()
  }

  start(): ChildProcess {
    this.isRedundant = false
    const program = [...process.execArgv, join(import.meta.dirname, "app.ts")]
    const app = spawn(process.execPath, program, {
      env: this.#environment,
      stdio: ["pipe", "pipe", "inherit"],
    })
    if (app.stdout !== null) {
      createInterface({ input: app.stdout }).on("line", (line) => {
        this.refreshed = Number(/^refreshed to generation (\d+)/.exec(line)?.[1] ?? this.refreshed)
        this.generation = Number(/ generation (\d+)/.exec(line)?.[1] ?? this.generation)
        if (/^(?:tolerates|depends on) /.test(line)) this.isRedundant = line.startsWith("tolerates")
        if (!/^(?:opens|ticket) /.test(line)) process.stdout.write(`  ${this.name}: ${line}\n`)
        for (const watch of this.#watchers) watch(line)
      })
    }
    return (this.#app = app)
  }

  restart(): void {
    this.start()
    this.click("open")
  }

  click(button: string): void {
    this.#app.stdin?.write(`${button}\n`)
  }

  /** Waits for a matching line. @returns its first group. */
  shows(pattern: RegExp): Promise<string> {
    return new Promise((resolve, reject) => {
      const late = new Error(`${this.name} never showed ${pattern}`)
      const timer = setTimeout(reject, PATIENCE_MS, late).unref()
      const watch = (line: string): void => {
        const found = pattern.exec(line)
        if (found === null) return
        clearTimeout(timer)
        this.#watchers.delete(watch)
        resolve(found[1] ?? line)
      }
      this.#watchers.add(watch)
    })
  }

  async kill(): Promise<void> {
    if (this.#app.exitCode !== null || this.#app.signalCode !== null) return
    const gone = once(this.#app, "exit")
    this.#app.kill("SIGKILL")
    await gone
  }
}
