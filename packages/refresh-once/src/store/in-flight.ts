/** Tracks the refreshes in flight, so that a server can finish them before it exits. */

/** Bundlers such as Next.js give each route its own copy of this module. All share one map. */
const SHARED = Symbol.for("refresh-once.in-flight")
/** Longer than any refresh. Older work was cancelled by an edge runtime, and never settles. */
const ABANDONED_MS = 600_000

/** Returns the work in flight with the time of its start, oldest first. */
function inFlight(): Map<Promise<unknown>, number> {
  const global = globalThis as { [SHARED]?: Map<Promise<unknown>, number> }
  const all = (global[SHARED] ??= new Map())
  for (const [work, startedAt] of all) {
    if (Date.now() - startedAt < ABANDONED_MS) break
    all.delete(work)
  }
  return all
}

export function track(work: Promise<unknown>): void {
  const remove = (): boolean => inFlight().delete(done)
  const done: Promise<unknown> = work.then(remove, remove)
  inFlight().set(done, Date.now())
}

export async function allSettled(): Promise<void> {
  // A call that was made just before is tracked only after its request has been read.
  await new Promise((resolve) => setTimeout(resolve, 0))
  await Promise.all(inFlight().keys())
}
