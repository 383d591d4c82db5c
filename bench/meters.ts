/** Reads the processor time and memory of a process from /proc. Linux only. */

import { readdirSync, readFileSync } from "node:fs"

interface Process {
  readonly pid: number | null
}

/**
 * The processor time of all the process's threads. It is exact to the nanosecond, whereas the
 * system's number for a whole process is exact only to a hundredth of a second.
 */
export function cpuMsOf({ pid }: Process): number {
  const tasks = `/proc/${pid}/task`
  const ns = readdirSync(tasks).map((task) =>
    Number(readFileSync(`${tasks}/${task}/schedstat`, "utf8").split(" ")[0]),
  )
  return ns.reduce((sum, one) => sum + one, 0) / 1e6
}

/** How much memory the process has, in MB. */
export function memoryMbOf(of: Process): number {
  return megabytes(of, "status", "VmRSS")
}

/**
 * The part of the memory that belongs to this process alone, in MB. Node's own program file, for
 * example, is shared by all processes that run it.
 */
export function privateMbOf(of: Process): number {
  return megabytes(of, "smaps_rollup", "Private_Dirty")
}

function megabytes({ pid }: Process, file: string, field: string): number {
  const text = readFileSync(`/proc/${pid}/${file}`, "utf8")
  return Number(new RegExp(`^${field}:\\s+(\\d+)`, "m").exec(text)?.[1]) / 1_024
}
