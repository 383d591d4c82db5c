/**
 * An object in a git repository: a ref outside `refs/heads/`, whose commit has one file and no
 * parent. So no history grows, and clones don't get it. `--force-with-lease` is the
 * compare-and-swap, which the server repeats while it has locked the ref.
 */

import type { WitnessStorage } from "../../core/ports/witness-storage.ts"
import { gitError, localGitError } from "./git-error.ts"
import { GitRemote } from "./git-remote.ts"
import { isLocalPath } from "./local-path.ts"
import { type GitResult, runGit } from "./run-git.ts"
import { inScratchRepository, removeAbandonedRepositories } from "./scratch-repository.ts"
import { SshConnection } from "./ssh-connection.ts"

const FILE = "witness"
const LOCAL_REF = "refs/witness"
const CONFLICT = /stale info|but expected|incorrect old value|reference already exists/

export interface GitStorageOptions {
  /** Aborted when the storage is no longer needed. */
  readonly closing?: AbortSignal | undefined
  /** @defaultValue this process's environment */
  readonly env?: NodeJS.ProcessEnv | undefined
}

/** Runs git in the temporary repository of one call. */
interface Git {
  local(args: readonly string[], input?: Uint8Array): Promise<GitResult>
  /** For a command that contacts the remote repository. */
  remote(args: readonly string[], refspec: string): Promise<GitResult>
}

/** @param deadline returns the signal that ends a call. */
export function gitStorage(
  url: string,
  name: string,
  deadline: () => AbortSignal,
  { closing, env = process.env }: GitStorageOptions = {},
): WitnessStorage {
  const ref = `refs/quorate/${name}`
  const remote = new GitRemote(url)
  const ssh = new SshConnection()
  closing?.addEventListener("abort", () => ssh.close())
  // With a path, git's child updates the ref. A signal can make it leave the ref's lock behind,
  // which blocks every later write. It exits by itself once its parent has gone.
  const sparesChildren = isLocalPath(url)
  let cleanUp: Promise<void> | undefined

  async function withGit<T>(work: (git: Git) => Promise<T>): Promise<T> {
    await (cleanUp ??= removeAbandonedRepositories())
    const signal = deadline()
    return inScratchRepository(async (path) => {
      const local: Git["local"] = (args, input) => runGit(path, args, { env, input, signal })
      const configured = String((await local(["config", "--get", "core.sshCommand"])).stdout).trim()
      return ssh.use(env, configured, (sshEnv) =>
        work({
          local,
          remote: (args, refspec) =>
            remote.contact(sshEnv, (address, remoteEnv) =>
              runGit(path, [...args, "--", address, refspec], {
                env: remoteEnv,
                secrets: remote.secrets,
                signal,
                sparesChildren,
              }),
            ),
        }),
      )
    })
  }
  return {
    read: () =>
      withGit(async (git) => {
        const options = ["-c", "gc.auto=0", "-c", "maintenance.auto=false"]
        const flags = ["--quiet", "--no-tags", "--no-recurse-submodules"]
        const fetched = await git.remote([...options, "fetch", ...flags], `${ref}:${LOCAL_REF}`)
        if (!fetched.isOk && fetched.stderr.includes(`couldn't find remote ref ${ref}`)) return null
        if (!fetched.isOk) throw gitError(fetched, remote.secrets)
        const revision = textOf(await git.local(["rev-parse", LOCAL_REF]))
        const file = await git.local(["cat-file", "blob", `${revision}:${FILE}`])
        // Something else has written to the ref. It is replaced like any object that is damaged.
        return { revision, bytes: file.isOk ? file.stdout : Buffer.alloc(0) }
      }),
    swap: (from, bytes) =>
      withGit(async (git) => {
        const commit = async (time: number): Promise<string> =>
          textOf(await git.local(["fast-import", "--quiet"], commitOf(bytes, time)))
        const usual = await commit(0)
        // git would skip the push of the same commit, and so hide that the ref takes no writes.
        const revision = usual === from ? await commit(1) : usual
        const flags = ["--porcelain", "--no-verify", "--no-signed", "--recurse-submodules=no"]
        const lease = `--force-with-lease=${ref}:${from ?? ""}`
        const pushed = await git.remote(["push", ...flags, lease], `${LOCAL_REF}:${ref}`)
        if (pushed.isOk) return revision
        if (CONFLICT.test(String(pushed.stdout) + pushed.stderr)) return null
        throw gitError(pushed, remote.secrets)
      }),
  }
}

/** The input of `git fast-import`. The commit names neither the user nor the real time. */
function commitOf(bytes: Uint8Array, time: number): Buffer {
  const head = [
    // The commit has no parent, and replaces any earlier one.
    "feature force",
    `commit ${LOCAL_REF}`,
    "mark :1",
    `committer quorate <quorate@invalid> ${time} +0000`,
    "data 0",
    `M 100644 inline ${FILE}`,
    `data ${bytes.length}\n`,
  ]
  return Buffer.concat([Buffer.from(head.join("\n")), bytes, Buffer.from("\n\nget-mark :1\n")])
}

/** Returns the output of a local command. @throws StorageError if it has failed. */
function textOf({ isOk, stderr, stdout }: GitResult): string {
  if (isOk) return String(stdout).trim()
  throw localGitError({ stderr })
}
