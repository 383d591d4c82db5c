/** One login of one client meets one failure. */

import { mkdtempSync } from "node:fs"
import { rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { pathToFileURL } from "node:url"

import type { AuthorizationServer } from "../../cluster/authorization-server/start.ts"
import type * as Quorate from "../../src/index.ts"
import { Device } from "../events/device.ts"
import { nullIfRetryable, until } from "../events/setup.ts"
import type { Failure } from "./failures.ts"
import { FailingProxy } from "./proxy.ts"

export const PLAIN_CLIENT: string = join(import.meta.dirname, "plain-client.mjs")
/** The second computer asks this long after the first. */
const SECOND_CALL_MS = 1_000

export interface Conditions {
  /** The module that exports `openSession`. */
  readonly library: string
  readonly server: AuthorizationServer
  readonly computers: number
  readonly failure: Failure
  readonly fate: Failure["fates"][number]
}

type Application = Pick<Device, "call" | "quit">

export class Trial {
  readonly #conditions: Conditions
  readonly #proxy: FailingProxy
  readonly #folder: string = mkdtempSync(join(tmpdir(), "quorate-bench-"))
  readonly #applications: Application[] = []

  constructor(conditions: Conditions) {
    this.#conditions = conditions
    this.#proxy = new FailingProxy(conditions.server, conditions.fate, conditions.failure)
  }

  /** Starts the applications, and leaves them with an expired access token. */
  async prepare(): Promise<void> {
    const { computers, failure, library, server } = this.#conditions
    const { clientId, issuer } = server
    const provider = { issuer, clientId, tokenEndpoint: await this.#proxy.listen() }
    const first = await this.#start("laptop", { provider })
    await first.call("login", await server.mint())
    // Two plain clients share their file, as if it were synchronised without any delay.
    if (computers > 1 && library !== PLAIN_CLIENT)
      await this.#start("desk", { provider, ticket: (await first.call("invite")).ticket })
    else if (computers > 1 || failure.isSimultaneous) await this.#start("laptop", { provider })
    await first.call("login", { ...(await server.mint()), expires_in: 1 })
    const { epoch } = await first.call("status")
    for (const one of this.#applications)
      await until("the login", async () => (await one.call("status")).epoch === epoch)
    await sleep(1_000)
  }

  /** @returns the longest wait of a caller in ms, or null if the login is lost. */
  async measure(): Promise<number | null> {
    const gapMs = this.#conditions.failure.isSimultaneous ? 0 : SECOND_CALL_MS
    const waits = this.#applications.map(async (application, at) => {
      await sleep(at * gapMs)
      const startedAt = performance.now()
      if (at === 0 && this.#conditions.failure.kills)
        await this.#killDuringRefresh(application as Device)
      await tokenOf(application)
      return performance.now() - startedAt
    })
    const longestMs = Math.max(...(await Promise.all(waits)))
    const token = await tokenOf(this.#applications[0] as Application)
    return token !== null && (await this.#proxy.canRefresh(token)) ? longestMs : null
  }

  async close(): Promise<void> {
    for (const one of this.#applications.toReversed()) await one.quit()
    this.#proxy.close()
    await rm(this.#folder, { recursive: true, force: true, maxRetries: 5 })
  }

  async #killDuringRefresh(device: Device): Promise<void> {
    this.#proxy.beforeFirstResponse = () => device.kill()
    const token = await device.call("getToken").catch(() => null)
    if (token !== null) throw new Error("the application wasn't killed")
    device.startAgain()
  }

  /** To save memory, an application has a process of its own only if the failure needs that. */
  async #start(name: string, given: Partial<Quorate.SessionOptions>): Promise<Application> {
    const { failure, library } = this.#conditions
    const [profile, cluster] = [join(this.#folder, name), { listen: ["127.0.0.1:0"] }]
    const options = { ...given, name, profile, cluster, key: "file" } as const
    const application =
      failure.kills || failure.isSimultaneous
        ? new Device(library, options)
        : await inThisProcess(library, options)
    this.#applications.push(application)
    await application.call("status")
    return application
  }
}

async function inThisProcess(
  library: string,
  options: Quorate.SessionOptions,
): Promise<Application> {
  const { openSession } = (await import(pathToFileURL(library).href)) as typeof Quorate
  const session = await openSession(options)
  const call = async (method: keyof Quorate.Session, ...args: unknown[]): Promise<unknown> => {
    try {
      return await Reflect.apply(session[method], session, args)
    } catch (error) {
      const { kind, message } = error as Quorate.QuorateError
      return Promise.reject(new Error(`${String(method)}: ${message}`, { cause: kind }))
    }
  }
  return { call: call as Application["call"], quit: () => session.close() }
}

/** Asks until there is an access token. Null if the user has to log in. */
async function tokenOf(application: Application): Promise<string | null> {
  let accessToken: string | null = null
  await until("a token", async () => {
    accessToken = (await application.call("getToken").catch(nullIfRetryable))?.accessToken ?? null
    return accessToken !== null
  }).catch((error: Error) => {
    if (error.cause !== "login") throw error
  })
  return accessToken
}
