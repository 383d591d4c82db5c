/**
 * A simulated cluster of Raft cores, with a virtual clock, a lossy network, slow disks, and crashes
 * that lose what wasn't synced. It carries out the effects in the order that the core requires, and
 * checks the safety rules after every step. The caller decides what happens when.
 */

import { randomIntBelow, randomBetween, type Random } from "../../../src/core/base/random.ts"
import { printEntry, SafetyChecker } from "../../../cluster/simulate/story/raft-invariants.ts"
import { applyWrite, genesis } from "../../../src/core/raft/durability.ts"
import { RaftCore } from "../../../src/core/raft/raft.ts"
import type {
  Config,
  Effects,
  Entry,
  Input,
  NodeId,
  PersistedState,
  ProposalEnd,
  RaftMessage,
  RaftOptions,
  RaftStatus,
  Write,
  WriteSeq,
} from "../../../src/core/raft/types.ts"
import { EventQueue } from "./queue.ts"

/** How unreliable the world is. Each chance is per message. */
export interface Faults {
  loss: number
  duplicate: number
  latencyMsMin: number
  latencyMsMax: number
  writeMsMax: number
  /** The node whose disk takes ten times as long, or null. */
  slowDisk: NodeId | null
}

export const NO_FAULTS: Faults = {
  loss: 0,
  duplicate: 0,
  latencyMsMin: 0.1,
  latencyMsMax: 3,
  writeMsMax: 2,
  slowDisk: null,
}

type Event =
  | {
      readonly type: "deliver"
      readonly from: Node
      readonly fromRun: number
      readonly to: Node
      readonly toRun: number
      readonly message: RaftMessage
    }
  | { readonly type: "written"; readonly node: Node; readonly run: number }
  | { readonly type: "timer"; readonly node: Node; readonly run: number; readonly at: number }

/**
 * The result of one proposal. `run` shows whether the process that proposed it still remembers it.
 */
export interface Proposal {
  readonly node: Node
  readonly run: number
  result: ProposalEnd | null
}

export interface Node {
  readonly id: NodeId
  core: RaftCore | null
  run: number
  /** What survives a crash. */
  disk: PersistedState
  /** What the disk will contain when all writes are done. */
  memory: PersistedState
  /** Writes that aren't durable yet, oldest first. */
  writes: Write[]
  written: WriteSeq
  held: { readonly to: NodeId; readonly message: RaftMessage; readonly after: WriteSeq }[]
  timerAt: number | null
  /** How far the node's clock is ahead of the world's. */
  ahead: number
  /** The index that the state machine has reached, and a hash of everything it has applied. */
  applied: number
  state: number
}

const TRACE_LINES_MAX = 80

export class Cluster {
  readonly nodes: readonly Node[]
  readonly checker: SafetyChecker
  readonly proposals: Map<string, Proposal> = new Map()
  readonly faults: Faults = { ...NO_FAULTS }
  now = 0
  steps = 0
  messages = 0
  hash = 0
  /** Messages are only delivered between nodes on the same side. */
  sides: Map<NodeId, number> = new Map()
  /** The last steps as text. Null if the caller doesn't want them. */
  readonly trace: string[] | null
  readonly #events = new EventQueue<Event>()
  readonly #random: Random
  readonly #options: Omit<RaftOptions, "self">
  /** The state machine's hash after each index, from the first node that reached it. */
  readonly #states = new Map<number, number>()
  readonly #byId: ReadonlyMap<NodeId, Node>

  constructor(
    ids: readonly NodeId[],
    config: Config,
    options: Omit<RaftOptions, "self">,
    random: Random,
    trace: boolean,
  ) {
    this.#random = random
    this.#options = options
    this.trace = trace ? [] : null
    this.nodes = ids.map((id) => newNode(id, genesis(config, encode(0))))
    this.#byId = new Map(this.nodes.map((node) => [node.id, node]))
    this.checker = new SafetyChecker((id) => this.#node(id).disk)
    for (const node of this.nodes) this.start(node)
  }

  #node(id: NodeId): Node {
    const node = this.#byId.get(id)
    if (node === undefined) throw new Error(`no node ${id}`)
    return node
  }

  status(node: Node): RaftStatus | undefined {
    return node.core?.status(this.now + node.ahead)
  }

