/**
 * Makes the machines of a local network inside this machine. Each has its own address, host name,
 * processes and home directory, and can't reach anything else. Only root can make them. They end
 * with the process that made them, even if it is killed.
 */

import { type ChildProcess, execFileSync, spawn } from "node:child_process"
import { once } from "node:events"
import { mkdirSync, readFileSync } from "node:fs"
import { connect, createServer, type Server } from "node:net"
import { join } from "node:path"

import { programOf } from "./programs.ts"

/**
 * Prepares a namespace before programs run in it. Its first process ends when its stdin is closed,
 * and takes all others with it. Until then it cleans up processes that have lost their parent.
 */
const BOOT = `hostname "$1" && mount -t proc proc /proc && mount -t tmpfs tmpfs /run && ip link set lo up && echo up &&
exec 3<&0 && { cat <&3 >/dev/null & wait $!; }`
/**
 * Arguments for `unshare`, followed by a command. The command can then only reach a loopback
 * interface of its own.
 */
export const LOOPBACK_ONLY: readonly string[] = [
  "--net",
  "sh",
  "-c",
  'ip link set lo up && exec "$@"',
  "sh",
]
/**
 * Forwards connections from the server's port on this machine's loopback address to a socket file,
 * because http is only allowed on loopback.
 */
export const FORWARDER = `const { connect, createServer } = require("net"); const [, port, path] = process.argv
createServer((s) => { const i = connect(path); for (const e of [s, i]) e.on("error", () => e.destroy()); s.pipe(i).pipe(s) })
  .listen(Number(port), "127.0.0.1", () => console.log("open"))`

export interface ProgramResult {
  readonly code: number | null
  readonly stdout: string
  readonly stderr: string
  readonly tookMs: number
}

/** A program on one of the machines. */
export class RemoteProcess {
  readonly ended: Promise<ProgramResult>
  readonly #child: ChildProcess
  #stdout = ""
  #stderr = ""

