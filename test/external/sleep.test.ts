// What the library does before the machine sleeps. The bus is real, and its logind only has the
// signal and the lock.

import { type ChildProcess, spawn } from "node:child_process"
import { once } from "node:events"
import { join } from "node:path"

import { expect, onTestFinished, test } from "vitest"

import { lab } from "../process/cli/quorate.ts"
import { messageBus } from "./bus.ts"

const PROGRAM = join(import.meta.dirname, "logind.py")

class Logind {
  readonly address: string
  readonly #process: ChildProcess
  #said: readonly string[] = []
  #hear: () => void = () => {}

  constructor(address: string) {
    this.address = address
    const env = { ...process.env, DBUS_SYSTEM_BUS_ADDRESS: address }
    this.#process = spawn("python3", [PROGRAM], { env, stdio: ["pipe", "pipe", "inherit"] })
    this.#process.stdout?.setEncoding("utf8").on("data", (text: string) => {
      this.#said = [...this.#said, ...text.trim().split("\n")]
      this.#hear()
    })
    onTestFinished(async () => {
      const exit = once(this.#process, "exit")
      this.#process.kill()
      await exit
    })
  }

  tell(word: "sleep" | "wake"): void {
    this.#process.stdin?.write(`${word}\n`)
  }

  /** Resolves when logind has printed this word once more than before. */
  async says(word: "locked" | "asleep"): Promise<void> {
    while (!this.#said.includes(word)) {
      await new Promise<void>((resolve) => (this.#hear = resolve))
    }
    this.#said = this.#said.filter((one) => one !== word)
  }
}

test("a refresh delays the machine's sleep until its response is there, and nothing delays it after the process has ended", async () => {
  const logind = new Logind(await messageBus())
  const one = await lab({ delayAfterCommitMs: 1_000 })
  await one.loggedIn()
  one.environment = { DBUS_SYSTEM_BUS_ADDRESS: logind.address }
  const host = one.start("run", "--json")
  await logind.says("locked")

  const token = one.start("token", "--force", "--json").ended
  await expect.poll(() => one.server.counters().posts).toBe(1)
  logind.tell("sleep")
  await logind.says("asleep")
  await host.prints(/"event":"token","generation":2/)

  // After waking up, the library must notice the next sleep too.
  logind.tell("wake")
  await logind.says("locked")
  expect(await token).toMatchObject({ code: 0 })
  host.process.kill("SIGKILL")
  await host.ended
  logind.tell("sleep")
  await logind.says("asleep")
})
