/** Runs the user's own git with the user's credentials, so that it can neither prompt nor hang. */

import { spawn } from "node:child_process"
import { existsSync } from "node:fs"

import { tryOrNull, errorCodeOrNull } from "../../core/base/errors.ts"
import { OBJECT_BYTES_MAX, StorageError } from "../../core/ports/witness-storage.ts"

export interface GitResult {
  readonly isOk: boolean
  readonly stdout: Buffer
  readonly stderr: string
}

/** These would point git at the repository of a program that runs quorate, such as a git hook. */
const REPOSITORY_VARIABLES =
  /^GIT_(?:WORK_TREE|INDEX_FILE|COMMON_DIR|NAMESPACE|SHALLOW_FILE|QUARANTINE_PATH|\w*OBJECT_DIRECTOR\w+|TRACE\w*)$/i
const NO_PROMPTS = {
  GIT_TERMINAL_PROMPT: "0",
  GIT_ASKPASS: "",
  GCM_INTERACTIVE: "never",
  SSH_ASKPASS: "false",
  SSH_ASKPASS_REQUIRE: "never",
}
const OUTPUT_BYTES_MAX = 2 * OBJECT_BYTES_MAX

/** @throws StorageError if git can't be started, prints too much, or `signal` is aborted. */
export function runGit(
  repository: string,
  args: readonly string[],
  signal: AbortSignal,
  input: Uint8Array | string = "",
): Promise<GitResult> {
  const inherited = Object.entries(process.env).filter(([name]) => !REPOSITORY_VARIABLES.test(name))
  const env = {
    ...Object.fromEntries(inherited),
    ...NO_PROMPTS,
    GIT_DIR: repository,
    GIT_ALLOW_PROTOCOL: "file:ssh:https",
    LC_ALL: "C",
  }
  // In a session of its own, ssh has no terminal on which it could ask for a passphrase.
  const detached = process.platform !== "win32"
  return new Promise((resolve, reject) => {
    if (signal.aborted) return reject(new StorageError("unreachable", "git didn't finish in time"))
    const child = spawn("git", args, { cwd: repository, detached, env, windowsHide: true })
    const stop = (detail: string): void => {
      const { pid } = child
      if (pid !== undefined) tryOrNull(() => process.kill(detached ? -pid : pid, "SIGTERM"))
      for (const stream of child.stdio) stream?.destroy()
      reject(new StorageError("unreachable", detail))
    }
    const aborted = (): void => stop("git didn't finish in time")
    signal.addEventListener("abort", aborted)
    child.on("error", (error) =>
      reject(
        new StorageError(
          // A missing working directory has the same code as a missing program.
          errorCodeOrNull(error) === "ENOENT" && existsSync(repository) ? "no_git" : "unreachable",
          error.message,
        ),
      ),
    )
    let bytes = 0
    const [stdout = [], stderr = []] = [child.stdout, child.stderr].map((stream) => {
      const chunks: Buffer[] = []
      stream.on("data", (chunk: Buffer) => {
        chunks.push(chunk)
        if ((bytes += chunk.length) > OUTPUT_BYTES_MAX) stop("the object is too large")
      })
      return chunks
    })
    child.on("close", (code) => {
      signal.removeEventListener("abort", aborted)
      const [out, problems] = [Buffer.concat(stdout), Buffer.concat(stderr)]
      resolve({ isOk: code === 0, stdout: out, stderr: problems.toString() })
    })
    child.stdin.on("error", () => {}).end(input)
  })
}