  /** Handles all events until `at`, in order. */
  runUntil(at: number): void {
    for (let next = this.#events.pop(); next !== undefined; next = this.#events.pop()) {
      if (next.at > at) {
        this.#events.push(next.at, next.value)
        break
      }
      this.now = next.at
      this.#happen(next.value)
    }
    this.now = at
  }

  start(node: Node): void {
    node.run += 1
    node.memory = node.disk
    node.applied = node.disk.snapshot.index
    node.state = decode(node.disk.snapshot.data)
    this.#checkState(node)
    const options = { ...this.#options, self: node.id }
    node.core = RaftCore.open(node.disk, options, this.#random, this.now + node.ahead)
    this.#note(node, 1, "starts")
    this.step(node, { type: "wake" })
  }

  /**
   * Ends the process. A random number of its unfinished writes have reached the disk, oldest first.
   */
  crash(node: Node): void {
    const reached = randomIntBelow(this.#random, node.writes.length + 1)
    for (const write of node.writes.slice(0, reached)) node.disk = applyWrite(node.disk, write)
    node.core = null
    node.writes = []
    node.written = 0
    node.held = []
    node.timerAt = null
    this.#note(node, 2, "crashes")
  }

  propose(node: Node, id: string): void {
    if (node.core === null) return
    this.proposals.set(id, { node, run: node.run, result: null })
    this.step(node, { type: "propose", id, data: new Uint8Array(1) })
  }

  changeConfig(node: Node, id: string, config: Config): void {
    this.proposals.set(id, { node, run: node.run, result: null })
    this.step(node, { type: "change-config", id, config })
  }

  compact(node: Node): void {
    this.step(node, { type: "compact", index: node.applied, data: encode(node.state) })
  }

  step(node: Node, input: Input): void {
    if (node.core === null) return
    this.steps += 1
    const effects = node.core.step(input, this.now + node.ahead)
    const status = node.core.status(this.now + node.ahead)
    if (effects.write !== null) this.#write(node, effects.write)
    this.#note(node, 3 + status.term * 16 + status.commit, describe(input), status.role)
    this.checker.observe({ status, run: node.run, memory: node.memory })
    for (const send of effects.send) this.#send(node, send)
    this.#apply(node, effects)
    for (const { id, result, index } of effects.settled) this.#settled(node, id, result, index)
    this.#arm(node, effects.nextWakeAt)
  }

  /**
   * Moves the node's clock forward, like a clock that counts a sleep. All timers in between are due
   * at once.
   */
  leap(node: Node, ms: number): void {
    node.ahead += ms
    this.step(node, { type: "wake" })
  }

  #write(node: Node, write: Write): void {
    node.memory = applyWrite(node.memory, write)
    node.writes.push(write)
    const slow = this.faults.slowDisk === node.id ? 10 : 1
    const at = this.now + randomBetween(this.#random, 0, this.faults.writeMsMax * slow)
    this.#events.push(at, { type: "written", node, run: node.run })
  }

  #send(node: Node, send: Node["held"][number]): void {
    if (send.after > node.written) node.held.push(send)
    else this.#release(node, send.to, send.message)
  }

  #release(from: Node, toId: NodeId, message: RaftMessage): void {
    this.checker.released(from.id, toId, message)
    const to = this.#node(toId)
    this.messages += 1
    const copies = this.#random() < this.faults.duplicate ? 2 : 1
    for (let copy = 0; copy < copies; copy += 1) {
      if (this.#random() < this.faults.loss) continue
      const at =
        this.now + randomBetween(this.#random, this.faults.latencyMsMin, this.faults.latencyMsMax)
      this.#events.push(at, {
        type: "deliver",
        from,
        fromRun: from.run,
        to,
        toRun: to.run,
        message,
      })
    }
  }

  #happen(event: Event): void {
    switch (event.type) {
      case "deliver": {
        const { from, to, message } = event
        // A connection ends with its process. So a forwarded proposal never reaches the next
        // process of its receiver.
        const forwarded = message.type === "forward" || message.type === "forward-response"
        if (forwarded && event.toRun !== to.run) return
        if ((this.sides.get(from.id) ?? 0) !== (this.sides.get(to.id) ?? 0)) return
        this.step(to, { type: "message", from: from.id, message })
        break
      }
      case "written":
        if (event.run === event.node.run && event.node.core !== null) this.#written(event.node)
        break
      case "timer":
        if (event.run !== event.node.run || event.node.timerAt !== event.at) return
        event.node.timerAt = null
        this.step(event.node, { type: "wake" })
        break
      default:
        return event satisfies never
    }
  }

