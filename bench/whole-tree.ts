/**
 * Measures the processor time of a command with all its processes, also those that outlive it, such
 * as the refresh worker. Linux only. Node can't adopt such processes, so Python does.
 */

import { execFile, execFileSync } from "node:child_process"
import { promisify } from "node:util"

const METER = `
import ctypes, os, resource, subprocess, sys
PR_SET_CHILD_SUBREAPER = 36
ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
subprocess.run(sys.argv[1:], stdout=subprocess.DEVNULL, check=True)
try:
  while True: os.wait()
except ChildProcessError:
  used = resource.getrusage(resource.RUSAGE_CHILDREN)
  print((used.ru_utime + used.ru_stime) * 1000)`

let python: string | undefined

export async function treeCpuMs(line: readonly string[], env: NodeJS.ProcessEnv): Promise<number> {
  // A version manager's wrapper may need variables that `env` lacks.
  const locate = ["-c", "import sys; print(sys.executable)"]
  python ??= execFileSync("python3", locate, { encoding: "utf8" }).trim()
  const args = ["-I", "-S", "-c", METER, ...line]
  return Number((await promisify(execFile)(python, args, { env, timeout: 60_000 })).stdout)
}
