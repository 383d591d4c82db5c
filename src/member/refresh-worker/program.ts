/**
 * The program of the refresh worker process; its descriptor 3 is one end of the pipe to the primary
 * process.
 */

import { Socket } from "node:net"

import { runWorker } from "./worker.ts"

process.umask(0o077)
// Load this now, while the refresh worker waits for its order.
process.getBuiltinModule("node:http")
runWorker(new Socket({ fd: 3 }))
