/** Makes V8 use less memory in a member that keeps running. */

/**
 * Flags of V8 for a process that mostly waits. Without them V8 keeps up to 32 MB for new objects,
 * and starts threads that optimise code. That takes 10 MB and never pays off here.
 */
export const LOW_MEMORY_V8_FLAGS: readonly string[] = [
  "--max-semi-space-size=1",
  "--v8-pool-size=1",
  "--no-opt",
  "--no-maglev",
]

/**
 * Has nearly the effect of {@link LOW_MEMORY_V8_FLAGS} in a process that was started without those
 * flags. The limit for new objects can't be changed any more, so their space is kept from growing.
 */
export function reduceV8MemoryUse(): void {
  // Other runtimes than Node lack these flags.
  if (process.versions["bun"] !== undefined || process.versions["deno"] !== undefined) return
  const v8 = process.getBuiltinModule("node:v8")
  v8.setFlagsFromString("--semi-space-growth-factor=1 --no-opt --no-maglev")
}
