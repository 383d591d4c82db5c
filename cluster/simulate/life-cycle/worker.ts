/** A thread that runs sequences for `threads.ts`. */

import { parentPort, workerData } from "node:worker_threads"

import type { Order } from "./threads.ts"

// The product must be loaded after the stand-ins are in place.
await import("./system/install.ts")
await import("../speed.ts")
const { live } = await import("./life.ts")

parentPort?.on("message", ({ isTraced, words }: Order) => {
  // A stack helps only in a trace.
  Error.stackTraceLimit = isTraced ? 10 : 0
  void live(words, workerData as string, isTraced).then((lived) => parentPort?.postMessage(lived))
})
