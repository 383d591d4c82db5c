/**
 * Ends the processes that still use a test's folder. A refresh worker or a committer outlives its
 * session on purpose, and is in no process group of the test, so only the folder leads to it.
 */

import { existsSync, readdirSync, readFileSync, readlinkSync } from "node:fs"

import { endProcess, processesRunning } from "../../cluster/processes.ts"

/** The name of a run's directory for temporary files starts with this (`test/setup/global.ts`). */
export const RUN_PREFIX = "quorate-tests-"

const LOOK_MS = 5
const PATIENCE_MS = 60_000
/** The position of `starttime` in /proc/PID/stat, counted from the field after the name. */
const START_FIELD = 19

/**
 * Kills the processes of this run that name the folder in their command or, on Linux, have a file
 * open in it. Returns when they have ended. It blocks, because the test's timers may be fake.
 */
export function endUsersOf(folder: string): void {
  for (let waitedMs = 0; ; waitedMs += LOOK_MS) {
    // A refresh worker may have started its committer just before it was killed.
    const users = usersOf(folder)
    if (users.length === 0) return
    if (waitedMs > PATIENCE_MS) throw new Error(`processes ${users.join(", ")} don't end`)
    for (const pid of users) endProcess(pid)
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, LOOK_MS)
  }
}

function usersOf(folder: string): readonly number[] {
  const run = new RegExp(`${RUN_PREFIX}\\w+`).exec(folder)?.[0]
  if (run === undefined) return []
  const found = existsSync("/proc/self/stat") ? fromProc(folder) : processesRunning(folder)
  // Only a process of this run has its directory in the environment.
  return found
    .filter(({ pid, shown }) => pid !== process.pid && shown.includes(run))
    .map(({ pid }) => pid)
}

function fromProc(folder: string): ReturnType<typeof processesRunning> {
  const ownStart = startOf("self")
  return readdirSync("/proc").flatMap((pid) => {
    try {
      if (!/^\d+$/.test(pid) || startOf(pid) < ownStart) return []
      const command = read(pid, "cmdline").split("\0")
      // Vitest ends its own workers.
      if (command.some((word) => word.includes("/vitest/dist/workers/"))) return []
      const paths = [...command, ...openFilesOf(pid)]
      if (!paths.some((path) => `${path}/`.includes(`${folder}/`))) return []
      return [{ pid: Number(pid), shown: read(pid, "environ") }]
    } catch {
      // The process has ended meanwhile, or belongs to another user.
      return []
    }
  })
}

function read(pid: string, name: string): string {
  return readFileSync(`/proc/${pid}/${name}`, "utf8")
}

function startOf(pid: string): number {
  const stat = read(pid, "stat")
  return Number(stat.slice(stat.lastIndexOf(")") + 2).split(" ")[START_FIELD])
}

function openFilesOf(pid: string): readonly string[] {
  return readdirSync(`/proc/${pid}/fd`).flatMap((fd) => {
    try {
      return [readlinkSync(`/proc/${pid}/fd/${fd}`)]
    } catch {
      // The file was closed meanwhile.
      return []
    }
  })
}
