/**
 * Runs one random history for each seed. A cluster of one to five nodes has to cope with lost,
 * delayed and repeated messages, partitions, crashes, slow disks, compaction, transfers and
 * membership changes, and is checked after every step. Then all faults end, and the cluster must
 * work again. The same seed always gives the same history.
 */

import {
  randomIntBelow,
  randomBetween,
  type Random,
  seededRandom,
} from "../../../src/core/base/random.ts"
import { sortedConfig } from "../../../src/core/raft/quorum.ts"
import type { Config, NodeId } from "../../../src/core/raft/types.ts"
import { Cluster, NO_FAULTS, type Node } from "./cluster.ts"

const ELECTION_MS = 100
const OPTIONS = { electionMs: ELECTION_MS, heartbeatMs: 30, appendBytesMax: 200, pendingMax: 8 }
/** The names aren't in alphabetical order, so that no code can rely on their order. */
const NAMES: readonly NodeId[] = ["delta", "alpha", "echo", "bravo", "charlie"]

export interface FuzzResult {
  readonly seed: number
  /** A hash of everything that happened. */
  readonly hash: number
  readonly steps: number
  readonly messages: number
  readonly committed: number
}

/**
 * @throws {Error} naming the seed and the broken rule. With `trace` it also has the last steps
 *   before that.
 */
export function fuzz(seed: number, trace = false): FuzzResult {
  const random = seededRandom(seed)
  const cluster = newCluster(random, trace)
  try {
    chaos(cluster, random)
    heal(cluster)
    const committed = checkThatItWorks(cluster, random)
    return { seed, hash: cluster.hash, steps: cluster.steps, messages: cluster.messages, committed }
  } catch (error) {
    const repeat = `FUZZ_SEED=${seed} npx vitest run test/core/raft/fuzz.test.ts`
    const lines = cluster.trace?.join("\n") ?? `${repeat} shows the steps before it`
    const what = error instanceof Error ? error.message : String(error)
    throw new Error(`seed=${seed} step=${cluster.steps}: ${what}\n${lines}`, { cause: error })
  }
}

function newCluster(random: Random, trace: boolean): Cluster {
  const size = pick(random, [1, 2, 3, 3, 4, 5, 5])
  const ids = NAMES.slice(0, size)
  // Some nodes start as learners or outside the cluster, so that members can be added.
  const voters = Math.max(1, size - pick(random, [0, 0, 1, 2]))
  const learners = randomIntBelow(random, size - voters + 1)
  const config = sortedConfig({
    voters: ids.slice(0, voters),
    learners: ids.slice(voters, voters + learners),
  })
  return new Cluster(ids, config, OPTIONS, random, trace)
}

interface Plan {
  readonly crashes: number
  readonly partitions: number
  readonly proposals: number
  readonly changes: number
  readonly compactions: number
  readonly oddities: number
  readonly isolations: number
}

function chaos(cluster: Cluster, random: Random): void {
  const { faults } = cluster
  faults.loss = random() < 0.5 ? 0 : randomBetween(random, 0, 0.3)
  faults.duplicate = random() < 0.5 ? 0 : randomBetween(random, 0, 0.3)
  faults.latencyMsMax = pick(random, [2, 10, 40, 150])
  faults.writeMsMax = pick(random, [1, 5, 30, 120])
  faults.slowDisk = random() < 0.6 ? null : pick(random, cluster.nodes).id
  const plan: Plan = {
    crashes: pick(random, [0, 1, 3, 8]),
    partitions: pick(random, [0, 1, 4]),
    proposals: pick(random, [4, 12]),
    changes: pick(random, [0, 0, 1, 3]),
    compactions: pick(random, [0, 1, 3]),
    oddities: pick(random, [0, 1, 2]),
    isolations: pick(random, [0, 1, 3]),
  }
  const total = Object.values(plan).reduce((sum, weight) => sum + weight, 0)
  const until = randomBetween(random, 1000, 5000)
  for (let n = 0; cluster.now < until; n += 1) {
    cluster.runUntil(cluster.now + randomBetween(random, 0, pick(random, [5, 30, 60])))
    disturb(cluster, random, plan, random() * total, n)
  }
}

