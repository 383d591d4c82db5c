/** The devices of one release, with their own strict authorization server. */

import { execFileSync } from "node:child_process"
import { mkdtempSync } from "node:fs"
import { rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"

import type { AuthorizationServer } from "../../cluster/authorization-server/start.ts"
import type { SessionOptions } from "../../src/index.ts"
import { Device } from "./device.ts"

/** Longer than the wait before a resend. */
const WAIT_MS_MAX = 300_000
const POLL_MS = 50

export class Setup {
  readonly server: AuthorizationServer
  readonly devices: Device[] = []
  readonly #library: string
  readonly #folder: string = mkdtempSync(join(tmpdir(), "quorate-bench-"))
  /** The git repository of the storage witness. */
  readonly repository: string = join(this.#folder, "witness.git")
  /** The device that has logged in. */
  readonly laptop: Device

  constructor(library: string, server: AuthorizationServer) {
    this.#library = library
    this.server = server
    this.laptop = this.#add({ provider: { issuer: server.issuer, clientId: server.clientId } })
  }

  async pairThree(): Promise<void> {
    await this.#pair(3)
    await this.untilConnected()
  }

  /** Leaves the laptop alone with the storage witness. */
  async pairWithStorage(): Promise<void> {
    execFileSync("git", ["init", "--quiet", "--bare", this.repository])
    await this.#pair(2)
    await Promise.all(this.devices.map((one) => one.call("setWitnessStorage", this.repository)))
    await this.devices[1]?.quit()
  }

  /** Waits until all devices vote and reach each other. */
  async untilConnected(): Promise<void> {
    for (const device of this.devices) {
      await until("three connected voters", async () => {
        const { members } = await device.call("status")
        return (
          members.filter((one) => one.role === "voter" && (one.connected || one.self)).length === 3
        )
      })
    }
  }

  /** Asks until the device has a token that the API accepts. */
  async untilToken(device: Device, rejected?: string): Promise<void> {
    await until("a working token", async () => {
      const token = await device.call("getToken", { rejected }).catch(nullIfRetryable)
      if (token === null || token.accessToken === rejected) return false
      const headers = { authorization: `Bearer ${token.accessToken}`, connection: "close" }
      return (await fetch(this.server.userinfoEndpoint, { headers })).ok
    })
  }

  async close(): Promise<void> {
    await Promise.all(this.devices.map((one) => one.kill()))
    await this.server.close()
    await rm(this.#folder, { recursive: true, force: true, maxRetries: 5 })
  }

  async #pair(count: number): Promise<void> {
    await this.laptop.call("login", await this.server.mint())
    while (this.devices.length < count) {
      const { ticket } = await this.laptop.call("invite")
      await this.untilToken(this.#add({ ticket }))
    }
  }

  #add(options: Partial<SessionOptions>): Device {
    const name = `device-${this.devices.length}`
    const cluster = { listen: ["127.0.0.1:0"] }
    const profile = join(this.#folder, name)
    const device = new Device(this.#library, { ...options, name, profile, cluster, key: "file" })
    this.devices.push(device)
    return device
  }
}

export function nullIfRetryable(error: Error): null {
  if (error.cause !== "retryable") throw error
  return null
}

export async function until(what: string, holds: () => Promise<boolean>): Promise<void> {
  const endsAt = performance.now() + WAIT_MS_MAX
  while (!(await holds())) {
    if (performance.now() > endsAt) throw new Error(`waited in vain for ${what}`)
    await sleep(POLL_MS)
  }
}
