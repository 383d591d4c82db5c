// Several machines in a network. Each has its own address, name, home directory and processes, and
// they are set up as users would do it.

import { mkdtempSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"

import { expect, onTestFinished, test } from "vitest"

import { LocalNetwork, type Machine, type RemoteProcess } from "../../cluster/machines.ts"
import { startAuthorizationServer } from "../../cluster/authorization-server/start.ts"
import { removeFolder } from "../helpers/folders.ts"

const NAMES = ["desk", "laptop", "tower"] as const
type Name = (typeof NAMES)[number]

class Machines {
  readonly #machines = new Map<Name, Machine>()
  readonly #hosts = new Map<Name, RemoteProcess>()

  /** The first machine logs in, and the others join it. `quorate run` keeps running on each. */
  static async move(names: readonly Name[]): Promise<Machines> {
    const server = await startAuthorizationServer()
    onTestFinished(() => server.close())
    const directory = mkdtempSync(join(tmpdir(), "quorate-machines-"))
    onTestFinished(() => removeFolder(directory))
    const network = await LocalNetwork.make(directory)
    onTestFinished(() => network.close())
    const household = new Machines()
    const port = Number(new URL(server.issuer).port)
    for (const [at, name] of names.entries()) {
      household.#machines.set(name, await network.machine(name, at + 2, port))
    }
    const desk = household.at("desk")
    const client = ["--issuer", server.issuer, "--client-id", server.clientId]
    await desk.run(["init", ...client, "--key", "file"])
    await desk.run(["login", "--import", "-"], JSON.stringify(await server.mint()))
    await household.open("desk")
    for (const name of names.slice(1)) {
      const { stdout: ticket } = await desk.run(["invite"])
      await household.at(name).run(["join", "-", "--key", "file"], ticket)
      await household.open(name)
    }
    // Of three new devices only one may vote at first, because new devices may soon disappear
    // again. So the time is moved forward.
    network.laterMs = 11 * 60_000
    for (const name of names) await household.refresh(name)
    await household.settled()
    return household
  }

  at(name: Name): Machine {
    const machine = this.#machines.get(name)
    if (machine === undefined) throw new Error(`there is no ${name}`)
    return machine
  }

  async open(name: Name): Promise<void> {
    const host = this.at(name).quorate("run")
    await host.prints("started")
    this.#hosts.set(name, host)
  }

  async end(name: Name, signal: NodeJS.Signals): Promise<void> {
    await this.#hosts.get(name)?.kill(signal)
  }

  /**
   * Resolves when each machine says that the others could continue without it. With three machines
   * this must also be true if one of them suddenly disappears.
   */
  async settled(): Promise<void> {
    for (const name of this.#machines.keys()) {
      while (!(await this.#isSafe(name))) await sleep(200)
    }
  }

  async #isSafe(name: Name): Promise<boolean> {
    const { stdout } = await this.at(name).run(["status", "--json"])
    const status = JSON.parse(stdout) as {
      readonly if_closed?: { readonly successors: readonly string[] }
      readonly irreplaceable?: readonly string[]
    }
    const others = this.#machines.size - 1
    const isBorne = others < 2 || status.irreplaceable?.length === 0
    return status.if_closed?.successors.length === others && isBorne
  }

  /** @returns the generation of the new token. */
  async refresh(name: Name): Promise<number> {
    const { stdout } = await this.at(name).run(["token", "--force", "--json"])
    return (JSON.parse(stdout) as { readonly generation: number }).generation
  }
}

test("of three machines any one may be killed, two may be closed, and two may get other addresses", async () => {
  const household = await Machines.move(NAMES)

  for (const killed of NAMES) {
    await household.end(killed, "SIGKILL")
    const [one, other] = NAMES.filter((name) => name !== killed)
    const generation = await household.refresh(one ?? "desk")
    expect(await household.refresh(other ?? "desk")).toBe(generation + 1)
    await household.open(killed)
    await household.settled()
  }

  household.at("desk").address(102)
  household.at("laptop").address(103)
  const moved = await household.refresh("desk")
  expect(await household.refresh("laptop")).toBeGreaterThanOrEqual(moved)
  await household.settled()

  await Promise.all([household.end("laptop", "SIGTERM"), household.end("desk", "SIGTERM")])
  expect(await household.refresh("tower")).toBeGreaterThan(moved)
}, 900_000)

test("of two machines either one may be closed, and the other keeps the login", async () => {
  const household = await Machines.move(["desk", "laptop"])
  for (const [gone, other] of [
    ["desk", "laptop"],
    ["laptop", "desk"],
  ] as const) {
    await household.end(gone, "SIGTERM")
    const generation = await household.refresh(other)
    await household.open(gone)
    // Before it has caught up, a forced call may take the token of a second ago for its own.
    await household.settled()
    expect(await household.refresh(gone)).toBe(generation + 1)
    await household.settled()
  }
})

test("if an idle machine gets another address, the other machine still reaches it, and both report that", async () => {
  const household = await Machines.move(["desk", "laptop"])
  const desk = household.at("desk")
  // The host begins to watch the network addresses shortly after its start.
  await desk.start("sh", ["-c", "until pidof ip >/dev/null; do sleep 0.1; done"]).ended

  desk.address(102)
  expect(await household.refresh("laptop")).toBeGreaterThan(1)

  await household.settled()
})
