/**
 * A short job of a fleet: it refreshes an account's token, prints it, and ends in the given way.
 * The arguments are that way, and the options of `openSession` as JSON.
 */

import { type FleetSessionOptions, openSession } from "../../src/index.ts"

export type JobEnd = "return" | "exit" | "close" | "abort"

const [end, options] = process.argv.slice(2) as [JobEnd, string]
const session = await openSession(JSON.parse(options) as FleetSessionOptions)
const caller = new AbortController()
// This job stops waiting as soon as the store has failed.
if (end === "abort") process.on("warning", () => caller.abort())
try {
  const { signal } = caller
  const { accessToken } = await session.getToken({ mode: "force", signal, timeoutMs: 600_000 })
  await new Promise((written) => process.stdout.write(`${accessToken}\n`, written))
} catch (error) {
  if (!caller.signal.aborted) throw error
}
if (end === "exit") process.exit()
if (end === "close") await session.close()
