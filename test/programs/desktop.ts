/** The main file of a desktop application that is its own refresh worker. */

import { runProgram } from "../../src/session/process/run-program.ts"

await runProgram()
await import("./embedder.ts")