function disturb(cluster: Cluster, random: Random, plan: Plan, draw: number, n: number): void {
  const node = pick(random, cluster.nodes)
  let left = draw
  if ((left -= plan.crashes) < 0) {
    const alive = node.core !== null
    if (alive) cluster.crash(node)
    if (!alive || random() < 0.5) cluster.start(node)
  } else if ((left -= plan.partitions) < 0) {
    cluster.sides = new Map(
      random() < 0.4 ? [] : cluster.nodes.map(({ id }) => [id, randomIntBelow(random, 2)]),
    )
  } else if ((left -= plan.proposals) < 0) {
    if (node.core !== null) cluster.propose(node, `p${n}`)
  } else if ((left -= plan.changes) < 0) {
    change(cluster, random, `c${n}`)
  } else if ((left -= plan.compactions) < 0) {
    cluster.compact(node)
  } else if ((left -= plan.isolations) < 0) {
    isolateLeader(cluster, random, n)
  } else {
    addOddEvent(cluster, random, node)
  }
}

/**
 * This leads to figure 8 of the paper. A leader is cut off but still accepts proposals, so that a
 * long log of an old term meets a short one of a newer term. Sometimes the newest leader dies at
 * the moment when they meet.
 */
function isolateLeader(cluster: Cluster, random: Random, n: number): void {
  const old = leader(cluster)
  if (old === undefined) return
  if (random() < 0.3) cluster.faults.slowDisk = old.id
  cluster.sides = new Map([[old.id, 2]])
  if (random() < 0.2) change(cluster, random, `x${n}`)
  proposeSome(cluster, random, old, `o${n}`)
  cluster.runUntil(cluster.now + randomBetween(random, ELECTION_MS, 5 * ELECTION_MS))
  const newest = leader(cluster)
  if (newest !== undefined && newest !== old) {
    proposeSome(cluster, random, newest, `n${n}`)
    if (random() < 0.5) cluster.runUntil(cluster.now + randomBetween(random, 0, ELECTION_MS))
    if (random() < 0.4) cluster.compact(newest)
    if (random() < 0.4) cluster.crash(newest)
  }
  if (random() < 0.8) cluster.sides = new Map()
}

function proposeSome(cluster: Cluster, random: Random, node: Node, id: string): void {
  const count = randomIntBelow(random, 5)
  for (let i = 0; i < count; i += 1) cluster.propose(node, `${id}.${i}`)
}

function addOddEvent(cluster: Cluster, random: Random, node: Node): void {
  const other = pick(random, cluster.nodes)
  switch (randomIntBelow(random, 6)) {
    case 0:
      cluster.step(node, { type: "transfer", to: random() < 0.5 ? other.id : undefined })
      break
    case 1:
      cluster.step(node, { type: "resumed" })
      break
    case 2:
      cluster.step(node, { type: "wake" })
      break
    case 3:
      cluster.leap(node, randomBetween(random, 0, 100 * ELECTION_MS))
      break
    default:
      cluster.step(node, { type: "peer", id: other.id, up: random() < 0.5 })
  }
}

/** Makes one random change of the members. Asks every node that believes it is the leader. */
function change(cluster: Cluster, random: Random, id: string): void {
  const subject = pick(random, cluster.nodes).id
  for (const node of cluster.nodes) {
    const status = cluster.status(node)
    if (status?.role !== "leader") continue
    const config = withMemberMoved(status.config, subject, randomIntBelow(random, 3))
    // Sometimes changes a second voter too, which the leader must reject.
    const second = pick(random, cluster.nodes).id
    const wanted =
      random() < 0.2 ? withMemberMoved(config, second, randomIntBelow(random, 3)) : config
    cluster.changeConfig(node, `${id}${node.id}`, wanted)
  }
}

