// Two machines share one login. Each has an rclone that was set up long ago and knows nothing about
// quorate. The server ends the login if a refresh token is used twice.

import { mkdtempSync, readFileSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"

import { expect, onTestFinished, test } from "vitest"

import {
  type AuthorizationServer,
  startAuthorizationServer,
} from "../../cluster/authorization-server/start.ts"
import { LocalNetwork, type Machine, type RemoteProcess } from "../../cluster/machines.ts"
import { remotesIn } from "../../packages/gateway/src/program-file.ts"
import { removeFolder } from "../helpers/folders.ts"

const REFRESHES = 200
/** A token lives for two seconds, so the server refreshes less often than rclone does. */
const SERVER_REFRESHES = 20
const USE_COMMAND = "about files: --retries 1 --low-level-retries 1 --contimeout 2s".split(" ")

/** A machine whose rclone has its own login. */
class RcloneMachine {
  readonly machine: Machine
  readonly file: string
  /** The questions with which rclone asked its user to log in. */
  readonly questions: string[] = []
  /** How many times rclone got a token. */
  refreshes = 0
  isFrozen = false
  #host: RemoteProcess | null = null

  constructor(machine: Machine, server: AuthorizationServer, refreshToken: string) {
    this.machine = machine
    this.file = join(machine.home, "rclone.conf")
    const token = { access_token: "old", token_type: "Bearer", refresh_token: refreshToken }
    const lines = [
      "[files]",
      "type = box",
      `client_id = ${server.clientId}`,
      `token_url = ${server.tokenEndpoint}`,
      `token = ${JSON.stringify({ ...token, expiry: "2020-01-01T00:00:00Z" })}`,
    ]
    writeFileSync(this.file, `${lines.join("\n")}\n`, { mode: 0o600 })
  }

  /** Starts `quorate run`, as the system does for a service. */
  async serve(): Promise<void> {
    this.#host = this.machine.quorate("run")
    await this.#host.prints("listening at")
  }

  async kill(): Promise<void> {
    await this.#host?.kill("SIGKILL")
    await this.serve()
  }

  async freeze(ms: number): Promise<void> {
    this.isFrozen = true
    void this.#host?.kill("SIGSTOP")
    await sleep(ms)
    void this.#host?.kill("SIGCONT")
    this.isFrozen = false
  }

  /**
   * Lets rclone use its storage service, which can't be reached. rclone first needs a token. It
   * treats a token with such a short lifetime as expired, so it refreshes.
   */
  async use(): Promise<void> {
    const before = this.#token()
    const { stderr } = await this.machine.start("rclone", ["--config", this.file, ...USE_COMMAND])
      .ended
    // On a busy machine, quorate may start later than rclone waits. Then rclone also prints how to
    // log in, but it continues by itself.
    const isAway = stderr.includes("connection refused")
    if (stderr.includes("rclone config") && !isAway) this.questions.push(stderr)
    if (this.#token() !== before) this.refreshes += 1
  }

  #token(): string {
    return JSON.stringify(remotesIn(readFileSync(this.file, "utf8"))[0]?.token)
  }
}

test("two machines with rclone share a login through 200 refreshes, kills, a suspended process and a new login", async () => {
  const server = await startAuthorizationServer({ accessTokenTtlSeconds: 2 })
  onTestFinished(() => server.close())
  const directory = mkdtempSync(join(tmpdir(), "quorate-rclone-"))
  onTestFinished(() => removeFolder(directory))
  const network = await LocalNetwork.make(directory)
  onTestFinished(() => network.close())
  const port = Number(new URL(server.issuer).port)
  const owner = async (name: string, host: number): Promise<RcloneMachine> =>
    new RcloneMachine(
      await network.machine(name, host, port),
      server,
      (await server.mint()).refresh_token,
    )
  const [desk, laptop] = [await owner("desk", 2), await owner("laptop", 3)]

  const client = ["--issuer", server.issuer, "--client-id", server.clientId, "--key", "file"]
  await desk.machine.run(["init", ...client])
  await desk.machine.run(["adopt", desk.file, "--yes"])
  const { stdout: ticket } = await desk.machine.run(["invite"])
  await laptop.machine.run(["join", "-", "--key", "file"], ticket)
  await laptop.machine.run(["adopt", laptop.file, "--yes"])
  for (const one of [desk, laptop]) {
    await one.machine.run(["down"])
    await one.serve()
  }

  const faults = [
    () => laptop.kill(),
    () => desk.kill(),
    () => laptop.freeze(10_000),
    async () => {
      await desk.machine.run(["login", "--import", "-"], JSON.stringify(await server.mint()))
    },
    () => desk.kill(),
    () => laptop.kill(),
  ]
  // The share of the run that is over. On a fast machine rclone is done before the server is.
  const done = (): number =>
    Math.min(
      (desk.refreshes + laptop.refreshes) / REFRESHES,
      server.counters().refreshes / SERVER_REFRESHES,
    )
  const users = [desk, laptop].map(async (one) => {
    while (done() < 1) await (one.isFrozen ? sleep(100) : one.use())
  })
  for (const [index, fault] of faults.entries()) {
    while (done() < (index + 1) / (faults.length + 1)) await sleep(50)
    await fault()
  }
  await Promise.all(users)

  expect([...desk.questions, ...laptop.questions]).toEqual([])
  expect(server.counters()).toMatchObject({ tokensSentTwice: 0, familiesRevoked: 0 })
}, 900_000)
