/** One thread of `report.ts`. Runs each trial that it gets, and reports the broken rule or null. */

import { parentPort } from "node:worker_threads"

import "../speed.ts"
import { runTrial, type Trial } from "./search.ts"

parentPort?.on("message", (trial: Trial) => {
  void runTrial(trial).then((wrong) => parentPort?.postMessage(wrong))
})
