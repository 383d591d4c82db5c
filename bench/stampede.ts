/**
 * Measures what happens when the server rejects the token of many processes of one machine at the
 * same moment: how long it takes from the first call until the last of them has a new token. For
 * comparison, the same processes also share a login in other ways. The ways take turns, so that a
 * slow minute of the machine slows down all of them.
 */

import { dirname, join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import { isThere } from "../test/external/programs.ts"
import { type RedisServer, redisServer } from "../cluster/stores/redis-server.ts"
import { machineMs } from "../cluster/harness/protocol.ts"
import { ClientWithoutCluster } from "./bare.ts"
import { type CrowdProcess, type Crowd, withCrowd } from "./crowd.ts"
import { Broker } from "./rivals/broker.ts"
import { Carrier } from "./rivals/carrier.ts"
import { PolledLock } from "./rivals/polled-lock.ts"
import { RedisLock } from "./rivals/redis-lock.ts"
import { RIVAL_NAMES, type RivalPlace } from "./rivals/rival.ts"
import type { ServedRefresh } from "./authority.ts"
import { type Line, medianOf, print, printRatio, short } from "./table.ts"

/** The numbers of processes. */
const CROWDS = [2, 8, 32]
/**
 * How long the server takes. Other people's measurements, with which this one is compared, have the
 * same time.
 */
const SERVER_MS = 50
const AHEAD_MS = 100
const GAP_MS = 150

type Way = "quorate" | "host" | RivalPlace["type"]

const NAMES: Readonly<Record<Way, string>> = {
  ...RIVAL_NAMES,
  quorate: "quorate",
  host: "quorate, with one caller",
}

/** The times of one round, in ms. Each of the first four begins where the one before it ends. */
interface Round {
  /** From the first call until the server has read the whole request. */
  readonly toServer: number
  /** Until the server sends its response. */
  readonly server: number
  /** Until the first process has the new token. */
  readonly toFirst: number
  /** Until the last process has it. */
  readonly toLast: number
  readonly total: number
}

interface CallerTimes {
  readonly way: Way
  readonly askedAt: number
  readonly firstAt: number
  readonly lastAt: number
}

/**
 * @param only measures crowds of this many processes, and no others.
 * @throws Error when a process got no token, or sent a request of its own for one.
 */
export async function stampedes(rounds: number, only: number | null): Promise<readonly Line[]> {
  print(
    `Processes of one machine, all warm, whose token the server refuses: ${rounds} rounds, each way in turn.\n` +
      `Medians in ms: from the first demand until the server (${SERVER_MS} ms) has the request, until it answers, until the first\n` +
      "process has the new token, until the last one has it; then the sum, and compared with one process alone",
  )
  const redis = isThere("redis-server") ? await redisServer() : null
  if (redis === null) print("  (without Redis: there is no redis-server)")
  const lines: Line[] = []
  try {
    for (const size of CROWDS.filter((one) => only === null || one === only)) {
      lines.push(show(size, await stampede(size, rounds, redis)))
    }
    return lines
  } finally {
    await redis?.remove()
  }
}

function show(size: number, measured: ReadonlyMap<Way, readonly Round[]>): Line {
  const totalOf = (way: Way): number =>
    medianOf((measured.get(way) ?? []).map(({ total }) => total))
  const parts = ["request", "server", "first", "last", "sum", "ratio"]
  print(`  ${`${size} processes`.padEnd(42)}${parts.map((one) => one.padStart(8)).join("")}`)
  for (const [way, all] of measured) {
    const of = (part: keyof Round): number => medianOf(all.map((round) => round[part]))
    const times = [of("toServer"), of("server"), of("toFirst"), of("toLast"), of("total")]
    const cells = times.map((ms) => ms.toFixed(1).padStart(8)).join("")
    const ratio = (of("total") / totalOf("alone")).toFixed(2).padStart(8)
    print(`  ${NAMES[way].padEnd(42)}${cells}${ratio}`)
  }
  const ratio = printRatio(`  quorate at ${size}`, totalOf("quorate") / totalOf("alone"))
  const others = [...measured.keys()].filter((way) => way !== "quorate" && way !== "host")
  return {
    measured: `${size} processes`,
    result: `${short(totalOf("quorate"))} ms (${ratio})`,
    beside: Object.fromEntries(
      others.map((way) => [
        NAMES[way],
        `${short(totalOf(way))} ms (${(totalOf(way) / totalOf("alone")).toFixed(2)}×)`,
      ]),
    ),
  }
}

function stampede(
  size: number,
  rounds: number,
  redis: RedisServer | null,
): Promise<ReadonlyMap<Way, readonly Round[]>> {
  return withCrowd(size, SERVER_MS, async (crowd) => {
    const { authority, processes } = crowd
    const rivals = await openRivals(crowd, redis)
    try {
      const ways: readonly Way[] = ["alone", "host", "quorate", ...rivals.types]
      const asked: CallerTimes[] = []
      // The first round only warms up (modules, connections, the refresh worker) and is not
      // counted.
      for (let round = 0; round <= rounds; round += 1) {
        for (const way of ways) {
          const one = await ask(way, askedOf(way, processes))
          if (round > 0) asked.push(one)
          await pause(GAP_MS)
        }
      }
      const { served, spentTwice } = await authority.account()
      if (spentTwice > 0) throw new Error(`${spentTwice} tokens were spent twice`)
      return new Map(
        ways.map((way) => {
          const own = asked.filter((one) => one.way === way)
          return [way, own.map((one) => roundOf(one, served))]
        }),
      )
    } finally {
      rivals.close()
    }
  })
}

function askedOf(way: Way, processes: readonly CrowdProcess[]): readonly CrowdProcess[] {
  if (way === "host") return processes.slice(0, 1)
  // The last process is an IPC client. It is the one that refreshes alone.
  return way === "alone" ? processes.slice(-1) : processes
}

async function ask(way: Way, processes: readonly CrowdProcess[]): Promise<CallerTimes> {
  const order = { type: "get", atMs: machineMs() + AHEAD_MS } as const
  const told = await Promise.all(
    processes.map((one) =>
      one.ask(way === "quorate" || way === "host" ? order : { ...order, from: way }),
    ),
  )
  const [from, until] = [0, 1].map((at) => told.map((times) => times[at] ?? Number.NaN))
  if (from === undefined || until === undefined) throw new Error("nobody asked")
  return {
    way,
    askedAt: Math.min(...from),
    firstAt: Math.min(...until),
    lastAt: Math.max(...until),
  }
}

function roundOf(
  { askedAt, firstAt, lastAt, way }: CallerTimes,
  all: readonly ServedRefresh[],
): Round {
  const [served, ...more] = all.filter(
    ({ arrivedAt }) => arrivedAt >= askedAt && arrivedAt <= lastAt,
  )
  if (served === undefined || more.length > 0) {
    throw new Error(
      `${way}: ${more.length + (served === undefined ? 0 : 1)} requests for one token`,
    )
  }
  const answeredAt = served.committedAt + SERVER_MS
  return {
    toServer: served.arrivedAt - askedAt,
    server: answeredAt - served.arrivedAt,
    toFirst: firstAt - answeredAt,
    toLast: lastAt - firstAt,
    total: lastAt - askedAt,
  }
}

interface Rivals {
  readonly types: readonly RivalPlace["type"][]
  readonly close: () => void
}

/**
 * Prepares the other ways. Each has a login of its own at the same server, and all processes know
 * how to use it.
 */
async function openRivals(
  { authority, bare, processes, options }: Crowd,
  redis: RedisServer | null,
): Promise<Rivals> {
  const { clientId, tokenUrl } = bare
  const minted = async (): Promise<string> => (await authority.mint()).refresh_token
  const [socket, file] = ["broker", "sqlite"].map((name) => join(dirname(options.profile), name))
  if (socket === undefined || file === undefined) throw new Error("no place")
  // The broker runs in this process, which has nothing else to do in a measurement.
  const broker = await Broker.open(
    socket,
    new ClientWithoutCluster(tokenUrl, clientId, await minted()),
  )
  const journal = `${socket}.journal`
  const carrier = new Carrier({ tokenUrl, clientId, refreshToken: await minted(), journal })
  const careful = await Broker.open(`${socket}.careful`, carrier)
  PolledLock.create(file, await minted())
  const places: RivalPlace[] = [
    { type: "broker", at: socket, tokenUrl, clientId },
    { type: "careful", at: `${socket}.careful`, tokenUrl, clientId },
    { type: "sqlite", at: file, tokenUrl, clientId },
  ]
  if (redis !== null) {
    await redis.admin("FLUSHALL")
    const place = { type: "redis", at: redis.url, tokenUrl, clientId } as const
    const first = await RedisLock.open(place, await minted())
    first.close()
    places.push(place)
  }
  const alone = { type: "alone", at: bare.refreshToken, tokenUrl, clientId } as const
  await processes.at(-1)?.ask({ type: "rival", place: alone })
  for (const place of places) {
    await Promise.all(processes.map((one) => one.ask({ type: "rival", place })))
  }
  return {
    types: places.map(({ type }) => type),
    close: () => {
      broker.close()
      careful.close()
      carrier.close()
    },
  }
}
