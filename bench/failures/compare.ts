/** Takes this build, a plain client and optionally another release through the same failures. */

import {
  type AuthorizationServer,
  startAuthorizationServer,
} from "../../cluster/authorization-server/start.ts"
import { buildPackage, type Package, PACKAGE } from "../package.ts"
import { type Line, medianOf, print } from "../table.ts"
import { FAILURE_ROWS, type Policy } from "./failures.ts"
import { type Conditions, PLAIN_CLIENT, Trial } from "./trial.ts"

/** No client is told the policy. */
const POLICIES = {
  strict: { type: "strict" },
  grace: { type: "grace", windowSeconds: 30, answers: "new" },
} as const
/** A trial mostly waits, but may keep a refresh worker in memory meanwhile. */
const TRIALS_AT_ONCE = 28

export async function compareFailures(other: Package | null): Promise<readonly Line[]> {
  print("Logins kept, and the time to a token. This takes about ten minutes")
  print("The proxy fails HEAD whenever it would fail a refresh, except where HEAD works")
  const rivals = { ...(other && { [other.name]: other.library }), "Plain client": PLAIN_CLIENT }
  buildPackage()
  const servers = { strict: await startServer("strict"), grace: await startServer("grace") }
  const queue = new TrialQueue()
  const lines = FAILURE_ROWS.map(async (row): Promise<Line> => {
    const { computers, failure, isInManual, policy, title } = row
    const cells = [PACKAGE.library, ...Object.values(rivals)].map((library) =>
      cellOf(queue, { computers, failure, library, server: servers[policy] }),
    )
    const [result = "", ...others] = await Promise.all(cells)
    print(`  ${title}: ${[result, ...others].join(" | ")}`)
    const beside = Object.keys(rivals).map((rival, at) => [rival, others[at] ?? ""] as const)
    return { measured: title, result, beside: Object.fromEntries(beside), isInManual }
  })
  await Promise.allSettled(lines)
  for (const server of Object.values(servers)) await server.close()
  return Promise.all(lines)
}

function startServer(policy: Policy): Promise<AuthorizationServer> {
  return startAuthorizationServer({ replayPolicy: POLICIES[policy], accessTokenTtlSeconds: 3_600 })
}

async function cellOf(queue: TrialQueue, conditions: Omit<Conditions, "fate">): Promise<string> {
  const { fates } = conditions.failure
  const waits = await Promise.all(fates.map((fate) => queue.run({ ...conditions, fate })))
  const kept = waits.filter((ms) => ms !== null)
  const share = `${kept.length} of ${waits.length}`
  if (kept.length === 0) return share
  const seconds = medianOf(kept) / 1_000
  return `${share}, ${seconds.toFixed(seconds < 10 ? 1 : 0)} s`
}

/** Trials wait side by side. They are prepared one at a time, because that keeps a core busy. */
class TrialQueue {
  readonly #running = new Set<Promise<unknown>>()
  #ready: Promise<unknown> = Promise.resolve()

  run(conditions: Conditions): Promise<number | null> {
    const [before, prepared] = [this.#ready, Promise.withResolvers<void>()]
    this.#ready = prepared.promise
    return before.then(async () => {
      while (this.#running.size >= TRIALS_AT_ONCE) await Promise.race(this.#running)
      const result = runTrial(new Trial(conditions), prepared.resolve)
      const ended: Promise<unknown> = Promise.allSettled([result]).then(() =>
        this.#running.delete(ended),
      )
      this.#running.add(ended)
      return result
    })
  }
}

async function runTrial(trial: Trial, prepared: () => void): Promise<number | null> {
  try {
    await trial.prepare().finally(prepared)
    return await trial.measure()
  } finally {
    await trial.close()
  }
}
