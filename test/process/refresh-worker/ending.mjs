// Preloaded into an application or `quorate run` (`node --import`), and ends it at one moment of a
// refresh. It finds the moment in the diagnostic log, so it also works with earlier releases.

import { execFileSync } from "node:child_process"
import { DatabaseSync } from "node:sqlite"

const { AFTER, AT, ENDING } = process.env

function descendantsOf(parent, table) {
  const children = table.filter(([, ppid]) => ppid === parent).map(([pid]) => pid)
  return children.flatMap((pid) => [pid, ...descendantsOf(pid, table)])
}

function shutDown() {
  const lines = execFileSync("ps", ["-A", "-o", "pid=,ppid="], { encoding: "utf8" }).split("\n")
  const table = lines.map((line) => line.trim().split(/\s+/).map(Number))
  for (const pid of [...descendantsOf(process.pid, table), process.pid]) {
    try {
      process.kill(pid, "SIGTERM")
    } catch {
      // The process has ended meanwhile, as `ps` has.
    }
  }
}

const ENDINGS = {
  SIGKILL: () => process.kill(process.pid, "SIGKILL"),
  "process.exit()": () => process.exit(0),
  "Ctrl-C": () => process.kill(-process.pid, "SIGINT"),
  shutdown: shutDown,
}

let hasEnded = false
function end() {
  if (hasEnded) return
  hasEnded = true
  ENDINGS[ENDING]()
}

let isRefreshing = false
function reached(event) {
  isRefreshing ||= event.includes("a newer token is needed")
  if (!isRefreshing) return
  if (AT && event.includes(AT)) end()
  // By then the step's message has left this process.
  if (AFTER && event.includes(AFTER)) setImmediate(() => setImmediate(end))
}

process.env.QUORATE_LOG = "debug"
globalThis.console.error = (line) => {
  process.stderr.write(`${line}\n`)
  reached(String(line))
}
// The log has no line for the moment when the refresh lock is really proposed, but the journal has.
const prepare = Reflect.get(DatabaseSync.prototype, "prepare")
DatabaseSync.prototype.prepare = function (sql) {
  reached(sql)
  return prepare.call(this, sql)
}
// For the moments that only the server or the storage sees.
process.on("SIGUSR2", end)
