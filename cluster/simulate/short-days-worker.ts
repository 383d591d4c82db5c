/** One thread of `short-days-report.ts`. Runs each day that it gets, and reports the result. */

import { parentPort } from "node:worker_threads"

import "./speed.ts"
import { liveShortDay, type ShortDay } from "./days/short-days.ts"

parentPort?.on("message", (day: ShortDay) => {
  void liveShortDay(day).then((lived) => parentPort?.postMessage(lived))
})
