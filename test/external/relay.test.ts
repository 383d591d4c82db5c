// Two real networks that can't reach each other, and a member that is in both.

import { execFileSync } from "node:child_process"
import { connect, createServer } from "node:net"
import { join } from "node:path"

import { expect, onTestFinished, test } from "vitest"

import { type JsonObject, type Lab, lab } from "../process/cli/quorate.ts"

const ip = (...args: readonly string[]): void => void execFileSync("ip", args)

/** A machine with its own network and one cable to this machine. */
class RemoteMachine {
  readonly #lab: Lab
  readonly #command: string
  readonly #here: string
  readonly #profile: readonly string[]

  constructor(one: Lab, number: number) {
    this.#lab = one
    const name = `q${process.pid}-${number}`
    // Another run may be in progress, or was killed.
    const network = `10.${100 + (process.pid % 100)}.${number}`
    this.#here = `${network}.1`
    ip("netns", "add", name)
    onTestFinished(() => ip("netns", "del", name))
    ip("link", "add", name, "type", "veth", "peer", "name", "up0", "netns", name)
    ip("addr", "add", `${this.#here}/24`, "dev", name)
    ip("link", "set", name, "up")
    for (const part of [`addr add ${network}.2/24 dev up0`, "link set up0 up", "link set lo up"]) {
      ip("-n", name, ...part.split(" "))
    }
    const script = `#!/bin/sh\nexec ip netns exec ${name} "$@"\n`
    this.#command = one.file(`${name}.sh`, script, 0o700)
    this.#profile = ["--profile", join(one.directory, name), "--name", name]
  }

  /**
   * Makes the server available at its address on this machine. Without TLS, quorate only uses
   * servers on loopback.
   */
  async serve(port: number): Promise<void> {
    const server = createServer((socket) => {
      const inner = connect(port, "127.0.0.1")
      for (const end of [socket, inner]) end.on("error", () => end.destroy())
      socket.pipe(inner).pipe(socket)
    }).listen(port, this.#here)
    onTestFinished(() => void server.close())
    const program = `const { connect, createServer } = require("net"); createServer((s) => {
      const i = connect(${port}, "${this.#here}"); for (const e of [s, i]) e.on("error", () => e.destroy())
      s.pipe(i).pipe(s) }).listen(${port}, "127.0.0.1", () => console.log("ready"))`
    await this.start(process.execPath, "-e", program).prints(/ready/)
  }

  start(program: string, ...args: readonly string[]): ReturnType<Lab["start"]> {
    const { command } = this.#lab
    this.#lab.command = [this.#command]
    try {
      return this.#lab.start(program, ...args)
    } finally {
      this.#lab.command = command
    }
  }

  async join(ticket: string): Promise<void> {
    const ran = await this.start(
      ...this.#lab.command,
      "join",
      ticket,
      "--key",
      "file",
      ...this.#profile,
    ).ended
    if (ran.code !== 0) throw new Error(ran.stderr)
  }

  quorate(...args: readonly string[]): ReturnType<Lab["start"]> {
    return this.start(...this.#lab.command, ...args, ...this.#profile.slice(0, 2))
  }

  async json(...args: readonly string[]): Promise<JsonObject> {
    const { stdout } = await this.quorate(...args, "--json").ended
    return JSON.parse(stdout) as JsonObject
  }
}

test("members in two networks refresh together through a relay, continue without it, and find it again", async () => {
  const one = await lab()
  const [left, right] = [new RemoteMachine(one, 1), new RemoteMachine(one, 2)]
  const port = Number(new URL(one.server.issuer).port)
  await Promise.all([left.serve(port), right.serve(port)])
  await one.loggedInWith("--listen", "/ip4/0.0.0.0/tcp/0")
  const relay = one.start("run", "--relay")
  await relay.prints(/started/)
  for (const device of [left, right]) {
    const { value } = await one.json("invite")
    await device.join(String(value["ticket"]))
    await device.quorate("run").prints(/started/)
  }
  const allMeet = async (): Promise<void> => {
    for (const device of [left, right]) {
      await expect
        .poll(async () => (await device.json("devices"))["members"])
        .toEqual(Array.from({ length: 3 }, () => expect.objectContaining({ connected: true })))
    }
  }

  await allMeet()
  expect(await left.json("token", "--force")).toMatchObject({ generation: 2 })
  await expect.poll(async () => (await right.json("token"))["generation"]).toBe(2)

  relay.process.kill("SIGKILL")
  await relay.ended
  for (const device of [left, right])
    expect(await device.json("token")).toMatchObject({ generation: 2 })

  await one.start("run", "--relay").prints(/started/)
  await allMeet()
  expect(await right.json("token", "--force")).toMatchObject({ generation: 3 })
  expect(one.server.counters()).toMatchObject({ posts: 2 })
})
