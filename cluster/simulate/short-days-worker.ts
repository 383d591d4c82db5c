/** One thread of `short-days-report.ts`. Runs each branch that it gets, and reports the result. */

import { parentPort } from "node:worker_threads"

import "./speed.ts"
import { type Branch, liveBranch } from "./days/short-days.ts"

parentPort?.on("message", (branch: Branch) => {
  void liveBranch(branch).then((lived) => parentPort?.postMessage(lived))
})
