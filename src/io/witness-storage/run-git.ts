/** Runs the user's own git with the user's credentials, so that it can neither prompt nor hang. */

import { type ChildProcess, spawn } from "node:child_process"
import { existsSync } from "node:fs"
import { join } from "node:path"

import { tryOrNull, errorCodeOrNull } from "../../core/base/errors.ts"
import { OBJECT_BYTES_MAX, StorageError } from "../../core/ports/witness-storage.ts"
import { withoutInheritedDescriptors } from "../machine/inherited-descriptors.ts"
import { WITNESS_GIT_VARIABLE } from "../machine/storage-check.ts"
import { runTool } from "../machine/system-tool.ts"
import { isWindows, systemTool } from "../machine/windows/access.ts"
import { isNoise, storageWords } from "./words.ts"

export interface GitResult {
  readonly isOk: boolean
  readonly stdout: Buffer
  readonly stderr: string
}

export interface GitOptions {
  readonly signal: AbortSignal
  readonly input?: Uint8Array | undefined
  /** Without this, git fails where it would start ssh. */
  readonly allowsSsh?: boolean | undefined
  /** @defaultValue this process's environment */
  readonly env?: NodeJS.ProcessEnv | undefined
  /** If git has to be ended, the programs that it has started get no signal. */
  readonly sparesChildren?: boolean | undefined
  /** These are removed from an error. */
  readonly secrets?: readonly string[] | undefined
}

/** These would point git at the repository of a program that runs quorate, such as a git hook. */
const REPOSITORY_VARIABLES =
  /^GIT_(?:WORK_TREE|INDEX_FILE|COMMON_DIR|NAMESPACE|SHALLOW_FILE|QUARANTINE_PATH|\w*OBJECT_DIRECTOR\w+|TRACE\w*)$/i
const NO_PROMPTS = {
  GIT_TERMINAL_PROMPT: "0",
  GIT_ASKPASS: "",
  GCM_INTERACTIVE: "never",
  SSH_ASKPASS: "false",
  // On Windows, ssh always has a console. This also reaches an ssh that another program starts.
  SSH_ASKPASS_REQUIRE: process.platform === "win32" ? "force" : "never",
}
const OUTPUT_BYTES_MAX = 2 * OBJECT_BYTES_MAX
/** How many lines of git's output the error of a timeout quotes. */
const LAST_LINES = 2

const GIT_TIMEOUT = "git didn't finish in time"

export class GitTimeout extends StorageError {
  constructor(detail: string = GIT_TIMEOUT) {
    super("unreachable", detail)
  }
}

/**
 * An AppImage's launcher names the application's own libraries, which don't fit the system's git.
 */
function withoutBundledLibraries({
  APPDIR,
  LD_LIBRARY_PATH,
}: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  if (!APPDIR || LD_LIBRARY_PATH === undefined) return {}
  const isBundled = (folder: string): boolean => join(folder, "/").startsWith(join(APPDIR, "/"))
  const kept = LD_LIBRARY_PATH.split(":").filter((folder) => folder !== "" && !isBundled(folder))
  return { LD_LIBRARY_PATH: kept.join(":") }
}

/** On Windows, the process named git may be only a launcher, and there are no process groups. */
function endWithChildren(git: ChildProcess): void {
  const { exitCode, pid, signalCode } = git
  if (pid === undefined) return
  if (!isWindows()) return void tryOrNull(() => process.kill(-pid, "SIGTERM"))
  // Windows may reuse the ID once Node has seen the exit. That can't happen while this call blocks.
  if (exitCode !== null || signalCode !== null) return
  tryOrNull(() => runTool(systemTool("taskkill"), ["/pid", String(pid), "/t", "/f"]))
  // A policy may forbid taskkill.
  git.kill()
}

/**
 * A git that prints too much is ended, and counts as failed.
 *
 * @throws StorageError if git can't be started, or `signal` is aborted.
 */
export function runGit(
  repository: string,
  args: readonly string[],
  { allowsSsh, env: given = process.env, input, secrets, signal, sparesChildren }: GitOptions,
): Promise<GitResult> {
  const inherited = Object.entries(given).filter(([name]) => !REPOSITORY_VARIABLES.test(name))
  const env = {
    ...Object.fromEntries(inherited),
    ...withoutBundledLibraries(given),
    ...NO_PROMPTS,
    GIT_DIR: repository,
    GIT_ALLOW_PROTOCOL: allowsSsh === true ? "file:ssh:https" : "file:https",
    LC_ALL: "C",
    [WITNESS_GIT_VARIABLE]: "1",
  }
  // In a session of its own, ssh has no terminal on which it could ask for a passphrase.
  const detached = !isWindows()
  return new Promise((resolve, reject) => {
    if (signal.aborted) return reject(new GitTimeout())
    // git may start a process that stays, such as the daemon of its credential cache.
    const stdio = withoutInheritedDescriptors(["pipe", "pipe", "pipe"])
    const child = spawn("git", args, { cwd: repository, detached, env, stdio, windowsHide: true })
    const stop = (): void => {
      // git may pass SIGTERM on.
      if (sparesChildren === true) child.kill("SIGKILL")
      else endWithChildren(child)
      for (const stream of child.stdio) stream?.destroy()
    }
    const aborted = (): void => {
      stop()
      // ssh or a credential helper may have said what it waits for. A cut line may end in a part of
      // a secret, which wouldn't be recognized.
      const lines = String(Buffer.concat(stderr))
        .split("\n")
        .slice(0, -1)
        .filter((line) => !isNoise(line))
        .slice(-LAST_LINES)
      const words = storageWords(lines, secrets)
      reject(new GitTimeout(words === "" ? GIT_TIMEOUT : `${GIT_TIMEOUT}: ${words}`))
    }
    child.on("error", (error) =>
      reject(
        new StorageError(
          // A missing working directory has the same code as a missing program.
          errorCodeOrNull(error) === "ENOENT" && existsSync(repository) ? "no_git" : "git_failed",
          error.message,
        ),
      ),
    )
    // If this process has run out of file descriptors, the streams are missing.
    if ((child.stdout as unknown) === undefined) return
    signal.addEventListener("abort", aborted)
    let bytes = 0
    const [stdout = [], stderr = []] = [child.stdout, child.stderr].map((stream) => {
      const chunks: Buffer[] = []
      stream.on("data", (chunk: Buffer) => {
        chunks.push(chunk)
        if ((bytes += chunk.length) > OUTPUT_BYTES_MAX) stop()
      })
      return chunks
    })
    child.on("close", (code, killedBy) => {
      signal.removeEventListener("abort", aborted)
      const [out, problems] = [Buffer.concat(stdout), Buffer.concat(stderr)]
      resolve({
        isOk: code === 0 && bytes <= OUTPUT_BYTES_MAX,
        stdout: out,
        stderr: problems.toString() || (killedBy === null ? "" : `git was ended by ${killedBy}`),
      })
    })
    child.stdin.on("error", () => {}).end(input)
  })
}