function withMemberMoved(config: Config, subject: NodeId, where: number): Config {
  const voters = config.voters.filter((id) => id !== subject)
  const learners = config.learners.filter((id) => id !== subject)
  if (where === 0 || voters.length === 0)
    return sortedConfig({ voters: [...voters, subject], learners })
  if (where === 1) return sortedConfig({ voters, learners: [...learners, subject] })
  return { voters, learners }
}

function heal(cluster: Cluster): void {
  const { writeMsMax, latencyMsMax } = cluster.faults
  Object.assign(cluster.faults, NO_FAULTS)
  cluster.sides = new Map()
  for (const node of cluster.nodes) {
    if (node.core === null) cluster.start(node)
  }
  // The connections open again, and the transport reports that.
  for (const node of cluster.nodes) {
    for (const { id } of cluster.nodes) cluster.step(node, { type: "peer", id, up: true })
  }
  // Wait until messages and writes that are still in progress have ended.
  cluster.runUntil(cluster.now + Math.max(latencyMsMax, 10 * writeMsMax))
}

/**
 * Without further faults a proposal is committed, and every member gets it. Returns the length of
 * the log.
 */
function checkThatItWorks(cluster: Cluster, random: Random): number {
  let attempt = 0
  let goal: number | null = null
  for (; goal === null; attempt += 1) {
    if (attempt > 60) throw new Error("liveness: nothing commits in a healthy cluster")
    const id = `final${attempt}`
    cluster.propose(pick(random, cluster.nodes), id)
    cluster.runUntil(cluster.now + ELECTION_MS / 2)
    if (cluster.proposals.get(id)?.result === "committed") goal = leader(cluster)?.applied ?? null
  }
  // After the chaos a node may wait for its proposals for three of the longest timeouts.
  cluster.runUntil(cluster.now + 31 * ELECTION_MS)
  const head = leader(cluster)
  if (head === undefined) throw new Error("liveness: the leader is gone without a reason")
  const config = cluster.status(head)?.config
  for (const node of cluster.nodes) {
    const member = config?.voters.includes(node.id) || config?.learners.includes(node.id)
    if (member && node.applied < goal) throw new Error(`liveness: ${node.id} stays behind`)
  }
  checkProposals(cluster)
  checkQuiet(cluster, config)
  return head.applied
}

function leader(cluster: Cluster): Node | undefined {
  const leading = cluster.nodes.filter((node) => cluster.status(node)?.role === "leader")
  const term = (node: Node): number => cluster.status(node)?.term ?? 0
  return leading.toSorted((a, b) => term(b) - term(a))[0]
}

/**
 * Every node that still runs knows the result of its proposals. The log has no proposal that was
 * rejected.
 */
function checkProposals(cluster: Cluster): void {
  const committed = new Set<string>()
  for (let index = 1; ; index += 1) {
    const print = cluster.checker.committed(index)
    if (print === undefined) break
    committed.add(print.split(" ")[1] ?? "")
  }
  for (const [id, { node, run, result }] of cluster.proposals) {
    if (result === null && node.run === run) throw new Error(`${node.id} never settled ${id}`)
    if (result === "refused" && committed.has(id))
      throw new Error(`${id} was refused, and committed`)
  }
}

/**
 * Nodes that have nothing to do send nothing and have no timer. No node reports a missing quorum.
 */
function checkQuiet(cluster: Cluster, config: Config | undefined): void {
  cluster.runUntil(cluster.now + 200 * ELECTION_MS)
  const before = cluster.messages
  cluster.runUntil(cluster.now + 1000 * ELECTION_MS)
  if (cluster.messages > before) throw new Error("an idle cluster talks")
  for (const node of cluster.nodes) {
    if (node.timerAt !== null) throw new Error(`${node.id} has nothing to do and a timer`)
    const member = config?.voters.includes(node.id) || config?.learners.includes(node.id)
    const quorum = cluster.status(node)?.quorum
    if (member && quorum !== true) throw new Error(`${node.id} misses a quorum`)
  }
}

function pick<T>(random: Random, items: readonly T[]): T {
  const item = items[randomIntBelow(random, items.length)]
  if (item === undefined) throw new Error("nothing to pick from")
  return item
}
