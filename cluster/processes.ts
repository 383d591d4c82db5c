/**
 * Finds processes that were started indirectly, above all refresh workers. Reads /proc on Linux,
 * and uses `ps` on macOS. Doesn't work on Windows.
 */

import { execFileSync } from "node:child_process"
import { readdirSync, readFileSync } from "node:fs"

import { findProcessesWithFileOpen } from "../src/io/machine/lock-holder.ts"

/** Windows doesn't say which processes have a file open. */
export const FINDS_SERVANTS: boolean = process.platform !== "win32"

/**
 * Returns the processes that have `program` in their command line, with everything that the system
 * shows about each.
 */
export function processesRunning(
  program: string,
): readonly { readonly pid: number; readonly shown: string }[] {
  if (process.platform !== "linux") return runningByPs(program)
  return readdirSync("/proc").flatMap((pid) => {
    if (!/^\d+$/.test(pid)) return []
    try {
      const command = readFileSync(`/proc/${pid}/cmdline`, "utf8")
      if (!command.includes(program)) return []
      const environment = readFileSync(`/proc/${pid}/environ`, "utf8")
      return [{ pid: Number(pid), shown: `${command}\0${environment}` }]
    } catch {
      // The process has ended meanwhile.
      return []
    }
  })
}

function runningByPs(program: string): ReturnType<typeof processesRunning> {
  // On macOS `ps` prints the environment after the command.
  return ps("-axEww", "pid=,command=").flatMap((line) => {
    const [, pid = "", shown = ""] = /^\s*(\d+) (.*)$/.exec(line) ?? []
    return shown.includes(program) ? [{ pid: Number(pid), shown }] : []
  })
}

/** Returns one line for each process. Empty if the process has ended. */
function ps(...args: readonly string[]): readonly string[] {
  if (process.platform === "win32") return []
  try {
    return execFileSync("ps", [args[0] ?? "", "-o", ...args.slice(1)], {
      encoding: "utf8",
      maxBuffer: 2 ** 26,
    }).split("\n")
  } catch {
    return []
  }
}

export function parentOf(pid: number): number {
  if (process.platform !== "linux") return Number(ps("-ww", "ppid=", "-p", String(pid))[0])
  const stat = readFileSync(`/proc/${pid}/stat`, "utf8")
  return Number(stat.slice(stat.lastIndexOf(")") + 2).split(" ")[1])
}

/**
 * Returns the system's letter for the state, such as `T` for a stopped process. Empty if the
 * process has ended.
 */
export function stateOfProcess(pid: number | undefined): string {
  if (process.platform !== "linux") {
    return ps("-ww", "state=", "-p", String(pid))[0]?.trim().charAt(0) ?? ""
  }
  return /^State:\t(\w)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1] ?? ""
}

/** Returns the refresh workers that a process has started. */
export function refreshWorkersOf(
  pid: number | undefined,
): readonly { pid: number; shown: string }[] {
  return processesRunning("/program.").filter((worker) => {
    try {
      return parentOf(worker.pid) === pid
    } catch {
      return false
    }
  })
}

/**
 * Returns the programs that work for this profile, whichever process started them: refresh workers,
 * and hosts that commit the response of a refresh worker.
 */
export function servantsOf(journalPath: string): readonly { pid: number; shown: string }[] {
  const here = new Set(findProcessesWithFileOpen(journalPath))
  return [...processesRunning("/program."), ...processesRunning("/committer.")].filter(({ pid }) =>
    here.has(pid),
  )
}

export function endProcess(pid: number): void {
  try {
    process.kill(pid, "SIGKILL")
  } catch {
    // The process has ended meanwhile.
  }
}