  /** The disk writes in order. So the oldest write is done first, whichever event has come. */
  #written(node: Node): void {
    const write = node.writes.shift()
    if (write === undefined) return
    node.disk = applyWrite(node.disk, write)
    node.written = write.seq
    this.step(node, { type: "written", seq: write.seq })
    const free = node.held.filter(({ after }) => after <= node.written)
    node.held = node.held.filter(({ after }) => after > node.written)
    for (const { to, message } of free) this.#release(node, to, message)
  }

  #apply(node: Node, effects: Effects): void {
    if (effects.restore !== null) {
      node.applied = effects.restore.index
      node.state = decode(effects.restore.data)
      this.#checkState(node)
    }
    for (const entry of effects.apply) {
      if (entry.index !== node.applied + 1) {
        throw new Error(`${node.id} applies ${entry.index} after ${node.applied}`)
      }
      this.checker.applied(node.id, entry)
      node.applied = entry.index
      node.state = mix(node.state, entry)
      this.#checkState(node)
    }
  }

  /**
   * State machine safety, also after snapshots: all nodes have the same state at the same index.
   */
  #checkState(node: Node): void {
    const known = this.#states.get(node.applied) ?? node.state
    if (known !== node.state) throw new Error(`${node.id} has another state at ${node.applied}`)
    this.#states.set(node.applied, node.state)
  }

  #settled(node: Node, id: string, result: ProposalEnd, index: number | null): void {
    const proposal = this.proposals.get(id)
    if (proposal === undefined || proposal.node !== node || proposal.run !== node.run) {
      throw new Error(`${node.id} settles ${id}, which it was not asked`)
    }
    if (proposal.result !== null) throw new Error(`${id} is settled twice`)
    proposal.result = result
    if (result !== "committed") return
    const print = this.checker.committed(index ?? 0) ?? "nothing"
    const right = print.endsWith(` ${id}`) || print.includes("|")
    if (!right) throw new Error(`${id} was called committed, but ${index} is ${print}`)
  }

  #arm(node: Node, wakeAt: number | null): void {
    // Wake a tiny moment later. If the time were rounded down, the node would wake too early and
    // ask for the same time again.
    const at = wakeAt === null ? null : wakeAt - node.ahead + 1e-6
    if (at === node.timerAt) return
    node.timerAt = at
    if (at !== null) {
      const due = Math.max(at, this.now)
      node.timerAt = due
      this.#events.push(due, { type: "timer", node, run: node.run, at: due })
    }
  }

  #note(node: Node, code: number, what: string, role = ""): void {
    const where = this.nodes.indexOf(node)
    this.hash =
      (Math.imul(this.hash ^ (code * 8 + where), 0x01000193) + Math.floor(this.now * 64)) >>> 0
    if (this.trace === null) return
    this.trace.push(`${this.now.toFixed(1)} ${node.id}.${node.run} ${role} ${what}`)
    if (this.trace.length > TRACE_LINES_MAX) this.trace.shift()
  }
}

function newNode(id: NodeId, disk: PersistedState): Node {
  return {
    id,
    core: null,
    run: 0,
    disk,
    memory: disk,
    writes: [],
    written: 0,
    held: [],
    timerAt: null,
    ahead: 0,
    applied: 0,
    state: 0,
  }
}

function describe(input: Input): string {
  return input.type === "message"
    ? `< ${input.from} ${JSON.stringify(input.message)}`
    : JSON.stringify(input)
}

function mix(state: number, entry: Entry): number {
  let mixed = state
  for (const char of printEntry(entry))
    mixed = Math.imul(mixed ^ (char.codePointAt(0) ?? 0), 0x01000193)
  return mixed >>> 0
}

function encode(state: number): Uint8Array {
  return new Uint8Array([state >>> 24, state >>> 16, state >>> 8, state].map((byte) => byte & 255))
}

function decode(data: Uint8Array): number {
  return data.reduce((state, byte) => ((state << 8) | byte) >>> 0, 0)
}
