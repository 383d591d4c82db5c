/** Tracks the refreshes in flight, so that a server can finish them before it exits. */

/** Bundlers such as Next.js give each route its own copy of this module. All share one set. */
const SHARED = Symbol.for("refresh-once.in-flight")

function inFlight(): Set<Promise<unknown>> {
  const global = globalThis as { [SHARED]?: Set<Promise<unknown>> }
  return (global[SHARED] ??= new Set())
}

export function track(work: Promise<unknown>): void {
  const remove = (): boolean => inFlight().delete(done)
  const done: Promise<unknown> = work.then(remove, remove)
  inFlight().add(done)
}

export async function allSettled(): Promise<void> {
  await Promise.all(inFlight())
}