  constructor(child: ChildProcess, input: string) {
    this.#child = child
    const beganMs = performance.now()
    child.stdout?.setEncoding("utf8").on("data", (text: string) => (this.#stdout += text))
    child.stderr?.setEncoding("utf8").on("data", (text: string) => (this.#stderr += text))
    child.stdin?.on("error", () => undefined).end(input)
    this.ended = once(child, "close").then(([code]) => ({
      code: code as number | null,
      stdout: this.#stdout,
      stderr: this.#stderr,
      tookMs: performance.now() - beganMs,
    }))
  }

  /**
   * Resolves to the program's output as soon as that contains this text.
   *
   * @throws Error if the program ends before.
   */
  async prints(text: string): Promise<string> {
    while (!this.#stdout.includes(text)) {
      const printed = once(this.#child.stdout ?? this.#child, "data")
      const ended = await Promise.race([printed.then(() => null), this.ended])
      if (ended !== null && !this.#stdout.includes(text)) {
        throw new Error(`it ended with ${ended.code}: ${ended.stderr}`)
      }
    }
    return this.#stdout
  }

  async kill(signal: NodeJS.Signals): Promise<ProgramResult> {
    // The child process here only waits for the program in the other namespace.
    for (const pid of childrenOf(this.#child.pid)) process.kill(pid, signal)
    // `nsenter` is stopped together with the program, so it has to continue too.
    if (signal === "SIGCONT") this.#child.kill(signal)
    return this.ended
  }
}

export class Machine {
  readonly name: string
  readonly home: string
  /** The first process of the machine, by which other programs name its namespaces. */
  readonly pid: number
  readonly #network: LocalNetwork

  constructor(network: LocalNetwork, name: string, home: string, pid: number) {
    this.#network = network
    this.name = name
    this.home = home
    this.pid = pid
  }

  start(program: string, args: readonly string[], input = ""): RemoteProcess {
    const into = ["--target", String(this.pid), "--net", "--uts", "--mount", "--pid"]
    const { LANG, PATH, QUORATE_REFRESHES_PER_MINUTE } = process.env
    const env = { LANG, PATH, QUORATE_REFRESHES_PER_MINUTE, HOME: this.home, TMPDIR: this.home }
    return new RemoteProcess(
      spawn("nsenter", [...into, "--", program, ...args], { cwd: this.home, env }),
      input,
    )
  }

  /** Starts the command of this checkout. */
  quorate(...args: readonly string[]): RemoteProcess {
    return this.start(process.execPath, [programOf("packages/cli/src/entry.ts"), ...args])
  }

  /** Runs a command until it ends. @throws Error with its output if it fails. */
  async run(args: readonly string[], input = ""): Promise<ProgramResult> {
    const program = this.start(
      process.execPath,
      [programOf("packages/cli/src/entry.ts"), ...args],
      input,
    )
    const ended = await program.ended
    if (ended.code === 0) return ended
    throw new Error(`${this.name}: quorate ${args[0]} ended with ${ended.code}: ${ended.stderr}`)
  }

  /** Gives the machine this address, and removes all others. */
  address(host: number): void {
    const within = ["-t", String(this.pid), "-n", "ip"]
    execFileSync("nsenter", [...within, "addr", "flush", "dev", "eth0"])
    execFileSync("nsenter", [...within, "addr", "add", `10.77.0.${host}/24`, "dev", "eth0"])
  }

  /** Plugs the machine's cable in, or pulls it out. */
  cable(isIn: boolean): void {
    this.#network.ip("link", "set", this.name, isIn ? "up" : "down")
  }
}

export class LocalNetwork {
  readonly #directory: string
  readonly #boots: ChildProcess[] = []
  readonly #servers: Server[] = []
  #switch = 0
  /** How far ahead the clock of the authorization server seems to be for the machines, in ms. */
  laterMs = 0

  private constructor(directory: string) {
    this.#directory = directory
  }

  /** @param directory the parent of the machines' home directories. */
  static async make(directory: string): Promise<LocalNetwork> {
    const network = new LocalNetwork(directory)
    network.#switch = await network.#boot("switch")
    network.ip("link", "add", "lan", "type", "bridge")
    network.ip("link", "set", "lan", "up")
    return network
  }

  /** Runs `ip` on the machine that connects the others. */
  ip(...args: readonly string[]): void {
    execFileSync("nsenter", ["-t", String(this.#switch), "-n", "ip", ...args])
  }

  /**
   * Makes a machine with the address 10.77.0.HOST.
   *
   * @param port the port on this machine's loopback address at which the authorization server
   *   listens. The new machine can reach the server at the same address.
   */
  async machine(name: string, host: number, port: number): Promise<Machine> {
    const home = join(this.#directory, name)
    mkdirSync(home, { recursive: true, mode: 0o700 })
    const pid = await this.#boot(name)
    const cable = ["type", "veth", "peer", "name", "eth0", "netns", String(pid)]
    this.ip("link", "add", name, ...cable)
    this.ip("link", "set", name, "master", "lan", "up")
    const machine = new Machine(this, name, home, pid)
    execFileSync("nsenter", ["-t", String(pid), "-n", "ip", "link", "set", "eth0", "up"])
    machine.address(host)
    const path = join(home, "server.sock")
    await this.#serve(path, port)
    await machine.start(process.execPath, ["-e", FORWARDER, String(port), path]).prints("open")
    return machine
  }

  /** Ends everything that runs on the machines, and the machines too. */
  async close(): Promise<void> {
    for (const server of this.#servers) server.close()
    await Promise.all(
      this.#boots.map(async (boot) => {
        const ended = once(boot, "close")
        boot.kill("SIGKILL")
        await ended
      }),
    )
  }

  /** @returns the ID of the first process in the new namespaces. */
  async #boot(name: string): Promise<number> {
    const own = ["--net", "--uts", "--mount", "--pid", "--fork", "--kill-child"]
    const boot = spawn("unshare", [...own, "sh", "-c", BOOT, "sh", name], {
      stdio: ["pipe", "pipe", "inherit"],
    })
    this.#boots.push(boot)
    const isUp = once(boot.stdout, "data").then(() => true)
    if (!(await Promise.race([isUp, once(boot, "close").then(() => false)]))) {
      throw new Error(`${name} did not start: only root can make machines`)
    }
    const [pid] = childrenOf(boot.pid)
    if (pid === undefined) throw new Error(`${name} has ended`)
    return pid
  }

  #later(answer: Buffer): Buffer {
    const dated = answer
      .toString("latin1")
      .replace(
        /^Date: (.*)$/im,
        (_, date: string) => `Date: ${new Date(Date.parse(date) + this.laterMs).toUTCString()}`,
      )
    return Buffer.from(dated, "latin1")
  }

  async #serve(path: string, port: number): Promise<void> {
    const server = createServer((socket) => {
      const inner = connect(port, "127.0.0.1")
      for (const end of [socket, inner]) end.on("error", () => end.destroy())
      socket.pipe(inner).on("data", (answer: Buffer) => socket.write(this.#later(answer)))
      inner.on("end", () => socket.end())
    }).listen(path)
    this.#servers.push(server)
    await once(server, "listening")
  }
}

function childrenOf(pid: number | undefined): readonly number[] {
  const text = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8")
  return text.split(" ").filter(Boolean).map(Number)
}
